/// Approves or rejects a queued action. An approved action is executed exactly once, within this command. If it cannot
/// be executed, it stays pending.
public struct DecideCommand: CommandDefinition {
    static let number: UInt8 = 17
    static let featureLevel = FeatureLevel.baseline

    public var pendingID: String
    public var isApproval: Bool
    public var caller: String
    /// A generated id for a memory that the approved action may create.
    public var freshID: String
    public var at: String
    public init(pendingID: String, isApproval: Bool, caller: String, freshID: String, at: String) {
        self.pendingID = pendingID
        self.isApproval = isApproval
        self.caller = caller
        self.freshID = freshID
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(pendingID)
        writer.byte(isApproval ? 1 : 0)
        writer.text(caller)
        writer.text(freshID)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        pendingID = try reader.text("pending id")
        isApproval = try reader.bool("approval")
        caller = try reader.text("caller")
        freshID = try reader.text("fresh id")
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.decide(self) }
}

extension ApplyContext {
    /// - Parameter isFromPeer: a federation peer made the decision and has already checked the approver.
    func decide(_ command: DecideCommand, isFromPeer: Bool = false) throws(StoreError) -> Outcome {
        entry.caller = command.caller
        guard
            var row = try row(
                "SELECT \(PendingRow.columns) FROM pending WHERE id = ?1", [.text(command.pendingID)],
                { statement throws(StoreError) in try PendingRow(statement) })
        else { return .refused(.pendingMissing, detail: command.pendingID) }
        guard row.status == PendingRow.pending else { return .refused(.alreadyDecided, detail: row.status) }
        guard command.isApproval else {
            row.status = PendingRow.rejected
            row.decidedBy = command.caller
            row.decidedAt = command.at
            try update(.pending, row.values)
            try record(.decided, id: row.id, other: row.namespace, detail: row.status)
            return .decided(memoryID: nil, by: command.caller)
        }
        if isFromPeer { return try approve(&row, by: command.caller, command, isFromPeer: true) }
        // Use the current policy, not the one in force when the action was queued.
        let approvers = try approvers(of: row, in: waitsAtTarget(row) ? row.namespace : namespace(of: row))
        if approvers.quorum == nil, !approvers.agents.isEmpty, !approvers.includes(command.caller) {
            return .refused(.wrongApprover, detail: approvers.agents.joined(separator: "' and '"))
        }
        // Votes are case-insensitive, so a name that differs only in case is the same agent.
        let isOwn = row.requestedBy.utf8.map(ASCIIFold.lowercased) == command.caller.utf8.map(ASCIIFold.lowercased)
        if meta.has(.policyEnforcement), isOwn { return .refused(.ownRequest, detail: command.caller) }
        if approvers.areJoint { return try vote(&row, among: approvers, command) }
        if let quorum = approvers.quorum { return try vote(&row, quorum: quorum, command) }
        return try approve(&row, by: command.caller, command)
    }

    /// Whether the action clones a memory into an ancestor namespace and waits for that namespace's approver.
    private func waitsAtTarget(_ row: PendingRow) throws(StoreError) -> Bool {
        guard meta.has(.policyEnforcement), case .promote(let promotion) = try row.request().command.action else {
            return false
        }
        return promotion.toNamespace.hasSameBytes(as: row.namespace)
    }

    /// Returns the current namespace of the action's target memory.
    private func namespace(of row: PendingRow) throws(StoreError) -> String {
        guard meta.has(.changeStream), let id = row.memoryID else { return row.namespace }
        return try memory(id: id)?.memory.namespace ?? row.namespace
    }

    private func vote(
        _ row: inout PendingRow, quorum: Int, _ command: DecideCommand
    ) throws(StoreError) -> Outcome {
        guard try isRegistered(command.caller) else { return .refused(.voterUnknown, detail: command.caller) }
        let voter = String(decoding: command.caller.utf8.map { ASCIIFold.lowercased($0) }, as: UTF8.self)
        var votes = PendingVotes.decode(row.approvals)
        if votes.contains(where: { $0.agentID.hasSameBytes(as: voter) }) {
            // The quorum may have been lowered since the last vote, in which case the existing votes are enough.
            if meta.has(.changeStream), votes.count >= quorum {
                return try approve(&row, by: voter, command)
            }
            return .voted(votes: votes.count, quorum: quorum)
        }
        votes.append(PendingVotes.Vote(agentID: voter, approvedAt: command.at))
        row.approvals = PendingVotes.encode(votes)
        if votes.count >= quorum { return try approve(&row, by: voter, command) }
        try update(.pending, row.values)
        try record(.voted, id: row.id, other: row.namespace)
        return .voted(votes: votes.count, quorum: quorum)
    }

