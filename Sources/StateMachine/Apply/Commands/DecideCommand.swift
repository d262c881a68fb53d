/// This command approves or rejects a queued action. An approved one is carried out exactly once, by the same command;
/// one that cannot be carried out is not marked as approved.
public struct DecideCommand: CommandDefinition {
    static let number: UInt8 = 17
    static let featureLevel = FeatureLevel.baseline

    public var pendingID: String
    public var isApproval: Bool
    public var caller: String
    /// Fresh id for what an approved action makes.
    public var freshID: String
    public var at: String
    public init(pendingID: String, isApproval: Bool, caller: String, freshID: String, at: String) {
        self.pendingID = pendingID
        self.isApproval = isApproval
        self.caller = caller
        self.freshID = freshID
        self.at = at
    }

    func write(to writer: inout ByteWriter) {
        writer.text(pendingID)
        writer.byte(isApproval ? 1 : 0)
        writer.text(caller)
        writer.text(freshID)
        writer.text(at)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        pendingID = try reader.text("pending id")
        isApproval = try reader.bool("approval")
        caller = try reader.text("caller")
        freshID = try reader.text("fresh id")
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.decide(self) }
}

extension ApplyContext {
    /// - Parameter isTold: another store decided, and asked whoever had to be asked.
    func decide(_ command: DecideCommand, isTold: Bool = false) throws(StoreError) -> Outcome {
        caller = command.caller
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
        if isTold { return try approve(&row, by: command.caller, command, isTold: true) }
        // The policy as it is now, not as it was when the action was queued.
        let approver = try policy(of: waitsAtTarget(row) ? row.namespace : namespace(of: row))?.policy.approver
        if case .agent(let agent) = approver, !agent.hasSameBytes(as: command.caller) {
            return .refused(.wrongApprover, detail: agent)
        }
        // Votes are counted without regard to case, so another spelling is nobody else.
        let isOwn = row.requestedBy.utf8.map(ASCIIFold.lowercased) == command.caller.utf8.map(ASCIIFold.lowercased)
        if meta.hasRules, isOwn { return .refused(.ownRequest, detail: command.caller) }
        if case .consensus(let quorum) = approver { return try vote(&row, quorum: quorum, command) }
        return try approve(&row, by: command.caller, command)
    }

    /// Whether it is a copy that waits for the approver of the namespace where it goes.
    private func waitsAtTarget(_ row: PendingRow) throws(StoreError) -> Bool {
        guard meta.hasRules, case .promote(let promotion) = try row.request().command.action else { return false }
        return promotion.toNamespace.hasSameBytes(as: row.namespace)
    }

    /// Finds the namespace where the memory that the action is about is now.
    private func namespace(of row: PendingRow) throws(StoreError) -> String {
        guard meta.keepsPromises, let id = row.memoryID else { return row.namespace }
        return try memory(id: id)?.memory.namespace ?? row.namespace
    }

