// Taking all memories out, and taking rows in with their own ids and times.

public struct Export: Sendable {
    /// The form of v0.6.3, with memories and links alone, counts as 1.
    public static let formatVersion = 2

    public var at: String
    public var count: Int
    public var memories: Rows<Memory>
    /// Links and everything else, by the name of their list.
    public var lists: [String: Rows<ExportedRow>] = [:]
}

/// The rows of one import. Each is checked as it is added: one that does not pass is named, and holds up no other.
public struct ImportBatch: Sendable {
    public static let memoriesMax = 1_000
    public static let linksMax = 10_000

    /// A surface adds here what it could not even decode.
    public var errors: [String] = []
    fileprivate var rows = ImportCommand(at: "")
    fileprivate var rest = MovedRows()
    fileprivate var signers: [SignerCommand] = []
    fileprivate var signedLinks: [SignedLinkCommand] = []
    private let allowsAnySource: Bool

    /// - Parameter allowsAnySource: a database of v0.6.3 has sources that its own API refuses.
    public init(allowsAnySource: Bool) { self.allowsAnySource = allowsAnySource }

    public mutating func add(_ memory: Memory) {
        if passes(memory.id, Validation.whole(memory, allowsAnySource: allowsAnySource)) {
            rows.memories.append(ImportedMemory(memory))
        }
    }

    public mutating func add(_ memory: Memory, archivedAt: String, reason: String) {
        guard
            passes(
                memory.id, Validation.whole(memory, allowsAnySource: allowsAnySource),
                Validation.timestamp(archivedAt, "archived_at"), Validation.archiveReason(reason))
        else { return }
        rows.archived.append(ImportedArchive(memory: memory, archivedAt: archivedAt, reason: reason))
    }

    public enum LinkList: Sendable { case live, archived, history }

    /// Times that are no times and names that name nobody are left out, because the link is worth more than they are.
    public mutating func add(_ link: ImportedLink, to list: LinkList = .live) {
        guard passes("link \(link.key.sourceID) -> \(link.key.targetID)", Validation.link(link.key)) else { return }
        func time(_ text: String?) -> String? { text.flatMap { Validation.timestamp($0, "") == nil ? $0 : nil } }
        let kept = ImportedLink(
            key: link.key, createdAt: time(link.createdAt), validFrom: time(link.validFrom),
            validUntil: time(link.validUntil),
            observedBy: link.observedBy.flatMap { $0.utf8.count <= Validation.agentIDBytesMax ? $0 : nil })
        switch list {
        case .live: rows.links.append(kept)
        case .archived: rest.archivedLinks.append(kept)
        case .history: rest.linkHistory.append(kept)
        }
    }

    public mutating func add(_ alias: ImportedAlias) {
        if passes("alias of \(alias.entityID)", Validation.alias(alias)) { rows.aliases.append(alias) }
    }

    /// - Parameter steward: who set its policy.
    public mutating func add(_ standard: ImportedStandard, steward: String? = nil) {
        let problem = Validation.timestamp(standard.updatedAt, "updated_at") ?? steward.flatMap(Validation.agentID)
        guard passes("standard of \(standard.namespace)", Validation.standard(standard), problem) else { return }
        rows.standards.append(standard)
        if let steward { rest.stewards.append(MovedRows.Pair(standard.namespace, steward)) }
    }

    public mutating func addSetLife(of id: String, end: String) {
        if passes("life of \(id)", Validation.id(id), Validation.timestamp(end, "expires_at")) {
            rest.setLives.append(MovedRows.Pair(id, end))
        }
    }

    public mutating func add(_ request: MovedRows.Request) { rest.requests.append(request) }

    /// Its address is checked like that of a new one. Its events are not, because earlier builds took any name.
    public mutating func add(_ subscription: SubscribeCommand) {
        let isAddressed = !subscription.url.hasPrefix(Subscription.unaddressed)
        guard
            passes(
                "subscription \(subscription.id)", Validation.id(subscription.id),
                isAddressed ? WebhookURL.problem(subscription.url) : Validation.content(subscription.url),
                subscription.events.utf8.count > Validation.eventsBytesMax ? "events are too long" : nil,
                subscription.namespaceFilter.flatMap(Validation.namespace),
                subscription.agentFilter.flatMap(Validation.agentID), Validation.agentID(subscription.caller),
                Validation.timestamp(subscription.at, "created_at"))
        else { return }
        rest.subscriptions.append(subscription)
    }