    /// Counts an approval of an action that needs a named agent and others. The vote keeps the case of the name, because
    /// a named approver is compared exactly.
    private func vote(
        _ row: inout PendingRow, among approvers: Approvers, _ command: DecideCommand
    ) throws(StoreError) -> Outcome {
        if approvers.quorum != nil, try !isRegistered(command.caller) {
            return .refused(.voterUnknown, detail: command.caller)
        }
        var votes = PendingVotes.decode(row.approvals)
        let missing = approvers.missing(after: votes.map(\.agentID) + [command.caller])
        // A vote that brings the approval no nearer is not kept, which bounds the list.
        let counts = missing < approvers.missing(after: votes.map(\.agentID))
        if counts { votes.append(PendingVotes.Vote(agentID: command.caller, approvedAt: command.at)) }
        row.approvals = PendingVotes.encode(votes)
        if missing == 0 { return try approve(&row, by: command.caller, command) }
        if counts {
            try update(.pending, row.values)
            try record(.voted, id: row.id, other: row.namespace)
        }
        return .voted(votes: votes.count, quorum: votes.count + missing)
    }

    private func approve(
        _ row: inout PendingRow, by decider: String, _ command: DecideCommand, isFromPeer: Bool = false
    ) throws(StoreError) -> Outcome {
        let (queued, requestOptions) = try row.request()
        if !isFromPeer, let refusal = try reauthorize(pending: queued, token: row.token()) { return refusal }
        entry.options.revertedVersion = isFromPeer ? nil : requestOptions.revertedVersion
        entry.options.variant = requestOptions.variant
        entry.options.intent = requestOptions.intent
        entry.options.replacesRank = requestOptions.replacesRank
        entry.options.tierDefaultExpiry = Self.shifted(
            requestOptions.tierDefaultExpiry, from: queued.at, to: command.at)
        entry.options.explicitExpiryIDs = requestOptions.explicitExpiryIDs.isEmpty ? [] : [command.freshID]
        let memoryID: String
        // The action is attributed to its requester, not to the approver.
        entry.caller = queued.caller
        entry.auth.registration = .ofRequester(queued.caller, entry.auth.credential)
        if let refusal = try refusal(ofApproving: queued.action, row, at: command.at) { return refusal }
        if case .store(let store) = queued.action, let condition = requestOptions.titleCondition {
            let holder = try titleHolder(store.namespace, store.title, at: command.at)
            guard condition.holds(for: holder) else { return .refused(.conditionFailed, detail: condition.text) }
        }
        if meta.has(.changeStream), !isFromPeer, entry.options.variant == nil {
            try preserveChanges(since: row, queued.action, at: command.at)
        }
        switch try execute(queued.action, of: queued.caller, command, asOf: isFromPeer ? row.requestedAt : nil) {
        case .stored(let id, _, _), .deleted(let id), .promoted(let id): memoryID = id
        case .updated(let memory): memoryID = memory.id
        case .notFound where meta.has(.policyEnforcement) && !isFromPeer:
            return .refused(.memoryMissing, detail: row.memoryID ?? "")
        case .notFound, .archived: memoryID = row.memoryID ?? ""
        case .refused(.notAnAncestor, _) where meta.has(.historyFixes) && !isFromPeer,
            .versionConflict where meta.has(.historyFixes) && !isFromPeer:
            return .refused(.outdatedRequest, detail: row.memoryID ?? "")
        case .versionConflict(let current):
            return .refused(.notExecuted, detail: "memory \(current.id) was changed since (version \(current.version))")
        case let outcome:
            // A command refuses before it changes anything, so the action can be decided again. This detail is stored,
            // so the printed form of `Outcome` must not change.
            return .refused(.notExecuted, detail: "\(outcome)")
        }
        // The request now holds a copy of the correction's text, and must lose it when the correction is removed.
        if entry.options.variant?.correctedID != nil { row.memoryID = memoryID }
        row.status = PendingRow.approved
        row.decidedBy = decider
        row.decidedAt = command.at
        // `row` was read before the deletion removed the memory's title from its requests.
        if meta.has(.history), row.action == .delete, entry.options.variant == nil,
            try !isArchived(memoryID) || meta.has(.historyFixes)
        {
            row = try row.withoutText()
        }
        try update(.pending, row.values)
        entry.caller = command.caller
        try record(.decided, id: row.id, other: row.namespace, detail: row.status)
        return .decided(memoryID: memoryID.isEmpty ? nil : memoryID, by: decider)
    }

    /// Whether a queued store is the revert of a removed memory. Any other store has an id that was never used.
    private func isRevert(_ store: StoreCommand) throws(StoreError) -> Bool {
        guard meta.has(.history), try memory(id: store.id) == nil else { return false }
        if try hasTombstone(store.id) || isReverting { return true }
        if try isArchived(store.id) { return true }
        return try database.lastWrite(of: store.id) != nil
    }

