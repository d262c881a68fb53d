// Export of the whole store, and import of rows with their original ids and timestamps.

/// The exported contents of the store, from one snapshot.
public struct Export: Sendable {
    /// The newest export format. Version 1 is that of v0.6.3, which has only memories and links, 3 adds records,
    /// 4 their vectors, 5 corrections and archivings that wait for approval, and 6 subtree rules.
    public static let formatVersionMax = 6

    /// The lowest version that has this content. Earlier releases thus import what they can, and refuse the rest.
    public var formatVersion: Int {
        if !rules.isEmpty { return 6 }
        if hasWaitingVariants { return 5 }
        return records == nil ? 2 : hasVectors ? 4 : 3
    }
    public var at: String
    public var count: Int
    public var memories: Rows<Memory>
    /// Links and all other exported rows, keyed by list name.
    public var lists: [String: Rows<ExportedRow>] = [:]
    /// Nil if there are none.
    public var records: Rows<StoredRecord>?
    /// The rules of the subtrees whose roots are exported.
    public var rules: [SubtreeRule] = []
    var hasVectors = false
    var hasWaitingVariants = false
}

/// The rows of one import request. Each row is validated when added. An invalid row is reported in `errors` and does
/// not affect the others.
public struct ImportBatch: Sendable {
    public static let memoriesMax = 1_000
    public static let linksMax = 10_000

    /// One message per rejected row. Interfaces append their own decoding errors.
    public var errors: [String] = []
    /// One message for each place where the batch may bring back erased data, which has no id to compare.
    public var warnings: [String] = []
    /// The ids that the client made up for rows without one.
    public var generatedIDs = Set<String>()
    /// The rows that had no date, and which the client has given the present time.
    public var undatedIDs = Set<String>()
    /// Whether a row that wins sets priority and confidence. Otherwise the higher values stay, as in v0.6.3.
    public var replacesRank = false
    public var idsWithoutPriority = Set<String>()
    public var idsWithoutConfidence = Set<String>()
    /// The archived rows of which the file has no live one.
    public var forgottenIDs = Set<String>()
    public var rules: [ImportedRule] = []
    /// The memories that were left out because another shard has them, and the notes on rows of a fleet.
    var skipped = 0
    var notes: [String] = []
    /// The ids that any shard of a fleet has erased. An erasure moves only with its memory's last namespace.
    var erasedOnShards = Set<String>()
    /// The memories that the batch brings back, unless the conflict rule or a policy refuses them.
    var removed: [RemovedMemory] = []
    var rows = ImportCommand(at: "")
    var rest = ExportExtras()
    fileprivate var signers: [SignerCommand] = []
    var signedLinks: [SignedLinkCommand] = []
    private let allowsAnySource: Bool

    /// - Parameter allowsAnySource: Accept any `source` value. A v0.6.3 database contains sources that its own API
    ///   rejects.
    public init(allowsAnySource: Bool) { self.allowsAnySource = allowsAnySource }

    /// Adds a memory to the import if it passes validation.
    public mutating func add(_ memory: Memory) {
        if passes(memory.id, Validation.importedMemory(memory, allowsAnySource: allowsAnySource)) {
            rows.memories.append(ImportedMemory(memory))
        }
    }

    /// Adds an archived memory to the import if it passes validation.
    public mutating func add(_ memory: Memory, archivedAt: String, reason: String) {
        guard
            passes(
                memory.id, Validation.importedMemory(memory, allowsAnySource: allowsAnySource),
                Validation.timestamp(archivedAt, "archived_at"), Validation.archiveReason(reason))
        else { return }
        rows.archived.append(ImportedArchive(memory: memory, archivedAt: archivedAt, reason: reason))
    }

    /// The list of an export that a link belongs to.
    public enum LinkList: Sendable { case live, archived, history }

    /// Adds a link. Invalid timestamps and an overlong observer id are dropped, so that the link itself is still
    /// imported.
    public mutating func add(_ link: ImportedLink, to list: LinkList = .live) {
        guard passes("link \(link.key.sourceID) -> \(link.key.targetID)", Validation.link(link.key)) else { return }
        func time(_ text: String?) -> String? { text.flatMap { Validation.timestamp($0, "") == nil ? $0 : nil } }
        let sanitized = ImportedLink(
            key: link.key, createdAt: time(link.createdAt), validFrom: time(link.validFrom),
            validUntil: time(link.validUntil),
            observedBy: link.observedBy.flatMap { $0.utf8.count <= Validation.agentIDBytesMax ? $0 : nil })
        switch list {
        case .live: rows.links.append(sanitized)
        case .archived: rest.archivedLinks.append(sanitized)
        case .history: rest.linkHistory.append(sanitized)
        }
    }

    /// Adds an entity alias to the import if it passes validation.
    public mutating func add(_ alias: ImportedAlias) {
        if passes("alias of \(alias.entityID)", Validation.alias(alias)) { rows.aliases.append(alias) }
    }

