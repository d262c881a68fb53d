/// This command merges what another store pushed, or this one fetched, item by item under the rules of v0.6.3. It
/// differs from them so that nothing is lost: a deleted memory does not come back, an archived one is not live at the
/// same time, a renamed one is renamed here too, and a decision stays decided. One item never fails the whole. What
/// changed nothing is no change, because changes are told to further stores, which would never come to rest.
public struct PushCommand: CommandDefinition {
    static let number: UInt8 = 48
    static let featureLevel = FeatureLevel.changes

    /// Who pushed.
    public var sender: String
    /// Under which name the sender's clock is kept here; empty: the common one.
    public var receiver: String
    /// Address of the peer, when this store fetched the rows itself.
    public var origin: String?
    public var memories: [ImportedMemory] = []
    public var deletions: [String] = []
    public var archives: [String] = []
    public var restores: [String] = []
    public var links: [LinkKey] = []
    /// One at most: a pending action is numbered by the index of its entry.
    public var pending: PushedPending?
    public var decisions: [DecideCommand] = []
    public var standards: [ImportedStandard] = []
    public var clears: [String] = []
    // What v0.6.3 has no words for, and only nodes of this program tell each other.
    public var unlinks: [LinkKey] = []
    public var invalidations: [InvalidateCommand] = []
    public var aliases: [ImportedAlias] = []
    /// Newest `updated_at` that the sender is known to have; nil: not to be noted.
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

