/// How memories leave: forgotten, merged into one, expired, archived and brought back.
extension MemoryOperations {
    /// One command of a collection removes so many memories, so that other writes get their turn.
    private static let collectBatch = 500
    private static let patternBytesMax = 65_536
    private static let archiveIDsMax = 1_000
    private static let archivePageDefault = 50
    private static let nanosecondsPerDay: Int64 = 86_400_000_000_000

    /// Whether what expires or is forgotten goes to the archive.
    public var archivesOnCollect: Bool { options.archivesOnCollect }

    /// Removes the memories that meet all given conditions, and returns their number.
    public func forget(
        namespace: String?, tier: Tier?, pattern: String?, tags: [String] = [], isDryRun: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Int> {
        if namespace == nil, tier == nil, pattern == nil, tags.isEmpty {
            throw .invalid("at least one of namespace, pattern, or tier is required")
        }
        try check(namespace.flatMap(Validation.namespace) ?? Validation.tags(tags))
        if let pattern, pattern.utf8.count > Self.patternBytesMax {
            throw .invalid("pattern exceeds max size of \(Self.patternBytesMax) bytes")
        }
        // A pattern without a word would match the rows that hold the word "empty", and they would be gone.
        if let pattern, !SearchText.hasWords(pattern) { throw .invalid("pattern has no word to search for") }
        let now = now()
        let command = ForgetCommand(
            namespace: namespace, tier: tier, pattern: pattern, archives: options.archivesOnCollect, at: now.text)
        var terms = CommandTerms()
        (terms.tags, terms.isDryRun) = (tags, isDryRun)
        return try await remove(.forget(command), caller, at: now, terms: terms)
    }

    /// Replaces memories by their summary, and returns its id.
    public func consolidate(
        ids: [String], title: String, summary: String, namespace: String?, tier: Tier?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<String> {
        let namespace = namespace ?? CreateInput().namespace
        try check(Validation.consolidation(ids, title: title, summary: summary, namespace: namespace))
        let (agentID, now) = (try agentID(of: caller), now())
        let command = ConsolidateCommand(
            ids: ids, id: freshID(), title: title, summary: summary, namespace: namespace, tier: tier ?? .long,
            source: "consolidation", agentID: agentID, at: now.text)
        let committed = try await submit(.consolidate(command), caller, at: now)
        guard case .stored(let id, _, _) = committed.outcome else { throw refusal(committed) }
        return committed.with(id)
    }

    /// Removes what has expired, with as many commands as it takes, and returns the number.
    public func collectExpired(isDryRun: Bool = false, _ caller: Caller) async throws(OperationError) -> Stamped<Int> {
        try caller.require(isDryRun ? .read : .write, in: Grant.everywhere)
        if isDryRun {
            return try await query("expired", caller) { (reader, now) throws(StoreError) in
                try reader.expiredCount(at: now.text)
            }
        }
        let now = try await collectionTime()
        let command = CollectCommand(at: now.text, archives: options.archivesOnCollect, countMax: Self.collectBatch)
        var total = 0
        while true {
            let step = try await remove(.collect(command), caller.withoutIdempotency, at: now)
            total += step.value
            if step.value < Self.collectBatch { return step.with(total) }
        }
    }

    // MARK: The archive

    /// What was archived last comes first.
    public func archived(
        namespace: String?, limit: Int?, offset: Int, after: (archivedAt: String, id: String)?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Page<ArchivedMemory>> {
        try check(namespace.flatMap(Validation.namespace))
        let limit = min(limit ?? Self.archivePageDefault, PageLimits.rowsMax)
        if limit < 1 { throw .invalid("limit must be >= 1") }
        return try await pagedQuery("archive", caller) { (reader, _) throws(StoreError) in
            try reader.page(
                reader.selectArchived(namespace: namespace, limit: limit, offset: offset, after: after), limit: limit)
        }
    }

    public func archiveCounts(_ caller: Caller) async throws(OperationError) -> Stamped<[StoreStats.NamespaceCount]> {
        try await query("archive stats", caller) { (reader, _) throws(StoreError) in try reader.archiveCounts() }
    }

    /// Nothing is moved when one of the ids is invalid.
    public func archive(
        ids: [String], reason: String, isDryRun: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(archived: [String], missing: [String])> {
        if ids.count > Self.archiveIDsMax { throw .invalid("archive limited to \(Self.archiveIDsMax) ids per request") }
        for id in ids { try check(Validation.id(id), of: "id \(Validation.shortened(id))") }
        try check(Validation.archiveReason(reason))
        let now = now()
        var terms = CommandTerms()
        terms.isDryRun = isDryRun
        let command = ArchiveCommand(ids: ids, reason: reason, at: now.text)
        return try await archiveInSteps(command, caller, at: now, terms: terms)
    }

    /// - Parameter days: nil empties the archive.
    public func purgeArchive(
        olderThanDays days: Int?, namespace: String? = nil, isDryRun: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Int> {
        try check(namespace.flatMap(Validation.namespace))
        var terms = CommandTerms()
        (terms.namespace, terms.isDryRun) = (namespace, isDryRun)
        if let days, days < 0 { throw .invalid("older_than_days must be >= 0 (got \(days))") }
        let now = days == nil ? now() : try await collectionTime()
        let before = days.map { days in
            let (age, overflow) = Int64(days).multipliedReportingOverflow(by: Self.nanosecondsPerDay)
            return Timestamp.text(nanoseconds: overflow ? .min : Timestamp.difference(now.nanoseconds, age))
        }
        return try await remove(.purge(PurgeCommand(archivedBefore: before)), caller, at: now, terms: terms)
    }

    public func restore(id: String, _ caller: Caller) async throws(OperationError) -> Stamped<String> {
        try check(Validation.id(id))
        let now = now()
        let committed = try await submit(.restore(RestoreCommand(id: id, at: now.text)), caller, at: now)
        if committed.outcome == .notFound {
            throw OperationError(.notFound("not found in archive"), at: committed.stamp)
        }
        guard case .promoted(let id) = committed.outcome else { throw refusal(committed) }
        return committed.with(id)
    }
}