    /// Adds a namespace standard, which names the memory that holds the namespace's rules and policy.
    /// - Parameter steward: The agent that set the standard's policy.
    public mutating func add(_ standard: ImportedStandard, steward: String? = nil) {
        let problem = Validation.timestamp(standard.updatedAt, "updated_at") ?? steward.flatMap(Validation.agentID)
        guard passes("standard of \(standard.namespace)", Validation.standard(standard), problem) else { return }
        rows.standards.append(standard)
        if let steward { rest.policySetters.append(ExportExtras.Pair(standard.namespace, steward)) }
    }

    /// Adds a memory's explicit expiry to the import if the ID and the time are valid.
    public mutating func addExplicitExpiry(of id: String, expiry: String) {
        if passes("expiry of \(id)", Validation.id(id), Validation.timestamp(expiry, "expires_at")) {
            rest.explicitExpiries.append(ExportExtras.Pair(id, expiry))
        }
    }

    /// Adds an exported pending action (a write that awaits approval) to the import without validating it.
    public mutating func add(_ request: ExportExtras.Request) { rest.requests.append(request) }

    /// Adds a subscription. Its URL is validated like a new one. Its event names are not, because older builds accepted
    /// any name.
    public mutating func add(_ subscription: SubscribeCommand) {
        let isAddressed = !subscription.url.hasPrefix(Subscription.placeholderURLPrefix)
        guard
            passes(
                "subscription \(subscription.id)", Validation.id(subscription.id),
                isAddressed ? WebhookURL.problem(subscription.url) : Validation.content(subscription.url),
                subscription.events.utf8.count > Validation.eventsBytesMax
                    ? "events exceeds max size of \(Validation.eventsBytesMax) bytes" : nil,
                subscription.namespaceFilter.flatMap(Validation.namespace),
                subscription.agentFilter.flatMap(Validation.agentID), Validation.agentID(subscription.caller),
                Validation.timestamp(subscription.at, "created_at"))
        else { return }
        rest.subscriptions.append(subscription)
    }

    /// Adds a signer's public key to the import if it passes validation.
    public mutating func addSigner(_ name: String, publicKey: [UInt8], isRevoked: Bool) {
        let parts: [Substring] = name.split(separator: "~", maxSplits: 1, omittingEmptySubsequences: false)
        let problems: [String] = parts.compactMap { Validation.agentID(String($0)) }
        guard passes("signer \(Validation.shortened(name))", problems.first) else { return }
        signers.append(SignerCommand(name: name, publicKey: publicKey))
        if isRevoked { signers.append(SignerCommand(name: name, publicKey: nil)) }
    }

    /// Adds a link's signature to the import if the link is valid.
    public mutating func add(_ signature: MemorySignature, of key: LinkKey) {
        guard passes("signature of link \(key.sourceID) -> \(key.targetID)", Validation.link(key)) else { return }
        signedLinks.append(SignedLinkCommand(LinkCommand(key: key, at: ""), signature: signature))
    }

    fileprivate func markingMissingRank(_ row: ImportedMemory) -> ImportedMemory {
        var memory = row.memory
        if idsWithoutPriority.contains(memory.id) { memory.priority = Memory.missingRank }
        if idsWithoutConfidence.contains(memory.id) { memory.confidence = Double(Memory.missingRank) }
        return ImportedMemory(memory)
    }

    mutating func passes(_ name: String, _ problems: String?...) -> Bool {
        guard let problem = problems.compactMap({ $0 }).first else { return true }
        errors.append("\(name): \(problem)")
        return false
    }
}

/// The counts and errors of one import request.
public struct ImportResult: Sendable {
    /// The number of memories that now match the import, whether created, replaced or unchanged. v0.6.3 counts the same
    /// way.
    public var imported: Int
    public var links: Int
    public var errors: [String]
    /// The memories that were merged into existing ones. Later batches must refer to the surviving ids.
    public var merged: [MergedID]
    /// The detailed counts. Nil while a member runs a build that does not report them.
    public var details: MergeReport?
    public var broughtBack: [RemovedMemory] = []
}

