import Raft

/// Scenarios with storage damage that random faults avoid, because it could make a run unrecoverable.
extension Scenario {
    static let storage = [damagedMiddle]

    /// Corrupted entries must not be treated as missing, because they were acknowledged (Alagappan et al., FAST'18).
    private static let damagedMiddle = Scenario(
        name: "damaged-middle", purpose: "a node refuses to start if the middle of its log is corrupted",
        prepare: {
            $0.node.checkpointBytes = 1 << 20
            $0.log.segmentBytes = 256 << 10
        },
        play: { fixture in
            guard let leader = fixture.cluster.leader, let follower = fixture.others(than: leader).first else { return }
            // 40 entries of more than 500 bytes each put more than 20 KB into one segment.
            for _ in 0..<40 where !fixture.write(on: leader, paddingBytes: 500) {
                throw ScenarioError("a write has no answer")
            }
            fixture.advance(timeouts: 3)
            guard let before = fixture.cluster.summary(follower)?.durableIndex else {
                throw ScenarioError("\(follower) is down")
            }
            fixture.cluster.crash(follower, .powerLoss)
            try fixture.damageLog(of: follower, withinBytes: 12_000)
            do {
                try fixture.cluster.start(follower)
            } catch {
                fixture.trace?("\(follower) refuses: \(error)")
                return
            }
            let after = fixture.cluster.summary(follower)?.durableIndex ?? .zero
            if after < before {
                fixture.recordFinding(
                    .correctness,
                    "invariant 9: \(follower) had its log on disk up to \(before) and starts again with \(after)")
            } else {
                fixture.recordFinding(
                    .correctness, "invariant 15: \(follower) starts with a damaged log and holds it for whole")
            }
        })
}
