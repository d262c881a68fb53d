// Erasing memories and records from all nodes, and following the progress of an erasure.

import Retry
import TextFormats

/// An erasure, and how far each current member has come in removing the text from its files.
public struct ErasureProgress: Sendable {
    /// The progress of one member.
    public struct Node: Sendable {
        public var id: UInt64
        /// Nil if the member has not started, because it is down or has yet to apply the erasure.
        public var stage: ScrubStage?
        /// The directories that `mneme recover` has set aside on the member. They may still contain the text.
        public var setAside: [String]
    }

    public var erasure: Erasure
    public var nodes: [Node]
    /// In a fleet, another shard whose files may still include the text.
    public var pendingShard: String?
    /// From the call that erases a memory: the memories that were made from it, and may contain its text.
    public var derived: [String]?
    /// From the same call: the identical copies, which were erased with it.
    public var copies: [String]?
    /// Names the shards that `derived` does not cover or that may still have the erased labels, and each peer on a line.
    public var warning: String?
    /// From the call that erases records: how many were live, and the other spaces with similar names.
    public var records: (count: Int, similar: [RecordSpace])?
    /// From the call that erases labels in a fleet: all shards on which they must be erased.
    public var labelShards: [String]?

    /// The ids of the members that have not finished.
    public var waitingFor: [UInt64] { nodes.filter { $0.stage != .done }.map(\.id) }
    public var isComplete: Bool { !nodes.isEmpty && waitingFor.isEmpty && pendingShard == nil }
}

extension MemoryOperations {
    /// The number of erasures in a list.
    public static let erasuresListedMax = 100