extension MemoryOperations {
    /// Exports one snapshot of the store, of any size. Subscriptions contain signing keys, so they are exported only to
    /// administrators.
    /// - Parameter namespace: If given, only this namespace and those below it.
    public func export(
        _ caller: Caller, withRecords: Bool = true, within namespace: String? = nil
    ) async throws(OperationError) -> Stamped<Export> {
        try check(namespace.flatMap(Validation.namespace))
        try fleetView.requireOnlyShard(within: .subtree(pattern: namespace), caller)
        return try await pagedQuery("export", caller) { (whole, now) throws(StoreError) in
            let reader = whole.narrowed(toSubtree: namespace)
            let selection = try reader.selectLive(now: now.text)
            let cursors = try reader.exportLists(
                now: now.text,
                withSubscriptions: caller.permissions.contains(.admin) && self.authenticator.isTrusted(caller),
                agent: caller.effectiveAgentID ?? "")
            let memories = try selection.cursor.next(reader, PageLimits.loadedBytesMax)
            var export = Export(at: now.text, count: selection.count, memories: .loaded(memories.rows))
            let records = withRecords ? try reader.exportedRecords(at: now.nanoseconds) : nil
            if records != nil { export.hasVectors = try reader.hasOwnVectors() }
            export.hasWaitingVariants = try reader.hasWaitingVariants()
            // Every shard has all rules, and exports those whose roots it owns.
            export.rules = try reader.subtreeRules().all.filter { rule in
                reader.canRead(rule.prefix)
                    && reader.fleet.map { $0.map.owner(of: rule.prefix) == $0.shardName } != false
            }
            var isLoaded = memories.rest == nil && records == nil
            var bytesLeft = PageLimits.loadedBytesMax
            for (name, cursor) in cursors where isLoaded {
                let (rows, rest) = try cursor.next(reader, bytesLeft)
                export.lists[name] = .loaded(rows)
                isLoaded = rest == nil
                bytesLeft = bytesLeft - rows.estimatedBytes
            }
            if isLoaded { return export }
            guard let state = try reader.pin() else { return nil }
            export.memories = .pinned(PinnedRows(cursor: selection.cursor, state: state))
            export.records = records.map { .pinned(PinnedRows(cursor: $0, state: state)) }
            export.lists = cursors.mapValues { .pinned(PinnedRows(cursor: $0, state: state)) }
            return export
        }
    }

    /// Throws unless this shard takes the batch and the records. It must precede their import, which has two commands.
    public func requireOwner(
        of batch: ImportBatch, and records: [StoredRecord], _ caller: Caller
    ) async throws(OperationError) {
        guard fleetView.isInFleet else { return }
        let rows = batch.rows
        let rest = batch.rest
        var namespaces = rows.memories.map(\.memory.namespace) + rows.archived.map(\.memory.namespace)
        namespaces += rows.standards.map(\.namespace) + rest.requests.map(\.pending.namespace)
        namespaces += rest.subscriptions.compactMap(\.namespaceFilter) + records.map(\.space.namespace)
        try fleetView.requireWriter(of: namespaces, taking: FleetView.manyStepsSeconds, caller)
        guard namespaces.isEmpty else { return }
        if !batch.signers.isEmpty || !batch.rules.isEmpty { return try fleetView.requireRoot(caller) }
        // Rows without a namespace belong to memories that an earlier request imported.
        var ids = (rows.links + rest.archivedLinks + rest.linkHistory).map(\.key.sourceID)
        ids += rows.aliases.map(\.entityID) + batch.signedLinks.map(\.link.key.sourceID)
        try await requireHolder(of: IDSearch(.known, Set(ids).sorted()), taking: FleetView.manyStepsSeconds, caller)
    }

    /// Imports the batch in a single command.
    public func importRows(
        _ batch: ImportBatch, rule: ConflictRule, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ImportResult> {
        let now = now()
        var batch = batch
        if let permit = caller.permit { batch.replaceGeneratedNames(for: permit) }
        var rows = batch.rows
        rows.at = now.text
        if !batch.rest.requests.isEmpty { try caller.authorize(.approve) }
        var commandOptions = CommandOptions()
        if batch.replacesRank {
            commandOptions.replacesRank = true
            rows.memories = rows.memories.map(batch.markingMissingRank)
        }
        let merge = MergeRowsCommand(rows: rows, rule: rule)
        let move = FullImportCommand(merge, extras: batch.rest)
        var command = Command.fullImport(move)
        if !batch.signers.isEmpty || !batch.signedLinks.isEmpty {
            command = .signedImport(SignedImportCommand(signers: batch.signers, rows: move, links: batch.signedLinks))
        } else if batch.rest == ExportExtras() {
            command = .mergeRows(merge)
        }
        let committed = try await submit(command, caller, at: now, commandOptions: commandOptions)
        switch committed.outcome {
        case .merged(var report):
            report.skipped += batch.skipped
            report.notes = batch.notes + report.notes.map(OutcomeText.shownNote)
            report.errors = report.errors.map(OutcomeText.shown)
            return committed.with(
                ImportResult(
                    imported: report.created + report.replaced + report.unchanged, links: report.links,
                    errors: batch.errors + report.errors, merged: report.merged, details: report,
                    broughtBack: await broughtBack(batch.removed)))
        case .imported(let count, let links, let failed, let merged):
            return committed.with(
                ImportResult(
                    imported: count, links: links, errors: batch.errors + failed.map(OutcomeText.shown), merged: merged)
            )
        default: throw refusal(committed)
        }
    }
}
