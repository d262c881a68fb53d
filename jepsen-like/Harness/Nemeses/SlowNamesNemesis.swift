import JSON
import Randomness

/// Kills a node whose name then takes five seconds to look up, and restarts another, which must rejoin meanwhile.
///
/// In half of the cases, every other lookup takes longer than the time for connecting too.
public struct SlowNamesNemesis: Nemesis {
    static let kind = "slow-names"
    public let name = Self.kind
    public let summary = "a dead node's name takes seconds to look up, while another node restarts"
    public let holdMilliseconds = 500...1_500
    private static let rejoinTimeout = Duration.seconds(15)
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? {
        needsProxy(bed) ?? needsShims(bed) ?? needsNodes(3, bed)
    }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let running = Targets.running(bed).shuffled(using: &rng)
        guard let mneme = bed.mneme, let shims = mneme.options.shims, running.count == mneme.nodes.count else {
            return nil
        }
        let dead = running[0]
        let restarted = running[1]
        let alive = Array(running.dropFirst())
        let otherMilliseconds = rng.pick([0, 1_200])
        let before = shims.delayedLookupCount
        try shims.setLookupDelay(of: dead, milliseconds: 5_000)
        if otherMilliseconds > 0 {
            for nodeIndex in alive { try shims.setLookupDelay(of: nodeIndex, milliseconds: otherMilliseconds) }
        }
        for nodeIndex in [dead, restarted] { try await mneme.nodes[nodeIndex].kill() }
        try await mneme.start(restarted)
        let detail: JSONValue = ["other_lookups_ms": .integer(Int64(otherMilliseconds))]
        return InjectedFault(nodes: [dead, restarted], detail: detail) { () async throws(HarnessError) in
            try await mneme.waitUntilSettled(alive, within: Self.rejoinTimeout)
            for nodeIndex in running { try shims.setLookupDelay(of: nodeIndex, milliseconds: nil) }
            try await mneme.start(dead)
            let delayed = shims.delayedLookupCount - before
            return delayed > 0 ? ["delayed_lookups": .integer(Int64(delayed))] : nil
        }
    }
}
