import Raft

/// Scenarios that draw their steps from the seed, and hold one mechanism to its invariant.
extension Scenario {
    static let invariants = [addresses, pacing, handover(nodes: 3), handover(nodes: 5)]

    private static let addresses = Scenario(
        name: "addresses", purpose: "moved nodes find each other, and no copy contacts an original"
    ) { fixture in
        var seeds = fixture.rng
        for _ in 0..<4 {
            var run = AddressRun(seed: seeds.next()) { fixture.trace?($0) }
            do throws(ScenarioError) { try run.perform(steps: 40) } catch {
                return fixture.recordFinding(.correctness, error.description)
            }
        }
    }

    private static let pacing = Scenario(
        name: "pacing", purpose: "a voter that makes progress becomes level, and one that makes none delays no write",
        prepare: {
            realTimeouts()(&$0)
            $0.log = LogOptions(segmentBytes: 8 << 20, recordBytesMax: 2 << 20, batchBytesMax: 4 << 20)
            $0.node.checkpointBytes = 1 << 30
            $0.core.tailBytesMax = 4 << 20
            $0.network.encodesMessages = false
        },
        play: { try PacingRun($0).perform() })

    private static func handover(nodes: Int) -> Scenario {
        Scenario(
            name: name("handover", nodes: nodes),
            purpose: "writes resume if any voter can work and reaches a majority, and no voter is cut off needlessly",
            prepare: {
                realTimeouts(nodes: nodes)(&$0)
                $0.log.storageLowBytes = 1 << 20
            },
            play: {
                var run = HandoverRun($0)
                try run.perform()
            })
    }
}
