/// Imports a complete export: the rows of `MergeRowsCommand` plus `ExportExtras`. Existing extra rows with the same key
/// stay unchanged, so the same file can be imported twice.
public struct MoveInCommand: CommandDefinition {
    static let number: UInt8 = 64
    static let featureLevel = FeatureLevel.rules

    public var merge: MergeRowsCommand
    public var rest: MovedRows
    public init(_ merge: MergeRowsCommand, rest: MovedRows) {
        self.merge = merge
        self.rest = rest
    }

    func write(to writer: inout ByteWriter) {
        merge.write(to: &writer)
        rest.write(to: &writer)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        merge = try MergeRowsCommand(from: &reader)
        rest = try MovedRows(from: &reader)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.mergeRows(merge, rest: rest) }
}

extension ApplyContext {
    func take(_ extras: MovedRows, with rows: ImportCommand, _ report: inout ImportReport) throws(StoreError) {
        // Import pending actions before standards, so that they are checked against the policies that existed before
        // the import.
        for request in extras.requests { try take(request, &report) }
        var setters: [MovedRows.Pair] = []
        for pair in extras.stewards where try standard(of: pair.key) == nil { setters.append(pair) }
        try takeWhatHangsOn(rows, &report)
        for pair in setters where try standard(of: pair.key) != nil {
            try put(.stewards, [.text(pair.key), .text(pair.value)])
        }
        for expiry in extras.setLives {
            guard let memory = try visibleMemory(id: report.surviving(expiry.key))?.memory else { continue }
            if memory.expiresAt.hasSameBytes(as: expiry.value) { try noteLifeSet(memory) }
        }
        for link in extras.archivedLinks { try take(link, into: .archivedLinks, at: rows.at, report) }
        for link in extras.linkHistory { try take(link, into: .linkHistory, at: rows.at, report) }
        for subscription in extras.subscriptions { try take(subscription, &report) }
    }

    private func take(_ sent: ImportedLink, into table: Table, at: String, _ report: ImportReport) throws(StoreError) {
        var link = sent
        link.key.sourceID = report.surviving(link.key.sourceID)
        link.key.targetID = report.surviving(link.key.targetID)
        link.createdAt = link.createdAt ?? at
        for id in [link.key.sourceID, link.key.targetID] where try visibleMemory(id: id) == nil {
            guard let archived = try archivedRow(id), try sees(archived.memory) else { return }
        }
        guard !link.key.sourceID.hasSameBytes(as: link.key.targetID) else { return }
        if try !has(table, key: Array(link.values.prefix(table.keyCount))) { try insert(table, link.values) }
    }

    private func take(_ request: MovedRows.Request, _ report: inout ImportReport) throws(StoreError) {
        let sent = request.pending
        var command = sent.request
        guard try row("SELECT 1 FROM pending WHERE id = ?1", [.text(command.pendingID)], { _ in true }) == nil else {
            return
        }
        // The file is untrusted, so take namespaces and ids from the command that would be executed.
        var namespaces = [sent.namespace]
        var memoryID = String?.none
        switch command.action {
        case .store(let store): namespaces = [try spelled(store.namespace)]
        case .delete(let delete):
            let id = report.surviving(delete.id)
            let version = try memory(id: id)?.memory.version ?? 0
            let expected = request.isVersionCurrent.map { $0 ? version : 0 }
            command.action = .delete(DeleteCommand(id: id, expectedVersion: expected))
            memoryID = id
        case .promote(var promotion):
            promotion.id = report.surviving(promotion.id)
            command.action = .promote(promotion)
            memoryID = promotion.id
            if let target = promotion.toNamespace { namespaces.append(target) }
        }
        if let reason = try verdict(onBringing: command, about: memoryID, into: namespaces).objection {
            return report.errors.add("pending action \(command.pendingID): \(reason)")
        }
        var bytes = ByteWriter(capacity: 512)
        command.write(to: &bytes)
        request.terms.write(to: &bytes)
        let votes = sent.votes.map { PendingVotes.Vote(agentID: $0.agentID, approvedAt: $0.approvedAt) }
        let row = PendingRow(
            number: try numberBeforeAll(in: .pending), id: command.pendingID, action: command.action.kind,
            memoryID: memoryID, namespace: namespaces[0], payload: sent.payload, command: bytes.bytes,
            requestedBy: command.caller, requestedAt: command.at, status: sent.status, decidedBy: sent.decidedBy,
            decidedAt: sent.decidedAt, approvals: PendingVotes.encode(votes))
        try insert(.pending, row.values)
        if row.status == PendingRow.pending { try record(.queued, id: row.id, other: row.namespace) }
    }

    /// An imported pending action names its own requester and votes, so importing one needs the same permission as
    /// changing the policy.
    private func verdict(
        onBringing command: GovernedCommand, about id: String?, into namespaces: [String]
    ) throws(StoreError) -> Verdict {
        var all = Verdict.allow
        var target = Memory?.none
        if let id { target = try memory(id: id)?.memory }
        if case .store(let store) = command.action { target = try memory(alike: store.namespace, store.title)?.memory }
        if let target {
            all = try verdict(onPoliciesIn: target, by: asker).and(verdict(onPolicyOf: target.namespace, by: asker))
        }
        for namespace in namespaces { all = try all.and(verdict(onPolicyOf: namespace, by: asker)) }
        return all
    }

    private func take(_ command: SubscribeCommand, _ report: inout ImportReport) throws(StoreError) {
        guard try subscription(id: command.id) == nil else { return }
        guard subscriptionsCount < subscriptionsMax else {
            return report.errors.add("subscription \(command.id): there are \(subscriptionsMax) already")
        }
        try insert(.subscriptions, Subscription(command, number: numberBeforeAll(in: .subscriptions)).values)
        subscriptionsCount += 1
        try insert(.cursors, [.text(command.id), .integer(Change.number(index: index + 1) - 1)])
    }

    /// Returns a row number that is negative and below all existing ones. Local rows are numbered by log index, but
    /// imported rows are older and many share one entry.
    private func numberBeforeAll(in table: Table) throws(StoreError) -> Int64 {
        min(0, try database.integer("SELECT coalesce(min(number), 0) FROM \(table.name)")) - 1
    }
}