    private func vote(
        _ row: inout PendingRow, quorum: Int, _ command: DecideCommand
    ) throws(StoreError) -> Outcome {
        guard try isRegistered(command.caller) else { return .refused(.voterUnknown, detail: command.caller) }
        let voter = String(decoding: command.caller.utf8.map { ASCIIFold.lowercased($0) }, as: UTF8.self)
        var votes = PendingVotes.decode(row.approvals)
        if votes.contains(where: { $0.agentID.hasSameBytes(as: voter) }) {
            // Fewer votes may be asked for than when the last one was given, and then nobody else need come.
            if meta.keepsPromises, votes.count >= quorum {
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

    private func approve(
        _ row: inout PendingRow, by decider: String, _ command: DecideCommand, isTold: Bool = false
    ) throws(StoreError) -> Outcome {
        let (queued, asked) = try row.request()
        if !isTold, let refusal = try refusal(ofWaiting: queued) { return refusal }
        terms.replacesRank = asked.replacesRank
        terms.setLives = asked.setLives.isEmpty ? [] : [command.freshID]
        let memoryID: String
        // What it does, the one did who had asked for it.
        caller = queued.caller
        if meta.keepsPromises, !isTold { try keepWhatChanged(since: row, queued.action, at: command.at) }
        switch try execute(queued.action, of: queued.caller, command, asOf: isTold ? row.requestedAt : nil) {
        case .stored(let id, _, _), .deleted(let id), .promoted(let id): memoryID = id
        case .notFound where meta.hasRules && !isTold: return .refused(.memoryMissing, detail: row.memoryID ?? "")
        case .notFound: memoryID = row.memoryID ?? ""
        case .versionConflict(let current):
            return .refused(.notExecuted, detail: "memory \(current.id) was changed since (version \(current.version))")
        case let outcome:
            // Refusals come before the first change, so nothing has happened, and the action can be decided again.
            return .refused(.notExecuted, detail: "\(outcome)")
        }
        row.status = PendingRow.approved
        row.decidedBy = decider
        row.decidedAt = command.at
        try update(.pending, row.values)
        caller = command.caller
        try record(.decided, id: row.id, other: row.namespace, detail: row.status)
        return .decided(memoryID: memoryID.isEmpty ? nil : memoryID, by: decider)
    }

    /// Whoever approves late may know no more than what was asked for. What somebody wrote since goes to the archive and not
    /// for good, and what a promotion was to keep comes back from there.
    private func keepWhatChanged(
        since row: PendingRow, _ action: GovernedCommand.Action, at: String
    ) throws(StoreError) {
        let target: Memory?
        switch action {
        case .store(let store): target = try memory(alike: store.namespace, store.title)?.memory
        case .delete(let delete) where delete.expectedVersion == nil: target = try memory(id: delete.id)?.memory
        case .delete: target = nil
        case .promote(let promote):
            // What somebody archived on purpose stays there.
            guard try memory(id: promote.id) == nil, let ended = try archivedRow(promote.id),
                ended.reason.hasSameBytes(as: ArchiveEnd.expiredReason)
            else { return }
            _ = try restore(RestoreCommand(id: promote.id, at: at))
            return
        }
        // Versions are indexes of the log, as the number of what waits is; what was imported has one below all.
        guard let target, target.version > UInt64(clamping: row.number) else { return }
        try keepInArchive(target, reason: "changed while an action waited for approval", at: at)
    }

    /// A life begins when it is approved, and is as long as it was asked for.
    private static func expiry(of store: StoreCommand, approvedAt: String) -> String? {
        guard let text = store.expiresAt, let expiry = Timestamp.parse(text), let asked = Timestamp.parse(store.at),
            let approved = Timestamp.parse(approvedAt), approved > asked, expiry < .max
        else { return store.expiresAt.map { Timestamp.normal($0) ?? $0 } }
        let (moved, overflow) = expiry.addingReportingOverflow(Timestamp.difference(approved, asked))
        return Timestamp.text(nanoseconds: overflow ? .max : moved)
    }

    /// What was queued, as of now: fresh id, this command's time.
    /// - Parameter told: when it was asked for, if another store approved it. That store tells its memory as well, and what
    ///   became of it since, which this must not win over.
    private func execute(
        _ action: GovernedCommand.Action, of caller: String, _ command: DecideCommand, asOf told: String?
    ) throws(StoreError) -> Outcome {
        switch action {
        case .store(var store):
            if meta.keepsPromises {
                store.expiresAt = Self.expiry(of: store, approvedAt: command.at)
            }
            store.id = command.freshID
            store.at = told ?? command.at
            if told != nil, let standing = try memory(namespace: store.namespace, title: store.title)?.memory {
                return .stored(id: standing.id, version: standing.version, created: false)
            }
            if let refusal = try refusal(ofSigning: store, isSent: false) { return refusal }
            return try perform(.store(store), caller: caller)
        case .delete(let delete):
            let isHeld = meta.keepsPromises
            return try self.delete(DeleteCommand(id: delete.id, expectedVersion: isHeld ? delete.expectedVersion : nil))
        case .promote(var promote):
            promote.at = command.at
            promote.cloneID = command.freshID
            return try self.promote(promote)
        }
    }
}