    public mutating func addSigner(_ name: String, publicKey: [UInt8], isRevoked: Bool) {
        let parts: [Substring] = name.split(separator: "~", maxSplits: 1, omittingEmptySubsequences: false)
        let problems: [String] = parts.compactMap { Validation.agentID(String($0)) }
        guard passes("signer \(Validation.shortened(name))", problems.first) else { return }
        signers.append(SignerCommand(name: name, publicKey: publicKey))
        if isRevoked { signers.append(SignerCommand(name: name, publicKey: nil)) }
    }

    public mutating func add(_ signature: MemorySignature, of key: LinkKey) {
        guard passes("signature of link \(key.sourceID) -> \(key.targetID)", Validation.link(key)) else { return }
        signedLinks.append(SignedLinkCommand(LinkCommand(key: key, at: ""), signature: signature))
    }

    private mutating func passes(_ name: String, _ problems: String?...) -> Bool {
        guard let problem = problems.compactMap({ $0 }).first else { return true }
        errors.append("\(name): \(problem)")
        return false
    }
}

public struct ImportResult: Sendable {
    /// As v0.6.3 counts: the memories that are here now as the import has them.
    public var imported: Int
    public var links: Int
    public var errors: [String]
    /// Rows of later batches have to name the memory that is left.
    public var merged: [MergedID]
    /// nil while a member runs a build that does not tell these apart.
    public var details: MergeReport?
}

extension MemoryOperations {
    /// One state of the store, of any size. Subscriptions hold signing keys, so only an administrator gets them.
    public func export(_ caller: Caller) async throws(OperationError) -> Stamped<Export> {
        try await pagedQuery("export", caller) { (reader, now) throws(StoreError) in
            let selection = try reader.selectLive(now: now.text)
            let cursors = reader.exportLists(
                now: now.text, withSubscriptions: caller.rights.contains(.admin) && self.isTrusted(caller),
                agent: caller.saidName ?? "")
            let memories = try selection.cursor.next(reader, PageLimits.loadedBytesMax)
            var export = Export(at: now.text, count: selection.count, memories: .loaded(memories.rows))
            var isLoaded = memories.rest == nil
            var bytesLeft = PageLimits.loadedBytesMax
            for (name, cursor) in cursors where isLoaded {
                let (rows, rest) = try cursor.next(reader, bytesLeft)
                export.lists[name] = .loaded(rows)
                (isLoaded, bytesLeft) = (rest == nil, bytesLeft - rows.weightBytes)
            }
            if isLoaded { return export }
            guard let state = try reader.pin() else { return nil }
            export.memories = .pinned(PinnedRows(cursor: selection.cursor, state: state))
            export.lists = cursors.mapValues { .pinned(PinnedRows(cursor: $0, state: state)) }
            return export
        }
    }

    /// Takes the batch in with one command.
    public func importRows(
        _ batch: ImportBatch, rule: ConflictRule, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ImportResult> {
        let now = now()
        var rows = batch.rows
        rows.at = now.text
        if !batch.rest.requests.isEmpty { try caller.require(.approve) }
        let merge = MergeRowsCommand(rows: rows, rule: rule)
        let move = MoveInCommand(merge, rest: batch.rest)
        var command = Command.moveIn(move)
        if !batch.signers.isEmpty || !batch.signedLinks.isEmpty {
            try await requireSignatures(caller)
            command = .moveSigned(MoveSignedCommand(signers: batch.signers, rows: move, links: batch.signedLinks))
        } else if batch.rest == MovedRows() {
            let keepsAll = try await hasLevel(FeatureLevel.changes, caller)
            command = keepsAll || caller.asAgent != nil ? .mergeRows(merge) : .importRows(rows)
        }
        let committed = try await submit(command, caller, at: now)
        switch committed.outcome {
        case .merged(let report):
            return committed.with(
                ImportResult(
                    imported: report.created + report.replaced + report.unchanged, links: report.links,
                    errors: batch.errors + report.errors, merged: report.merged, details: report))
        case .imported(let count, let links, let failed, let merged):
            return committed.with(
                ImportResult(imported: count, links: links, errors: batch.errors + failed, merged: merged))
        default: throw refusal(committed)
        }
    }
}