    /// Checks an update or revert again, because its memory, its title or the policies may have changed while it waited.
    private func refusal(
        ofApproving action: GovernedCommand.Action, _ row: PendingRow, at: String
    ) throws(StoreError) -> Outcome? {
        if case .store(let store) = action, isReverting {
            let lastVersion = try database.lastWrite(of: store.id)?.version ?? 0
            guard try memory(id: store.id) == nil, lastVersion <= UInt64(clamping: row.number) else {
                return .refused(.outdatedRequest, detail: store.id)
            }
            if let refusal = try refusal(ofRelinking: store.id) { return refusal }
            let announced = MetadataFields.object(row.payload)?[PendingRow.lostLinksKey]?.integerValue ?? 0
            guard try lostLinks(of: store.id).count <= announced else {
                return .refused(
                    .fleetConflict,
                    detail: "memory \(store.id) would lose links to another shard, which this request does not say; "
                        + "reject the request, so that its author can make a new one")
            }
        }
        if let id = entry.options.variant?.correctedID { return try refusal(ofApproving: row, correcting: id, at: at) }
        if case .store(let store) = action, try isRevert(store),
            let holder = try titleHolder(store.namespace, store.title, at: at)
        {
            return .titleTaken(title: store.title, namespace: store.namespace, ownerID: holder.id)
        }
        guard case .update(var update) = action, let target = try memory(id: update.id)?.memory else { return nil }
        if case .deny(let reason) = try reevaluate(row) { return .denied(reason: reason) }
        update.at = at
        let refusal = try refusal(ofDeferring: update, on: target)
        if case .versionConflict = refusal { return .refused(.outdatedRequest, detail: target.id) }
        return refusal
    }

    /// Prevents a late approval from losing data that the approver may not have seen. A memory that was written after
    /// the request is archived before it is replaced or deleted. A memory that expired while its promotion waited is
    /// restored.
    private func preserveChanges(
        since row: PendingRow, _ action: GovernedCommand.Action, at: String
    ) throws(StoreError) {
        let target: Memory?
        switch action {
        case .store(let store): target = try memory(equivalentTo: store.namespace, store.title)?.memory
        case .delete(let delete) where delete.expectedVersion == nil: target = try memory(id: delete.id)?.memory
        case .delete: target = nil
        case .update(let update): target = try memory(id: update.id)?.memory
        case .promote(let promote):
            // Restore only an expired memory, not one that was archived deliberately.
            guard try memory(id: promote.id) == nil, let ended = try archivedRow(promote.id),
                ended.reason.hasSameBytes(as: ArchiveInfo.expiredReason)
            else { return }
            _ = try restore(RestoreCommand(id: promote.id, at: at))
            return
        }
        // A memory's version and `row.number` are both from the version clock, so this tests for a write after
        // the request. Imported pending actions have numbers below all versions.
        guard let target, target.version > UInt64(clamping: row.number) else { return }
        try saveToArchive(target, reason: "changed while an action waited for approval", at: at)
    }

    /// Returns the expiry shifted by the time spent waiting, so that the requested TTL starts at approval.
    private static func shifted(_ expiresAt: String?, from requestedAt: String, to approvedAt: String) -> String? {
        guard let text = expiresAt, let expiry = Timestamp.parse(text), let requested = Timestamp.parse(requestedAt),
            let approved = Timestamp.parse(approvedAt), approved > requested, expiry < .max
        else { return expiresAt.map { Timestamp.normalized($0) ?? $0 } }
        let (moved, overflow) = expiry.addingReportingOverflow(Timestamp.difference(approved, requested))
        return Timestamp.text(nanoseconds: overflow ? .max : moved)
    }

    /// Executes a queued action with a new id and the time of the approval.
    /// - Parameter peerRequestTime: the time of the request, if a peer approved it. The peer also pushes the resulting
    ///   memory and its later changes, which this write must not override.
    private func execute(
        _ action: GovernedCommand.Action, of caller: String, _ command: DecideCommand, asOf peerRequestTime: String?
    ) throws(StoreError) -> Outcome {
        switch action {
        case .store(var store):
            if meta.has(.changeStream) {
                store.expiresAt = Self.shifted(store.expiresAt, from: store.at, to: command.at)
            }
            if try !isRevert(store) || peerRequestTime != nil { store.id = command.freshID }
            store.at = peerRequestTime ?? command.at
            if peerRequestTime != nil, let existing = try memory(namespace: store.namespace, title: store.title)?.memory
            {
                return .stored(id: existing.id, version: existing.version, created: false)
            }
            if entry.options.variant?.correctedID != nil { store = try withFreeTitle(store) }
            if let refusal = try refusal(ofSigning: store, isSent: false) { return refusal }
            return try perform(.store(store), caller: caller)
        case .delete(let delete):
            if entry.options.variant != nil { return try perform(action, caller: caller) }
            let checksVersion = meta.has(.changeStream)
            return try self.delete(
                DeleteCommand(id: delete.id, expectedVersion: checksVersion ? delete.expectedVersion : nil))
        case .promote(var promote):
            promote.at = command.at
            promote.cloneID = command.freshID
            return try self.promote(promote)
        case .update(var update):
            update.at = command.at
            return try self.update(update)
        }
    }
}