    /// Erases a live, archived or deleted memory, or a pending action, whatever the policy. Its identical copies are
    /// erased too. Repeating the call for an erased id only reports the progress.
    /// - Parameters:
    ///   - id: An id, or a unique prefix of a UUID.
    ///   - waitMilliseconds: How long to wait for all members to finish.
    ///   - hasMore: Whether another erasure follows, for which the members wait before they rewrite their files.
    public func erase(
        id: String, waitMilliseconds: Int, hasMore: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ErasureProgress> {
        var caller = caller
        // The series also erases the texts that this erasure makes current.
        if hasMore { caller.warnings = nil }
        let epoch = service.fleet()?.epoch
        let target = try await target(id, in: .erasable, taking: waitMilliseconds / 1_000, caller) {
            () throws(OperationError) in
            try await authorizeErasure(caller)
        }
        let command = EraseCommand(id: try await erasedID(of: target, given: id, caller))
        try await SubtreeAdministrator(caller, on: self)?.authorize(erasing: command.id)
        // The search scans the store. For a series, `erasableIDs` does that once.
        let seeksCopies = !hasMore && caller.routing.confinedShard == nil
        let copies = seeksCopies ? try await IdenticalCopies(operations: self).erase(of: command.id, caller) : []
        let parts = try await minedParts(command.id, caller)
        for part in parts { await recordErasure(ofPart: part, caller) }
        let silent = try await eraseCopies(of: command.id, caller)
        // The erasure removes the other ids under which peers have this memory.
        let peers = try await read("peers", caller.detached) { reader throws(StoreError) in
            try reader.warningsOfPeers(erasing: [command.id] + reader.otherIDs(of: command.id))
        }.value
        if hasMore { await announce(moreErasures: true, caller) }
        let committed = try await submit(
            .erase(command), caller, needs: caller.erasureAccess, at: now(), mayMissQuorum: true)
        if !hasMore { await announce(moreErasures: false, caller) }
        if service.fleet()?.epoch != epoch, case .counted = committed.outcome {
            try await eraseAfterMove(command.id, caller)
        }
        if !silent.isEmpty, case .counted = committed.outcome {
            let reason =
                "the memory is erased on its shard, but \(silent.joined(separator: ", ")) could not be asked for "
                + "copies; erase it again when every shard answers"
            throw OperationError(.service(.outcomeUnknown(reason: reason)))
        }
        let found = try await waitForErasure(of: command.id, committed, milliseconds: waitMilliseconds, caller)
        if hasMore { return found }
        var progress = found.value
        progress.copies = copies.isEmpty ? nil : copies
        let (derived, warning) = try await derivedIDs(from: [command.id], caller)
        let warnings = [warning].compactMap(\.self) + peers
        progress.warning = warnings.isEmpty ? nil : warnings.joined(separator: "\n")
        progress.derived = try await read("parts", caller.detached) { reader throws(StoreError) -> [String] in
            guard let part = parts.first else { return derived }
            return try derived + reader.partIDs(titledAfter: part).filter { !derived.contains($0) }
        }.value
        return found.with(progress)
    }

    /// Erases the records that the selection has now or had earlier, in as many commands as that takes.
    /// - Parameter key: The only key of the selection, if it has one. The parts of its split values are erased too.
    public func erase(
        _ selection: RecordSelection, key: String? = nil, includingLabels: Bool, waitMilliseconds: Int,
        hasMore: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ErasureProgress> {
        try caller.authorizeErasure(in: selection)
        if selection.isPrefix {
            try fleetView.requireOnlyShard(within: ShardReach(selection), for: .write, caller)
        } else {
            try fleetView.requireWriter(of: [selection.space.namespace], taking: FleetView.manyStepsSeconds, caller)
        }
        try await authorizeErasure(caller)
        try await refusePattern(selection.space, labels: ["*", "**"], caller)
        let now = try await synchronizedNow()
        let matches = try await read("erasable records", caller) { reader throws(StoreError) in
            try reader.matches(of: selection, at: now.nanoseconds)
        }
        var command = EraseRecordsCommand(selection)
        command.includesLabels = includingLabels
        let labelShards = includingLabels ? await labelShards(within: selection.space.namespace) : nil
        let isConfined = caller.routing.confinedShard != nil
        command.allowsFormerOwner = isConfined && labelShards != nil
        if hasMore { await announce(moreErasures: true, caller) }
        var committed = try await submitAllSteps(of: command, caller)
        if let key, case .counted = committed.outcome {
            let split = SplitValues(of: key, digest: hexadecimal(SHA256Digest.of(Array(key.utf8))), in: selection)
            // An erasure is complete only after all earlier ones, so the last one is reported.
            committed = try await eraseParts(of: split, at: now.nanoseconds, caller.detached) ?? committed
        }
        if !hasMore { await announce(moreErasures: false, caller) }
        try fleetView.requireUndivided([selection], caller)
        let found = try await waitForErasure(
            of: EraseRecordsCommand.erasureID, committed, milliseconds: waitMilliseconds, caller)
        var progress = found.value
        progress.records = matches.value
        progress.labelShards = labelShards
        let others = (labelShards ?? []).filter { $0 != fleetView.shardName }.joined(separator: ", ")
        if !isConfined, !others.isEmpty {
            progress.warning =
                "the labels may remain in the audit log of \(others), from which these records have moved; "
                + "repeat the request for each such shard with the header X-Mneme-Shard"
        }
        return found.with(progress)
    }

    /// Aborts the uploads to a key and erases its parts. Returns the last erasure, or nil if none was needed.
    private func eraseParts(
        of split: SplitValues, at now: Int64, _ caller: Caller
    ) async throws(OperationError) -> Committed? {
        let aborts = try await read("uploads", caller) { reader throws(StoreError) in
            try reader.aborts(of: split, at: now)
        }
        for steps in aborts.value {
            let committed = try await submit(
                .writeRecords(WriteRecordsCommand(steps)), caller, needs: caller.erasureAccess, at: synchronizedNow())
            switch committed.outcome {
            case .recordsWritten, .recordConflict: continue
            default: throw refusal(committed)
            }
        }
        let commands = try await read("parts", caller) { reader throws(StoreError) in
            try reader.erasures(of: split, at: now)
        }
        var last: Committed?
        for command in commands.value {
            let committed = try await submitAllSteps(of: command, caller)
            guard case .counted = committed.outcome else { throw refusal(committed) }
            last = committed
        }
        return last
    }

    private func submitAllSteps(
        of first: EraseRecordsCommand, _ caller: Caller
    ) async throws(OperationError) -> Committed {
        var command = first
        var sender = caller
        while true {
            let committed = try await submit(
                .eraseRecords(command), sender, needs: caller.erasureAccess, at: synchronizedNow())
            guard case .unfinished(_, let cursor) = committed.outcome else { return committed }
            // A retry gets the cursor of the first step again, so it spares the records that were written since.
            command.cursor = cursor
            sender.idempotency = nil
        }
    }

    private func waitForErasure(
        of idPrefix: String, _ committed: Committed, milliseconds waitMilliseconds: Int, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ErasureProgress> {
        guard case .counted(let index) = committed.outcome else { throw refusal(committed) }
        // A move carries the stored outcome to another shard, where its log index means something else.
        let listed = try await read("erasure", caller.detached) { reader throws(StoreError) in
            try reader.erasures(through: UInt64(index), limit: 1).first
        }.value
        guard let listed, listed.index == index, listed.id.lowercased().hasPrefix(idPrefix.lowercased()) else {
            let reason =
                "an earlier attempt started erasure \(index), which is not listed here; after a move, "
                + "`mneme erase --status` shows its progress on the former shard, and a new idempotency key erases again"
            throw OperationError(.service(.outcomeUnknown(reason: reason)))
        }
        let deadline = ContinuousClock.now + .milliseconds(caller.milliseconds(atMost: 2 * waitMilliseconds) / 2)
        // A request for one shard has not erased what the others have.
        let isConfined = caller.routing.confinedShard != nil
        while true {
            let found = try await progress(of: UInt64(index), seeksMissedCopies: isConfined, caller.detached)
            guard !found.value.isComplete, ContinuousClock.now < deadline else { return found }
            guard await Task.pause(for: .milliseconds(50)) else { return found }
        }
    }

    /// Returns the progress of the erasure with this number.
    public func erasure(_ index: UInt64, _ caller: Caller) async throws(OperationError) -> Stamped<ErasureProgress> {
        try await authorizeErasure(caller)
        try fleetView.requireOnlyShard(caller)
        try await SubtreeAdministrator(caller, on: self)?.authorize(following: index)
        return try await progress(of: index, seeksMissedCopies: true, caller)
    }

    /// Returns the progress of the most recent erasures, newest first.
    public func erasures(_ caller: Caller) async throws(OperationError) -> Stamped<[ErasureProgress]> {
        try caller.authorize(.admin)
        try await authorizeErasure(caller)
        try fleetView.requireOnlyShard(caller)
        let found = try await progress(through: .max, limit: Self.erasuresListedMax, caller)
        return found.with(try await addingPendingShards(to: found.value, seeksMissedCopies: true, caller))
    }

    func authorizeErasure(_ caller: Caller) async throws(OperationError) {
        if caller.administersOnlySubtrees {
            try await authenticator.reauthenticateAfterBarrier(caller)
        } else {
            try await authenticator.authorizeAdmin(caller)
        }
        guard caller.asAgent == nil else {
            throw .invalid("erasure ignores the visibility of memories, so it cannot be combined with as_agent")
        }
    }

    /// Reads an unresolved prefix from the stored outcome, so that a retry continues with the copies of the memory that
    /// its first attempt erased.
    private func erasedID(
        of target: WriteTarget, given id: String, _ caller: Caller
    ) async throws(OperationError) -> String {
        guard target.isRepeatedPrefix, target.id == id else { return target.id }
        let first = try await submit(
            .erase(EraseCommand(id: id)), caller, needs: caller.erasureAccess, at: now(), mayMissQuorum: true)
        return try await waitForErasure(of: id, first, milliseconds: 0, caller).value.erasure.id
    }

    private func progress(
        of index: UInt64, seeksMissedCopies: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ErasureProgress> {
        let found = try await progress(through: index, limit: 1, caller)
        guard found.value.first?.erasure.index == index else {
            throw .noErasure(index, at: found.stamp)
        }
        return found.with(
            try await addingPendingShards(to: found.value, seeksMissedCopies: seeksMissedCopies, caller)[0])
    }

    private func addingPendingShards(
        to newestFirst: [ErasureProgress], seeksMissedCopies: Bool, _ caller: Caller
    ) async throws(OperationError) -> [ErasureProgress] {
        var list = newestFirst
        for (position, shard) in try await shardsWithCopies(before: list.map(\.erasure.index), caller).enumerated() {
            list[position].pendingShard = shard
        }
        let ids = list.filter(\.isComplete).map(\.erasure.id).filter(Erasure.namesOneRow)
        let shards = await shardsScrubbing(ScrubbingCall(ids: ids, seeksMissedCopies: seeksMissedCopies))
        for position in list.indices where list[position].isComplete {
            list[position].pendingShard = shards[list[position].erasure.id]
        }
        return list
    }

    /// Returns how far this cluster's members are with the newest erasures at or before a log index.
    func progress(
        through index: UInt64, limit: Int, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[ErasureProgress]> {
        let members = if let cluster { await cluster.membership().members } else { await service.status().members }
        return try await read("erasures", caller) { (reader) throws(StoreError) in
            let reports = try members.map { (member) throws(StoreError) in try reader.scrubReport(of: member.id) }
            return try reader.erasures(through: index, limit: limit).map { erasure in
                let nodes = zip(members, reports).map { member, report in
                    let stage: ScrubStage? =
                        report.finished >= erasure.index ? .done : report.stage == .done ? nil : report.stage
                    return ErasureProgress.Node(id: member.id, stage: stage, setAside: report.setAside)
                }
                return ErasureProgress(erasure: erasure, nodes: nodes)
            }
        }
    }
}
