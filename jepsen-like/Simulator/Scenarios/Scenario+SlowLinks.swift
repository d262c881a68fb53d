import Raft

/// Scenarios with links of a limited rate.
extension Scenario {
    static let slowLinks = [narrowLink]

    private static let narrowLink = Scenario(
        name: "narrow-link", purpose: "a snapshot crosses a slow link once, and its receiver is no spare until then",
        prepare: {
            realTimeouts()(&$0)
            $0.node.checkpointBytes = 4 << 10
            $0.node.snapshotChunkBytes = 16
        },
        play: { fixture in
            let leader = try fixture.leader()
            let follower = fixture.others(than: leader)[0]
            fixture.cluster.crash(follower, .kill)
            fixture.advance(timeouts: 2)
            for key: UInt32 in 0..<400 { fixture.write(key, on: leader) }
            fixture.cluster.network.model.bytesPerSecond = 6_000
            let before = fixture.snapshotBytes.sent
            try fixture.cluster.start(follower)
            try fixture.wait("several chunks", 20) { fixture.snapshotBytes.sent > before + 64 }
            if fixture.cluster.status(leader)?.stalledMembers != [StalledMember(id: follower, cause: .replication)] {
                fixture.recordFinding(.liveness, "\(follower) counts as working while it waits for a snapshot")
            }
            try fixture.wait("its installation", 60) { fixture.cluster.gauges(follower)?.snapshotsInstalled == 1 }
            let sent = fixture.snapshotBytes.sent - before
            let size = fixture.snapshotBytes.size
            if 10 * sent > 12 * size {
                fixture.recordFinding(.liveness, "\(sent) bytes are sent for a snapshot of \(size)")
            }
        })
}
