/// Carries out a large removal as several commands, each of which fits the storage budget.
///
/// Every step has an idempotency key that follows from the request's. So a retry on any node is told the outcomes of
/// the steps that were made, goes on behind them, and arrives at the same sum.
extension MemoryOperations {
    func remove(
        _ command: Command, _ caller: Caller, at now: Moment, terms: CommandTerms = CommandTerms()
    ) async throws(OperationError) -> Stamped<Int> {
        var terms = bounded(terms)
        var total = 0
        var number = 0
        while true {
            do throws(OperationError) {
                let step = try await submit(command, caller.forStep(number), at: now, terms: terms)
                if case .counted(let count) = step.outcome { return step.with(total + count) }
                guard case .unfinished(let count, let place) = step.outcome else { throw refusal(step) }
                terms.step?.place = place
                (total, number) = (total + count, number + 1)
            } catch {
                throw error.after(removing: total)
            }
        }
    }

    func archiveInSteps(
        _ whole: ArchiveCommand, _ caller: Caller, at now: Moment, terms: CommandTerms
    ) async throws(OperationError) -> Stamped<(archived: [String], missing: [String])> {
        var command = whole
        var all: (archived: [String], missing: [String]) = ([], [])
        var quorum: QuorumStanding?
        while true {
            do throws(OperationError) {
                let step = try await submit(
                    .archive(command), caller.forStep(whole.ids.count - command.ids.count), at: now,
                    mayMissQuorum: true, terms: bounded(terms))
                guard case .archived(let archived, let missing) = step.outcome else { throw refusal(step) }
                all = (all.archived + archived, all.missing + missing)
                command.ids = Array(command.ids.dropFirst(archived.count + missing.count))
                // Peers are told in order, so those that have the last step have all.
                quorum = step.quorum ?? quorum
                guard command.ids.isEmpty else { continue }
                guard !terms.isDryRun, let quorum, let reason = quorum.missReason else { return step.with(all) }
                throw OperationError(.quorumNotMet(quorum, reason: reason), at: step.stamp)
            } catch {
                throw error.after(removing: all.archived.count)
            }
        }
    }

    private func bounded(_ terms: CommandTerms) -> CommandTerms {
        var terms = terms
        if !terms.isDryRun { terms.step = RemovalStep(bytesMax: options.removalStepBytes) }
        return terms
    }
}

extension Caller {
    /// No client's key holds a blank.
    fileprivate func forStep(_ number: Int) -> Caller {
        guard number > 0, let idempotency else { return self }
        var caller = self
        let request = SHA256Digest.of(Array(idempotency.key.utf8) + idempotency.requestDigest)
        caller.idempotency?.key = "\(hexadecimal(request)) \(number)"
        return caller
    }
}

extension OperationError {
    /// Once a step has been made, no error may say that nothing was written.
    func after(removing count: Int) -> OperationError {
        guard count > 0 else { return self }
        let done = "stopped after \(count) memories were removed"
        switch reason {
        case .service(.unavailable(let cause)), .service(.overloaded(let cause)), .service(.outcomeUnknown(let cause)):
            return OperationError(.service(.outcomeUnknown(reason: "\(done); repeat it for the rest (\(cause))")))
        case .denied(let cause): return OperationError(.denied("\(cause); \(done)"), at: stamp)
        case .notAdmitted: return OperationError(.denied("\(Self.notAdmittedText); \(done)"), at: stamp)
        default: return self
        }
    }
}