    func write(to writer: inout ByteWriter) {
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

    init(from reader: inout ByteReader) throws(CodecError) {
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
        let teller = command.origin ?? command.storeID.map(Change.origin(ofStore:)) ?? command.sender
        origin = teller
        defer { origin = nil }
        var report = PushReport()
        if meta.hasIntegrityRules {
            var merge = PeerMerge(command, in: self)
            report = try merge.run()
        } else {
            try mergeByTitle(command, from: teller, &report)
        }
        for id in command.restores { try takeRestore(id, &report) }
        for link in command.links { try takeLink(link, at: command.at, &report) }
        if let pending = command.pending { try take(pending, &report) }
        for decision in command.decisions { try takeDecision(decision, &report) }
        for standard in command.standards { try takeStandard(standard, at: command.at, &report) }
        for namespace in command.clears {
            if case .counted(1) = try clearStandard(ClearStandardCommand(namespace: namespace)) {
                report.clears += 1
                report.changed += 1
            } else {
                report.noop += 1
            }
        }
        try takeWhatOnlyWeTell(command, &report)
        report.clock = try noteClock(command)
        return .pushed(report)
    }

    /// Counted only as changes: the answer of v0.6.3 has no place for it.
    private func takeWhatOnlyWeTell(_ command: PushCommand, _ report: inout PushReport) throws(StoreError) {
        for key in command.unlinks where try unlink(key) { report.changed += 1 }
        for end in command.invalidations {
            if meta.hasRules, end.validUntil.hasSameBytes(as: LinkKey.openEnd) {
                if try reopen(end.key, at: command.at) { report.changed += 1 }
                continue
            }
            guard try validUntil(end.key) != .some(end.validUntil) else { continue }
            if case .invalidated = try invalidate(end) { report.changed += 1 }
        }
        for alias in command.aliases where try memory(id: alias.entityID) != nil {
            if try add(alias) { report.changed += 1 }
        }
    }

    // MARK: memories

    func takeDeletionOfAbsent(_ id: String, _ report: inout PushReport) throws(StoreError) {
        report.noop += 1
        if let end = try database.archiveEnd(id) {
            guard end.isTold || end.isMerged && meta.hasIntegrityRules else { return }
            // It was restored there before it was deleted, and what was deleted must not be found here.
            try remove(.archive, key: [.text(id)])
            try forgetPast(of: id)
            try record(.purged, id: id)
            report.changed += 1
        }
        try dropClaim(of: id)
        // The memory itself may still be under way to us.
        try bury(id)
    }

    private func takeRestore(_ id: String, _ report: inout PushReport) throws(StoreError) {
        // As old as it was: the other store's row has the time of its restoring, and may have been changed since.
        switch try restore(RestoreCommand(id: id, at: Timestamp.text(nanoseconds: 0))) {
        case .promoted:
            report.restored += 1
            report.changed += 1
        case .notFound: report.noop += 1
        default: report.skipped += 1
        }
    }

    // MARK: the rest

    private func takeLink(_ key: LinkKey, at: String, _ report: inout PushReport) throws(StoreError) {
        var key = key
        key.sourceID = try ownID(of: key.sourceID)
        key.targetID = try ownID(of: key.targetID)
        guard case .linked(let isNew) = try link(LinkCommand(key: key, at: at)) else {
            report.skipped += 1
            return
        }
        report.links += 1
        if isNew { report.changed += 1 }
    }

    /// A row that is known keeps what was decided here: v0.6.3 lets an older copy reopen it.
    private func take(_ pushed: PushedPending, _ report: inout PushReport) throws(StoreError) {
        let request = pushed.request
        let known = try row(
            "SELECT \(PendingRow.columns) FROM pending WHERE id = ?1", [.text(request.pendingID)],
            { statement throws(StoreError) in try PendingRow(statement) })
        var command = ByteWriter(capacity: 512)
        request.write(to: &command)
        var votes = pushed.votes.map { PendingVotes.Vote(agentID: $0.agentID, approvedAt: $0.approvedAt) }
        // Votes that were given here count as much as those given there.
        for vote in known.map({ PendingVotes.decode($0.approvals) }) ?? []
        where !votes.contains(where: { $0.agentID.hasSameBytes(as: vote.agentID) }) {
            votes.append(vote)
        }
        var row = PendingRow(
            number: known?.number ?? Int64(bitPattern: index), id: request.pendingID, action: request.action.kind,
            memoryID: pushed.memoryID, namespace: pushed.namespace, payload: pushed.payload, command: command.bytes,
            requestedBy: request.caller, requestedAt: request.at, status: pushed.status, decidedBy: pushed.decidedBy,
            decidedAt: pushed.decidedAt, approvals: PendingVotes.encode(votes))
        // Another store's copy of a request knows nothing of its terms.
        if meta.hasRules, let known, known.action == row.action, known.payload.hasSameBytes(as: row.payload) {
            row.command = known.command
        }
        report.pendings += 1
        if let known {
            guard known.status == PendingRow.pending, !Value.haveSameBytes(row.values, known.values) else { return }
            try update(.pending, row.values)
        } else {
            try insert(.pending, row.values)
        }
        report.changed += 1
        let kind: ChangeKind = row.status == PendingRow.pending ? .queued : .decided
        try record(kind, id: row.id, other: row.namespace, detail: row.status)
    }

    /// Who decided is the other store's affair; whether it is still open is ours.
    private func takeDecision(_ decision: DecideCommand, _ report: inout PushReport) throws(StoreError) {
        switch try decide(decision, isTold: true) {
        case .decided:
            report.decisions += 1
            report.changed += 1
        case .refused(.notExecuted, _): report.skipped += 1
        default: report.noop += 1
        }
    }

    private func takeStandard(
        _ standard: ImportedStandard, at: String, _ report: inout PushReport
    ) throws(StoreError) {
        var standard = standard
        standard.memoryID = try ownID(of: standard.memoryID)
        guard try memory(id: standard.memoryID) != nil, !standard.parent.hasSameBytes(as: standard.namespace) else {
            report.skipped += 1
            return
        }
        report.standards += 1
        var parent = standard.parent
        if parent == nil { parent = try detectedParent(of: standard.namespace) }
        if let known = try self.standard(of: standard.namespace), known.memoryID.hasSameBytes(as: standard.memoryID),
            known.parent.hasSameBytes(as: parent)
        {
            return
        }
        try bindStandard(standard.namespace, to: standard.memoryID, parent: parent, at: at)
        report.changed += 1
    }
}
