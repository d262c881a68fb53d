/// Merges items that a federation peer (another store, outside Raft) pushed, or that this store pulled from it, one at
/// a time.
///
/// It follows the rules of ai-memory v0.6.3, with differences that prevent data loss: a deleted memory does not come
/// back, a memory is never both archived and live, renames are applied, and a decided action stays decided. A failing
/// item never fails the whole command. An item that changes nothing records no change, because changes are forwarded to
/// other peers and would otherwise circulate forever.
public struct PushCommand: CommandDefinition {
    static let number: UInt8 = 48
    static let featureLevel = FeatureLevel.changeStream

    /// The agent id of the sending store.
    public var sender: String
    /// The name under which `clock` is recorded, or empty for the name that all senders share by default.
    public var receiver: String
    /// The peer's address, if this store pulled the rows itself.
    public var origin: String?
    public var memories: [ImportedMemory] = []
    public var deletions: [String] = []
    public var archives: [String] = []
    public var restores: [String] = []
    public var links: [LinkKey] = []
    /// At most one per command, because a pending action is numbered by the index of its log entry.
    public var pending: PushedPending?
    public var decisions: [DecideCommand] = []
    public var standards: [ImportedStandard] = []
    public var clears: [String] = []
    // v0.6.3 has no fields for these items, so only Mneme stores exchange them.
    public var unlinks: [LinkKey] = []
    public var invalidations: [InvalidateCommand] = []
    public var aliases: [ImportedAlias] = []
    /// The newest `updated_at` that the sender is known to have, or nil to record nothing.
    public var clock: String?
    public var at: String
    // From feature level 8 on, between Mneme stores. These fields are encoded by `MnemePushCommand`.
    /// Identifies the Mneme store that has the rows; nil for any other sender.
    public var storeID: String?
    public var removalTimes: [PresenceTime] = []
    public var revivalTimes: [PresenceTime] = []

    public init(sender: String, receiver: String = "", origin: String? = nil, clock: String? = nil, at: String) {
        self.sender = sender
        self.receiver = receiver
        self.origin = origin
        self.clock = clock
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(sender)
        writer.text(receiver)
        writer.optionalText(origin)
        writer.bodies(memories)
        writer.texts(deletions)
        writer.texts(archives)
        writer.texts(restores)
        writer.bodies(links)
        writer.optional(pending) { $1.write(to: &$0) }
        writer.bodies(decisions)
        writer.bodies(standards)
        writer.texts(clears)
        writer.bodies(unlinks)
        writer.bodies(invalidations)
        writer.bodies(aliases)
        writer.optionalText(clock)
        writer.text(at)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        sender = try reader.text("sender")
        receiver = try reader.text("receiver")
        origin = try reader.optionalText("origin")
        memories = try reader.bodies("memories", countMax: CommandLimits.pushMax, as: ImportedMemory.self)
        deletions = try reader.ids("deletions")
        archives = try reader.ids("archives")
        restores = try reader.ids("restores")
        links = try reader.bodies("links", countMax: CommandLimits.idsMax, as: LinkKey.self)
        pending = try reader.optional("pending") { reader throws(CodecError) in try PushedPending(from: &reader) }
        decisions = try reader.bodies("decisions", countMax: CommandLimits.batchMax, as: DecideCommand.self)
        standards = try reader.bodies("standards", countMax: CommandLimits.batchMax, as: ImportedStandard.self)
        clears = try reader.ids("clears")
        unlinks = try reader.bodies("unlinks", countMax: CommandLimits.idsMax, as: LinkKey.self)
        invalidations = try reader.bodies("invalidations", countMax: CommandLimits.idsMax, as: InvalidateCommand.self)
        aliases = try reader.bodies("aliases", countMax: CommandLimits.idsMax, as: ImportedAlias.self)
        clock = try reader.optionalText("clock")
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.push(self) }
}

extension ApplyContext {
    func push(_ command: PushCommand) throws(StoreError) -> Outcome {
        entry.origin = command.origin ?? command.storeID.map(Change.origin(ofStore:)) ?? command.sender
        var report = PushReport()
        if meta.has(.mergeAndAuthFixes) {
            var merge = PeerMerge(command, in: self)
            report = try merge.run()
        } else {
            try mergeByTitle(command, &report)
        }
        for id in command.restores { try mergeRestore(id, &report) }
        for link in command.links { try mergeLink(link, at: command.at, &report) }
        if let pending = command.pending { try mergePendingAction(pending, &report) }
        for decision in command.decisions { try mergeDecision(decision, &report) }
        try mergeStandards(command, &report)
        try mergeMnemeOnlyItems(command, &report)
        report.clock = try recordClock(command)
        return .pushed(report)
    }

