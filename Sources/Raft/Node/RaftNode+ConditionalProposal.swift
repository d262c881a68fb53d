/// A proposal that is valid only if no conflicting command follows the state from which it was made.
struct ConditionalProposal: Sendable {
    var proposal: Proposal
    /// The applied index of that state.
    var basis: LogIndex
    var conflicts: @Sendable ([UInt8]) -> Bool
}

/// Proposals whose bytes must stay out of the log if a condition fails. A condition in apply could not ensure that.
extension RaftNode {
    /// Proposes `command` unless the log has a conflicting command after `basis`.
    ///
    /// Only the leader knows what will precede the entry, so the proposal is never forwarded. It is refused with
    /// `.notLeader` on any other node, and with `.changeUnderWay` after a conflict.
    /// - Parameter conflicts: Called on the core queue for each command after `basis`, so it must be quick.
    public func propose(
        _ command: [UInt8], basedOn basis: LogIndex, unless conflicts: @escaping @Sendable ([UInt8]) -> Bool,
        timeoutNanoseconds: UInt64, _ complete: @escaping @Sendable (ProposalResult) -> Void
    ) {
        guard let proposal = register(command, timeoutNanoseconds: timeoutNanoseconds, complete) else { return }
        put(.conditional(ConditionalProposal(proposal: proposal, basis: basis, conflicts: conflicts)))
    }

    /// Checks the condition and appends the entry in one step of the core queue.
    func append(_ conditional: ConditionalProposal) {
        stepCore()
        let proposal = conditional.proposal
        guard core.role == .leader else { return waiters.proposalsRefused([proposal.id], reason: .notLeader) }
        guard !mayConflict(conditional) else { return waiters.proposalsRefused([proposal.id], reason: .changeUnderWay) }
        submit([proposal])
    }

    private func mayConflict(_ conditional: ConditionalProposal) -> Bool {
        guard conditional.basis.next >= core.log.firstInMemory else { return true }
        return core.log.entries(from: conditional.basis.next, through: core.log.lastIndex).contains { entry in
            guard entry.kind == .command else { return false }
            // Apply reports an entry that cannot be decompressed.
            let command = try? EntryCompression.decompress(entry.payload, rawBytesMax: options.commandBytesMax)
            return command.map(conditional.conflicts) ?? true
        }
    }
}
