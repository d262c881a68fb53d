/// Replicas check by themselves that they are equal: every heartbeat names the leader's state, and a follower that was in
/// another one after the same entry stops.
///
/// Terms alone do not show every difference: nodes that were all put back from older copies use terms a second time, for
/// other entries. This code must never compare states of different entries, or let a difference pass because it is
/// small.
extension RaftNode {
    /// Heartbeats come from leaders only.
    func withState(_ message: RaftMessage) -> RaftMessage {
        guard case .heartbeat(var heartbeat) = message.body else { return message }
        let applied = machine.appliedPosition()
        heartbeat.state = StateMark(index: applied.position.index, digest: applied.digest)
        var message = message
        message.body = .heartbeat(heartbeat)
        return message
    }

    /// True in every term: what was applied once is applied for ever.
    func compare(_ theirs: StateMark, of message: RaftMessage) {
        guard theirs.index > .zero, core.listens(to: message), let digest = machine.digest(at: theirs.index),
            StateMark(index: theirs.index, digest: digest) != theirs
        else { return }
        end(because: core.contradiction(.stateDiffers(theirs.index), shownBy: message.from))
    }

    func end(because contradiction: Contradiction) {
        if let contradicted = observers.contradicted {
            contradicted(contradiction)
        } else {
            fail("\(contradiction)")
        }
    }
}
