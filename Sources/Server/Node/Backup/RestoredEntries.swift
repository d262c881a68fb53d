import MnemeStore
import Raft
import RaftAdapter

/// The entries that a restore adds. They depend only on the store and the flags, so all members apply the same ones.
extension MemoryMachine {
    /// The old cluster may have granted its leases to others after the backup, so their tokens must not be valid again.
    func endLeases() throws {
        guard try store.readAtAnyLevel({ reader throws(StoreError) in try reader.usesLeases() }) else { return }
        try append(.endLeases(EndLeasesCommand()))
    }

    /// Separates a copy from its fleet. A rehearsal of any store also loses its subscriptions.
    func detach(_ command: DetachCommand?) throws {
        guard let command else { return }
        if store.fleet() != nil { return try append(.fleet(.detach(command))) }
        guard command == .rehearsal else { return }
        for subscription in try store.readAtAnyLevel({ reader throws(StoreError) in try reader.subscriptions(owner: nil)
        }) {
            try append(.unsubscribe(UnsubscribeCommand(id: subscription.id)))
        }
    }

    private func append(_ command: Command) throws {
        let last = appliedPosition().position
        let envelope = CommandEnvelope(
            timeNanoseconds: store.agreedTime().nanoseconds, command: command)
        let position = LogPosition(index: last.index.next, term: last.term)
        _ = try apply([CommittedCommand(position: position, kind: .command, command: CommandCodec.encode(envelope))])
        _ = try checkpoint()
    }
}
