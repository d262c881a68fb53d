/// Reclaims disk space while it is low. Runs only on the core queue.
extension RaftNode {
    private static let reclaimIntervalNanoseconds: UInt64 = 1_000_000_000

    /// Requests a checkpoint and discards abandoned snapshots. It repeats once a second, because space held by a reader
    /// or a transfer may have been released.
    func reclaimSpace(nowNanoseconds now: UInt64) {
        guard now >= nextReclaimNanoseconds else { return }
        nextReclaimNanoseconds = now &+ Self.reclaimIntervalNanoseconds
        guard gauges.problems.isDiskSpaceShort else { return }
        applier.submit([.checkpoint])
        if receiver.giveUpIfIdle() { queues.background.submit { [machine] in machine.discardAllIncoming() } }
        clearObsoleteSnapshotProblems()
    }

    /// Clears the reported problems of failed snapshots that are no longer needed.
    private func clearObsoleteSnapshotProblems() {
        let status = core.status
        if status.role != .leader
            || status.peers.allSatisfy({ $0.match >= status.base.index || core.isSilent($0.peer) })
        {
            gauges.problems.set(.snapshotOut, nil)
        }
        if status.commit > commitAtSnapshotRefusal { gauges.problems.set(.snapshotIn, nil) }
    }

    func reportSnapshotCopy(_ result: Result<SnapshotFile, StateMachineError>, for peer: NodeID) {
        switch result {
        case .success(let file):
            gauges.problems.set(.snapshotOut, nil)
            gauges.problems.log(
                "sending node \(peer.rawValue) a snapshot of \(file.sizeBytes) bytes at \(file.position)", false)
        case .failure(let error) where error.leavesStateInDoubt:
            fail("the state machine is damaged: \(error). Rebuild this node with mneme recover --from-peers")
        case .failure(let error):
            gauges.problems.set(.snapshotOut, "the snapshot for node \(peer.rawValue) is delayed: \(error)")
        }
    }
}
