import MnemeStore
import Raft
import RaftAdapter

/// The entries that a restore adds. They depend only on the store and the flags, so all members apply the same ones.
extension MemoryMachine {
    /// The old cluster may have granted its leases to others after the backup, so their tokens must not be valid again.
    func endLeases() throws {
        guard try store.read({ reader throws(StoreError) in try reader.usesLeases() }) else { return }
        try append(.endLeases(EndLeasesCommand()))
    }

    /// Does nothing to a store that is in no fleet, except to refuse a rehearsal.
    func detach(_ command: DetachCommand?) throws {
        guard let command else { return }
        if store.fleet() != nil { return try append(.fleet(.detach(command))) }
        guard command == .standalone else {
            throw DirectoryRestore.Problem(description: "--rehearsal is for the shards of a fleet; leave it out")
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
