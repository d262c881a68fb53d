import Raft

/// Flow control scenarios, in which replication could stall or send too many messages.
extension Scenario {
    static let flow = [laggingFollower, lostWindow, lostTarget]

    /// A reply must trigger only as many appends as there is new data to send.
    private static let laggingFollower = Scenario(
        name: "lagging-follower",
        purpose: "a slow follower and duplicated messages cause few appends per write",
        prepare: {
            $0.core.appendBytesMax = 1
            $0.network.duplicatePerThousand = 20
            $0.network.delayNanosecondsMean = 3_000_000
        },
        play: { fixture in
            guard let leader = fixture.cluster.leader, let follower = fixture.others(than: leader).first else { return }
            fixture.cluster.node(follower).latency.slowness = 20
            let before = fixture.sent(.append)
            let writes = 100
            for _ in 0..<writes where !fixture.write(on: leader) { throw ScenarioError("a write has no answer") }
            fixture.advance(timeouts: 20)
            let appends = fixture.sent(.append) - before
            if appends > writes * 8 {
                fixture.recordFinding(.liveness, "\(appends) messages for \(writes) writes to two followers")
            }
        })

    /// A full window of in-flight entries is lost. The follower notices at the next heartbeat, but its rejections are
    /// dropped too, so the leader can recover only through a timeout.
    private static let lostWindow = Scenario(
        name: "lost-window", purpose: "a lost window of entries is sent again",
        prepare: { $0.core.inflightMessagesMax = 1 },
        play: { fixture in
            guard let leader = fixture.cluster.leader, let follower = fixture.others(than: leader).first else { return }
            fixture.cut(leader, follower)
            for _ in 0..<4 where !fixture.write(on: leader) { throw ScenarioError("a write has no answer") }
            let wasAccepted = fixture.cluster.network.isAccepted
            fixture.cluster.network.isAccepted = { message, start in
                if case .appendReply(let reply) = message.body, case .conflict = reply.result { return false }
                return wasAccepted(message, start)
            }
            fixture.heal()
            fixture.advance(timeouts: 30)
            if fixture.cluster.summary(follower)?.last != fixture.cluster.summary(leader)?.last {
                fixture.recordFinding(
                    .liveness, "\(follower) does not become equal to \(leader) in thirty election timeouts")
            }
        })

    /// A leadership transfer must time out (thesis §3.10).
    private static let lostTarget = Scenario(
        name: "lost-target", purpose: "writes resume after a leadership transfer to an unreachable node"
    ) { fixture in
        guard let leader = fixture.cluster.leader, let target = fixture.others(than: leader).first else { return }
        fixture.write(on: leader)
        fixture.isolate(target)
        fixture.cluster.raft(leader)?.transferLeadership(to: target)
        fixture.advance(timeouts: 10)
        let helper = fixture.others(than: leader).last ?? leader
        let writer = fixture.cluster.leader ?? helper
        var answered = false
        for _ in 0..<5 where !answered { answered = fixture.write(on: writer, timeouts: 5) }
        if !answered {
            fixture.recordFinding(.liveness, "\(writer) takes no writes ten election timeouts after a hand-over failed")
        }
    }
}
