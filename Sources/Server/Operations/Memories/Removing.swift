/// What a request removed, or would remove.
public struct RemovalReport: Sendable {
    public var count: Int
    /// The first memories in the dry run of a forget or a purge.
    public var names: [MemoryName]?
    /// Why a collection has left out shards of a fleet.
    public var deferred: String?
}

/// Splits a large removal into several commands, called steps, so that none needs more disk space than the node keeps
/// free.
///
/// Each step derives its idempotency key from that of the request. A retry on any node therefore gets the outcomes of
/// the completed steps, resumes after them, and reports the same total.
extension MemoryOperations {
    func remove(
        _ command: Command, _ caller: Caller, at now: Moment, commandOptions: CommandOptions = CommandOptions()
    ) async throws(OperationError) -> Stamped<RemovalReport> {
        var commandOptions = bounded(commandOptions)
        var total = 0
        var number = 0
        while true {
            do throws(OperationError) {
                let step = try await submitStep(command, caller.forStep(number), at: now, commandOptions)
                if case .counted(let count) = step.outcome { return step.with(RemovalReport(count: total + count)) }
                if case .matched(let count, let ids) = step.outcome {
                    let isPurge = if case .purge = command { true } else { false }
                    let names = try await read("dry run", caller, after: step.stamp) { (reader) throws(StoreError) in
                        try reader.names(of: ids, areArchived: isPurge)
                    }
                    return step.with(RemovalReport(count: count, names: names.value))
                }
                guard case .unfinished(let count, let cursor) = step.outcome else { throw refusal(step) }
                commandOptions.step?.cursor = cursor
                total = total + count
                number = number + 1
            } catch {
                throw error.after(removing: total)
            }
        }
    }

    /// Each step of a forget or a purge waits for a turn of its own, and takes its time from there.
    private func submitStep(
        _ command: Command, _ caller: Caller, at start: Moment, _ commandOptions: CommandOptions
    ) async throws(OperationError) -> Committed {
        if case .collect = command {
            return try await submit(command, caller, at: start, commandOptions: commandOptions)
        }
        try caller.authorize(.write)
        let admitted = try await admit(.removal, caller)
        defer { admitted.turn?.end() }
        let now = now()
        var command = command
        if case .forget(var forget) = command {
            forget.at = now.text
            command = .forget(forget)
        }
        return try await submit(command, admitted, at: now, commandOptions: commandOptions)
    }

    func archiveInSteps(
        _ whole: ArchiveCommand, _ caller: Caller, at now: Moment, commandOptions: CommandOptions
    ) async throws(OperationError) -> Stamped<(archived: [String], missing: [String])> {
        var command = whole
        var all: (archived: [String], missing: [String]) = ([], [])
        var quorum: QuorumStatus?
        while true {
            do throws(OperationError) {
                let step = try await submit(
                    .archive(command), caller.forStep(whole.ids.count - command.ids.count), at: now,
                    mayMissQuorum: true, commandOptions: bounded(commandOptions))
                guard case .archived(let archived, let missing) = step.outcome else { throw refusal(step) }
                all = (all.archived + archived, all.missing + missing)
                command.ids = Array(command.ids.dropFirst(archived.count + missing.count))
                // Changes are pushed to peers in order, so a peer that has the last step has all of them.
                quorum = step.quorum ?? quorum
                guard command.ids.isEmpty else { continue }
                if !commandOptions.isDryRun { try await refuseMoved(among: all.missing, caller) }
                guard !commandOptions.isDryRun, let quorum, let reason = quorum.missReason else {
                    return step.with(all)
                }
                throw OperationError(.quorumNotMet(quorum, reason: reason), at: step.stamp)
            } catch {
                throw error.after(removing: all.archived.count)
            }
        }
    }

    /// Throws if a move has taken rows away from a removal without a namespace. Apply removes only this shard's rows.
    func requireStillOnlyShard(_ caller: Caller) throws(OperationError) {
        guard fleetView.hasMoved(during: caller), caller.routing.confinedShard == nil else { return }
        do { try fleetView.requireOnlyShard(for: .write, caller) } catch {
            let reason =
                "a subtree moved to another shard during this request, and may have kept its memories; "
                + "repeat the request for each shard with the header X-Mneme-Shard"
            throw OperationError(.service(.outcomeUnknown(reason: reason)))
        }
    }

    /// Throws if apply missed a memory only because it had just moved.
    private func refuseMoved(among missing: [String], _ caller: Caller) async throws(OperationError) {
        guard !missing.isEmpty, fleetView.hasMoved(during: caller), caller.routing.confinedShard == nil else { return }
        var sender = caller.withoutIdempotency
        sender.routing = RequestRouting()
        let parts = try await gather(LocateCall(search: IDSearch(.live, missing)), within: .subtree(nil), sender)
        guard let id = parts.filter({ $0.shard != fleetView.shardName }).flatMap(\.reply.present).first else { return }
        throw OperationError(
            .conflict("memory \(id) moved to another shard during this request, so archive the rest in a new request"))
    }

    private func bounded(_ commandOptions: CommandOptions) -> CommandOptions {
        var commandOptions = commandOptions
        if !commandOptions.isDryRun { commandOptions.step = RemovalStep(bytesMax: options.removalStepBytes) }
        return commandOptions
    }
}

extension Caller {
    /// Returns a caller with the idempotency key for one step. The key contains a space, which client keys cannot, so
    /// they never collide.
    func forStep(_ number: Int) -> Caller {
        guard number > 0, let idempotency else { return self }
        var caller = self
        let request = SHA256Digest.of(Array(idempotency.key.utf8) + idempotency.requestDigest)
        caller.idempotency?.key = "\(hexadecimal(request)) \(number)"
        return caller
    }
}

extension OperationError {
    /// Adds the number of removed memories to the error. After a completed step, an error must not claim that nothing
    /// was written.
    func after(removing count: Int) -> OperationError {
        guard count > 0 else { return self }
        let done = "stopped after \(count) memories were removed"
        switch reason {
        case .service(.unavailable(let cause)), .service(.overloaded(let cause)), .service(.outcomeUnknown(let cause)):
            return OperationError(.service(.outcomeUnknown(reason: "\(done); retry to remove the rest (\(cause))")))
        case .moving, .elsewhere:
            return OperationError(
                .service(.outcomeUnknown(reason: "\(done), because the rest is being moved; retry to remove the rest")))
        case .denied(let cause): return OperationError(.denied("\(cause); \(done)"), at: stamp)
        case .conflict(let text): return OperationError(.conflict("\(text); \(done)"), cause: cause, at: stamp)
        case .notAdmitted: return OperationError(.denied("\(Self.unauthenticatedMessage); \(done)"), at: stamp)
        default: return self
        }
    }
}
