import Raft

/// Scenarios in which an operator restores data directories from older copies.
extension Scenario {
    static let copies = [olderCopy, copiesFromDifferentTimes]

    /// The restored node could form a majority with a node that missed the latest writes.
    private static let olderCopy = Scenario(
        name: "older-copy", purpose: "a node restored from an older copy of its directory halts",
        play: { fixture in
            guard let leader = fixture.cluster.leader, fixture.others(than: leader).count == 2 else { return }
            let (node, behind) = (fixture.others(than: leader)[0], fixture.others(than: leader)[1])
            guard fixture.write(on: leader) else { throw ScenarioError("the first write has no answer") }
            fixture.cluster.crash(node, .kill)
            guard let copy = fixture.cluster.node(node).copyDirectory() else { throw ScenarioError("there is no copy") }
            try fixture.cluster.start(node)
            fixture.advance(timeouts: 10)
            fixture.isolate(behind)
            let writer = fixture.cluster.leader ?? leader
            guard fixture.write(on: writer == behind ? leader : writer) else {
                throw ScenarioError("the last write has no answer")
            }
            fixture.cluster.crash(leader, .kill)
            fixture.cluster.crash(node, .kill)
            fixture.cluster.node(node).restore(copy)
            fixture.heal()
            try fixture.cluster.start(node)
            fixture.advance(timeouts: 50)
            if !fixture.cluster.stops.contains(where: {
                $0.node == node && $0.reason.contains("replaced by an older copy")
            }) {
                fixture.recordFinding(.correctness, "\(node) takes part with an older copy of its directory")
            }
        }, runsCheckers: false)

    /// The run marks are deleted, as in copies from a build without them, so only contradictions in the protocol can
    /// reveal the rollback.
    private static let copiesFromDifferentTimes = Scenario(
        name: "copies-of-moments", purpose: "nodes restored from copies of different times detect the rollback",
        play: { fixture in
            let ids = fixture.nodes
            var copies: [DirectoryCopy] = []
            for id in ids {
                for other in ids where !fixture.cluster.isRunning(other) { try fixture.cluster.start(other) }
                try writeSome(fixture)
                for other in ids { fixture.cluster.crash(other, .kill) }
                guard let copy = fixture.cluster.node(id).copyDirectory() else {
                    throw ScenarioError("there is no copy")
                }
                copies.append(copy)
            }
            // Drain the in-flight messages, which came from the newest directories.
            fixture.advance(timeouts: 10)
            for (id, copy) in zip(ids, copies) {
                let node = fixture.cluster.node(id)
                node.restore(copy)
                for name in ["run-marks", "peer-marks"] where try node.disk.exists(name) { try node.disk.remove(name) }
            }
            for id in ids.dropLast() { try fixture.cluster.start(id) }
            // Two nodes may be enough to detect the rollback, in which case no leader can be elected.
            do { try writeSome(fixture) } catch { guard hasDetectedRollback(fixture) else { throw error } }
            try fixture.cluster.start(ids[ids.count - 1])
            fixture.advance(timeouts: 200)
            if !hasDetectedRollback(fixture) {
                fixture.recordFinding(
                    .correctness, "nodes with different pasts go on in silence: \(fixture.cluster.stops.map(\.reason))")
            }
        }, runsCheckers: false)

    private static func hasDetectedRollback(_ fixture: ScenarioFixture) -> Bool {
        fixture.cluster.stops.contains { $0.reason.contains("This happens only if") }
    }

    private static func writeSome(_ fixture: ScenarioFixture) throws {
        try fixture.wait("a leader", 100) { fixture.cluster.leader != nil }
        for _ in 0..<10 {
            guard let leader = fixture.cluster.leader, fixture.write(on: leader) else {
                throw ScenarioError("a write has no answer")
            }
        }
        // Let every node apply the writes and hear from every other node.
        fixture.advance(timeouts: 10)
    }
}
