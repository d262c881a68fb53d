import Raft
import RaftAdapter
import StateMachine

/// Ends the leases of a restored store. The old cluster may have granted them to others after the backup, so their
/// tokens must not become valid again.
extension MemoryMachine {
    /// Applies one more entry if the store uses leases. It depends only on the store, so all members that restore one
    /// backup apply the same entry.
    func endLeases() throws {
        guard try store.read({ reader throws(StoreError) in try reader.usesLeases() }) else { return }
        let last = appliedPosition().position
        let envelope = CommandEnvelope(
            timeNanoseconds: store.agreedTime().nanoseconds, command: .endLeases(EndLeasesCommand()))
        let position = LogPosition(index: last.index.next, term: last.term)
        _ = try apply([CommittedCommand(position: position, kind: .command, command: CommandCodec.encode(envelope))])
        _ = try checkpoint()
    }
}
