import MnemeStore
import Raft
import Service

/// Keeps work in flight from storing what an erasure has removed.
///
/// **Invariant: whatever is computed from a stored text enters the log before the erasure of that text, or never.** Each
/// node scrubs its log through the erasure, so nothing of the text remains once the erasure is complete.
///
/// A command keeps that invariant in one of two ways:
///
/// - A request's command names the memory, and apply looks up what it needs, as for a revert, a promotion, a summary and
///   the inherited fields of a correction. Its entry holds only text that the client has sent.
/// - A leader's job may hold a text for minutes, while a model embeds it or a peer rejects it. Its command must be listed
///   in `Command.isDerivedFromText`, and then passes two checks without a gap. A snapshot shows which texts are gone at
///   its index, and the leader refuses the entry if its log has an erasure after that index.
extension ReplicatedMemoryService {
    func proposeBeforeErasure(
        _ envelope: CommandEnvelope, timeoutNanoseconds: UInt64
    ) async throws(ServiceError) -> ProposalResult {
        // The leader checks the entries of the open transaction, so this read needs no commit.
        var context = ReadContext()
        context.skipsOpenTransaction = true
        let (command, basis) = try await read(context, in: nil) { (reader) throws(StoreError) in
            (try reader.withoutRemovedTexts(envelope.command), reader.appliedIndex)
        }
        var checked = envelope
        checked.command = command
        return await withCheckedContinuation { continuation in
            node.propose(
                CommandCodec.encode(checked), basedOn: LogIndex(basis), unless: CommandCodec.mayErase,
                timeoutNanoseconds: timeoutNanoseconds
            ) { continuation.resume(returning: $0) }
        }
    }
}
