/// Imports a complete export: the rows of `MergeRowsCommand` plus `ExportExtras`. Existing extra rows with the same key
/// stay unchanged, so the same file can be imported twice.
public struct FullImportCommand: CommandDefinition {
    static let number: UInt8 = 64
    static let featureLevel = FeatureLevel.policyEnforcement

    public var merge: MergeRowsCommand
    public var extras: ExportExtras
    public init(_ merge: MergeRowsCommand, extras: ExportExtras) {
        self.merge = merge
        self.extras = extras
    }

    var requiredLevel: UInt16 {
        if extras.requests.contains(where: { $0.options.variant != nil }) { return FeatureLevel.historyFixes }
        if extras.requests.contains(where: { $0.options.titleCondition != nil }) { return FeatureLevel.records }
        return extras.requests.reduce(Self.featureLevel) { max($0, $1.pending.request.requiredLevel) }
    }

    package func write(to writer: inout ByteWriter) {
        merge.write(to: &writer)
        extras.write(to: &writer)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        merge = try MergeRowsCommand(from: &reader)
        extras = try ExportExtras(from: &reader)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.mergeRows(merge, extras: extras) }
}

extension ApplyContext {
    func importExtras(_ extras: ExportExtras, with rows: ImportCommand, _ report: inout ImportReport) throws(StoreError)
    {
        // Import pending actions before standards (the memories that hold namespaces' policies), so that the actions
        // are checked against the policies that existed before the import.
        for request in extras.requests { try importPendingAction(request, &report) }
        var setters: [ExportExtras.Pair] = []
        for pair in extras.policySetters where try standard(of: pair.key) == nil { setters.append(pair) }
        var archivedLinks: [ImportedLink] = []
        for link in extras.archivedLinks where try allows(imported: link.key, into: .archivedLinks, &report) {
            archivedLinks.append(link)
        }
        try importDependentRows(rows, &report)
        for pair in setters where try standard(of: pair.key) != nil {
            try put(.policySetters, [.text(pair.key), .text(pair.value)])
        }
        for expiry in extras.explicitExpiries {
            guard let memory = try visibleMemory(id: report.resolvedID(expiry.key))?.memory else { continue }
            if memory.expiresAt.hasSameBytes(as: expiry.value) { try recordExplicitExpiry(memory) }
        }
        for link in archivedLinks { try importLink(link, into: .archivedLinks, at: rows.at, report) }
        for link in extras.linkHistory { try importLink(link, into: .linkHistory, at: rows.at, report) }
        for subscription in extras.subscriptions { try importSubscription(subscription, &report) }
    }

    private func importLink(
        _ sent: ImportedLink, into table: Table, at: String, _ report: ImportReport
    ) throws(StoreError) {
        var link = sent
        link.key.sourceID = report.resolvedID(link.key.sourceID)
        link.key.targetID = report.resolvedID(link.key.targetID)
        link.createdAt = link.createdAt ?? at
        for id in [link.key.sourceID, link.key.targetID] where try visibleMemory(id: id) == nil {
            guard let archived = try archivedRow(id), try canSee(archived.memory) else { return }
        }
        guard !link.key.sourceID.hasSameBytes(as: link.key.targetID) else { return }
        if try !has(table, key: Array(link.values.prefix(table.keyCount))) { try insert(table, link.values) }
    }

    private func importPendingAction(_ request: ExportExtras.Request, _ report: inout ImportReport) throws(StoreError) {
        let sent = request.pending
        var command = sent.request
        guard try row("SELECT 1 FROM pending WHERE id = ?1", [.text(command.pendingID)], { _ in true }) == nil else {
            return
        }
        // The file is untrusted, so take namespaces and ids from the command that would be executed.
        var namespaces = [sent.namespace]
        var memoryID = String?.none
        var requestOptions = request.options
        switch command.action {
        case .store(let store):
            namespaces = [try storedSpelling(store.namespace)]
            if let id = requestOptions.variant?.correctedID {
                requestOptions.variant = .correction(of: report.resolvedID(id))
                memoryID = report.resolvedID(sent.status == PendingRow.approved ? sent.memoryID ?? id : id)
            }
            if case .version = requestOptions.titleCondition, request.isVersionCurrent == true {
                let holder = try memory(equivalentTo: namespaces[0], store.title)?.memory
                requestOptions.titleCondition = .version(holder?.version ?? 0)
            }
        case .delete(let delete):
            let id = report.resolvedID(delete.id)
            command.action = .delete(DeleteCommand(id: id, expectedVersion: try expectedVersion(of: id, request)))
            memoryID = id
        case .update(var update):
            update.id = report.resolvedID(update.id)
            update.expectedVersion = try expectedVersion(of: update.id, request)
            try update.normalizeNamespaces(in: self)
            command.action = .update(update)
            memoryID = update.id
            if let target = update.namespace { namespaces.append(target) }
        case .promote(var promotion):
            promotion.id = report.resolvedID(promotion.id)
            command.action = .promote(promotion)
            memoryID = promotion.id
            if let target = promotion.toNamespace { namespaces.append(target) }
        }
        if let reason = try evaluate(importingPending: command, about: memoryID, into: namespaces).denialReason {
            return report.errors.add("pending action \(command.pendingID): \(reason)")
        }
        var bytes = ByteWriter(capacity: 512)
        command.write(to: &bytes)
        requestOptions.write(to: &bytes)
        let votes = sent.votes.map { PendingVotes.Vote(agentID: $0.agentID, approvedAt: $0.approvedAt) }
        let row = PendingRow(
            number: try numberBeforeAll(in: .pending), id: command.pendingID, action: command.action.kind,
            memoryID: memoryID, namespace: namespaces[0], payload: sent.payload, command: bytes.bytes,
            requestedBy: command.caller, requestedAt: command.at, status: sent.status, decidedBy: sent.decidedBy,
            decidedAt: sent.decidedAt, approvals: PendingVotes.encode(votes))
        try insert(.pending, row.values)
        try indexTitle(ofRequest: row.number)
        if row.status == PendingRow.pending { try record(.queued, id: row.id, other: row.namespace) }
    }

    /// Translates a request's version condition, which refers to another cluster's log, to this store.
    private func expectedVersion(of id: String, _ request: ExportExtras.Request) throws(StoreError) -> UInt64? {
        let version = try memory(id: id)?.memory.version ?? 0
        return request.isVersionCurrent.map { $0 ? version : 0 }
    }

    /// An imported pending action names its own requester and votes, so importing one needs the same permission as
    /// changing every policy that holds there.
    private func evaluate(
        importingPending command: GovernedCommand, about id: String?, into namespaces: [String]
    ) throws(StoreError) -> PolicyDecision {
        var all = PolicyDecision.allow
        var target = Memory?.none
        if let id { target = try memory(id: id)?.memory }
        if case .store(let store) = command.action, id == nil {
            target = try memory(equivalentTo: store.namespace, store.title)?.memory
        }
        if let target { all = try evaluate(changingPoliciesIn: target, by: callerName) }
        for name in ([target?.namespace].compactMap { $0 } + namespaces).flatMap(policyNames(over:)) {
            all = try all.and(evaluate(changingPolicyOf: name, by: callerName))
        }
        return all
    }

    private func importSubscription(_ command: SubscribeCommand, _ report: inout ImportReport) throws(StoreError) {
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