    /// Merges unlinks, invalidations and aliases. They count only in `changed`, because the v0.6.3 response has no
    /// fields for them.
    private func mergeMnemeOnlyItems(_ command: PushCommand, _ report: inout PushReport) throws(StoreError) {
        for key in command.unlinks where try unlink(key) { report.changed += 1 }
        for invalidation in command.invalidations {
            if meta.has(.policyEnforcement), invalidation.validUntil.hasSameBytes(as: LinkKey.openEnd) {
                if try reopen(invalidation.key, at: command.at) { report.changed += 1 }
                continue
            }
            guard try validUntil(invalidation.key) != .some(invalidation.validUntil) else { continue }
            if case .invalidated = try invalidate(invalidation) { report.changed += 1 }
        }
        for alias in command.aliases where try memory(id: alias.entityID) != nil {
            if try add(alias) { report.changed += 1 }
        }
    }

    // MARK: Memories

    func mergeDeletionOfAbsent(_ id: String, _ report: inout PushReport) throws(StoreError) {
        report.noop += 1
        if let info = try database.archiveInfo(id) {
            guard info.isFromPeer || info.isMerged && meta.has(.mergeAndAuthFixes) else { return }
            // The peer restored the memory and then deleted it, so the archived copy must be removed here too.
            let memory = try archivedRow(id)?.memory
            try remove(.archive, key: [.text(id)])
            try cleanUpAfterRemoval(of: id, in: meta.has(.historyFixes) ? memory?.namespace : nil)
            try removeCopies(of: id, last: memory)
            try record(.purged, id: id, subject: memory)
            report.changed += 1
        }
        try dropClaim(of: id)
        // Leave a tombstone, because the memory itself may still be in transit to this store.
        try addTombstone(id)
    }

    private func mergeRestore(_ id: String, _ report: inout PushReport) throws(StoreError) {
        // Restoring at time 0 advances the row's `updated_at` by only a nanosecond. The peer's row has the time of its
        // restore and may have changed since, so it must win when it arrives.
        switch try restore(RestoreCommand(id: id, at: Timestamp.text(nanoseconds: 0))) {
        case .promoted:
            report.restored += 1
            report.changed += 1
        case .notFound: report.noop += 1
        default: report.skipped += 1
        }
    }

    // MARK: Links and pending actions

    private func mergeLink(_ key: LinkKey, at: String, _ report: inout PushReport) throws(StoreError) {
        var key = key
        key.sourceID = try localID(of: key.sourceID)
        key.targetID = try localID(of: key.targetID)
        guard case .linked(let isNew) = try link(LinkCommand(key: key, at: at)) else {
            report.skipped += 1
            return
        }
        report.links += 1
        if isNew { report.changed += 1 }
    }

    /// Merges a pending action. One that was already decided here keeps its decision, whereas v0.6.3 lets an older copy
    /// reopen it.
    private func mergePendingAction(_ pushed: PushedPending, _ report: inout PushReport) throws(StoreError) {
        let request = pushed.request
        let known = try row(
            "SELECT \(PendingRow.columns) FROM pending WHERE id = ?1", [.text(request.pendingID)],
            { statement throws(StoreError) in try PendingRow(statement) })
        var command = ByteWriter(capacity: 512)
        request.write(to: &command)
        var votes = pushed.votes.map { PendingVotes.Vote(agentID: $0.agentID, approvedAt: $0.approvedAt) }
        // Keep the votes cast here in addition to those cast at the peer.
        for vote in known.map({ PendingVotes.decode($0.approvals) }) ?? []
        where !votes.contains(where: { $0.agentID.hasSameBytes(as: vote.agentID) }) {
            votes.append(vote)
        }
        var row = PendingRow(
            number: known?.number ?? Int64(bitPattern: index), id: request.pendingID, action: request.action.kind,
            memoryID: pushed.memoryID, namespace: pushed.namespace, payload: pushed.payload, command: command.bytes,
            requestedBy: request.caller, requestedAt: request.at, status: pushed.status, decidedBy: pushed.decidedBy,
            decidedAt: pushed.decidedAt, approvals: PendingVotes.encode(votes))
        // A peer's copy of a request lacks its `CommandOptions`, so keep the locally stored command.
        if meta.has(.policyEnforcement), let known, known.action == row.action,
            known.payload.hasSameBytes(as: row.payload)
        {
            row.command = known.command
        }
        report.pendings += 1
        if let known {
            guard known.status == PendingRow.pending, !Value.haveSameBytes(row.values, known.values) else { return }
            try update(.pending, row.values)
        } else {
            try insert(.pending, row.values)
        }
        try indexTitle(ofRequest: row.number)
        report.changed += 1
        let kind: ChangeKind = row.status == PendingRow.pending ? .queued : .decided
        try record(kind, id: row.id, other: row.namespace, detail: row.status)
    }

    /// Applies a peer's decision if the action is still pending here. The peer is trusted to have checked the approver.
    private func mergeDecision(_ decision: DecideCommand, _ report: inout PushReport) throws(StoreError) {
        switch try decide(decision, isFromPeer: true) {
        case .decided:
            report.decisions += 1
            report.changed += 1
        case .refused(.notExecuted, _): report.skipped += 1
        default: report.noop += 1
        }
    }
}
