/// Operations that remove or restore memories: forget, consolidate, expiry collection and the archive.
extension MemoryOperations {
    /// The maximum number of memories removed by one collection command, so that other writes can run in between.
    private static let collectBatch = 500
    private static let patternBytesMax = 65_536
    private static let archiveIDsMax = 1_000
    public static let archivePageDefault = 50
    private static let nanosecondsPerDay: Int64 = 86_400_000_000_000

    /// Whether expired and forgotten memories are archived instead of deleted.
    public var archivesOnCollect: Bool { options.archivesOnCollect }

    /// Removes the memories that match all given conditions, and returns how many were removed.
    public func forget(
        namespace: String?, tier: Tier?, pattern: String?, tags: [String] = [], isDryRun: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<RemovalReport> {
        if namespace == nil, tier == nil, pattern == nil, tags.isEmpty {
            throw .invalid("at least one of namespace, pattern, or tier is required")
        }
        try check(namespace.flatMap(Validation.namespace) ?? Validation.tags(tags))
        // The namespace `team/**` holds the standard of that subtree, which would be forgotten in its place.
        if namespace?.split(separator: "/").last == "**" { try refusePattern(namespace) }
        if let pattern, pattern.utf8.count > Self.patternBytesMax {
            throw .invalid("pattern exceeds max size of \(Self.patternBytesMax) bytes")
        }
        // A pattern without words becomes `FullTextQuery.fallback`, which would match, and therefore delete, the rows
        // that contain the word "empty".
        if let pattern, !SearchText.hasWords(pattern) { throw .invalid("pattern must contain at least one word") }
        try fleetView.requireOwner(ofOptional: namespace, toWrite: true, caller)
        let now = now()
        let command = ForgetCommand(
            namespace: namespace, tier: tier, pattern: pattern, archives: options.archivesOnCollect, at: now.text)
        var commandOptions = CommandOptions()
        commandOptions.tags = tags
        commandOptions.isDryRun = isDryRun
        let removed = try await remove(.forget(command), caller, at: now, commandOptions: commandOptions)
        if namespace == nil, !isDryRun { try requireStillOnlyShard(caller) }
        try refusePattern(namespace, found: removed.value.count)
        return removed
    }

    /// Replaces several memories with one summary, and returns the id of the summary.
    public func consolidate(
        ids: [String], title: String, summary: String, namespace: String?, tier: Tier?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<String> {
        let given = namespace
        var namespace = given ?? CreateInput().namespace
        try check(Validation.consolidation(ids, title: title, summary: summary, namespace: namespace))
        if given == nil, caller.followsV2 {
            try await requireHolder(of: IDSearch(.live, ids), caller)
            let found = try await query("namespaces", caller, needs: .write) { (reader, _) throws(StoreError) in
                try reader.lastNamespaces(of: ids)
            }.value
            guard found.count <= 1 else {
                throw .invalid("the memories are in \(found.joined(separator: ", ")); name the summary's namespace")
            }
            namespace = found.first ?? namespace
        }
        try await requireHolder(of: IDSearch(.live, ids), writing: namespace, caller)
        let agentID = try agentID(of: caller)
        let now = now()
        let command = ConsolidateCommand(
            ids: ids, id: freshID(), title: title, summary: summary, namespace: namespace, tier: tier ?? .long,
            source: "consolidation", agentID: agentID, at: now.text)
        let committed = try await submit(.consolidate(command), caller, at: now)
        guard case .stored(let id, _, _) = committed.outcome else { throw refusal(committed) }
        return committed.with(id)
    }

    /// Removes all expired memories, in as many commands as needed, and returns how many were removed.
    public func collectExpired(
        isDryRun: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<RemovalReport> {
        var total = try await collectOwnExpired(isDryRun: isDryRun, caller)
        let others = (fleetView.owners(within: .subtree(nil), caller) ?? []).filter { $0 != fleetView.shardName }
        let calls = Dictionary(uniqueKeysWithValues: others.map { ($0, CollectCall(isDryRun: isDryRun)) })
        var unfinished: [String] = []
        for part in await askEach(calls, as: { _ in caller }) {
            switch part.reply {
            case .success(let count): total.value.count += count
            case .failure(let error):
                unfinished.append("shard \(part.shard) is not counted: \(error.unavailability ?? "it refused")")
            }
        }
        total.value.deferred = unfinished.joined(separator: "; ").nonEmpty
        return total
    }

    fileprivate func collectOwnExpired(
        isDryRun: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<RemovalReport> {
        try caller.authorize(isDryRun ? .read : .write, in: Grant.everywhere)
        if isDryRun {
            return try await query("expired", caller) { (reader, now) throws(StoreError) in
                RemovalReport(count: try reader.expiredCount(at: now.text))
            }
        }
        let now = try await collectionTime()
        let command = CollectCommand(at: now.text, archives: options.archivesOnCollect, countMax: Self.collectBatch)
        var total = 0
        while true {
            let step = try await remove(.collect(command), caller.withoutIdempotency, at: now)
            total += step.value.count
            if step.value.count < Self.collectBatch { return step.with(RemovalReport(count: total)) }
        }
    }

    // MARK: The archive

    private static let archiveWordsMax = 16
    private static let archiveSearchBytesMax = 512

    /// Returns one page of the archive, most recently archived first.
    /// - Parameter text: words that a memory must all contain, separated by white space.
    public func archived(
        _ requested: ArchiveQuery, containing text: String = "", _ caller: Caller
    ) async throws(OperationError) -> Stamped<Page<ArchivedMemory>> {
        try check(requested.namespace.flatMap(Validation.namespace))
        if requested.reachesSubtree, requested.namespace == nil { throw .invalid(Self.subtreeWithoutNamespace) }
        if requested.limit < 1 { throw .invalid("limit must be >= 1") }
        var query = requested
        query.limit = min(query.limit, PageLimits.rowsMax)
        query.words = text.split { $0.isWhitespace || $0 == "\0" }.map(String.init)
        if query.words.count > Self.archiveWordsMax || text.utf8.count > Self.archiveSearchBytesMax {
            throw .invalid(
                "q is limited to \(Self.archiveWordsMax) words and \(Self.archiveSearchBytesMax) bytes: shorten it")
        }
        if let namespace = query.namespace, !query.reachesSubtree { try fleetView.requireOwner(of: namespace, caller) }
        return try await read(within: ShardReach(query.namespace, orBelow: query.reachesSubtree), caller) {
            (caller) throws(OperationError) in
            try await pagedQuery("archive", caller, limit: query.limit) { [query] (reader, _) throws(StoreError) in
                try reader.page(reader.select(query), limit: query.limit)
            }
        } acrossShards: { () throws(OperationError) in
            try await gatherArchive(query, caller)
        }
    }

    /// Returns the number of archived memories in each namespace.
    public func archiveCounts(_ caller: Caller) async throws(OperationError) -> Stamped<[StoreStats.NamespaceCount]> {
        try await read(within: .subtree(nil), caller) { (caller) throws(OperationError) in
            try await query("archive stats", caller) { (reader, _) throws(StoreError) in try reader.archiveCounts() }
        } acrossShards: { () throws(OperationError) in
            try await merge(gather(ArchiveCountsCall(), within: .subtree(nil), caller)) {
                Array($0.joined()).largestFirst
            }
        }
    }

    /// Moves memories to the archive. If any id is malformed, nothing is moved.
    public func archive(
        ids: [String], reason: String, isDryRun: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(archived: [String], missing: [String])> {
        if ids.count > Self.archiveIDsMax { throw .invalid("archive limited to \(Self.archiveIDsMax) ids per request") }
        for id in ids { try check(Validation.id(id), of: "id \(Validation.shortened(id))") }
        try check(Validation.archiveReason(reason))
        try await requireHolder(of: IDSearch(.live, ids), taking: FleetView.manyStepsSeconds, caller)
        let now = now()
        var commandOptions = CommandOptions()
        commandOptions.isDryRun = isDryRun
        let command = ArchiveCommand(ids: ids, reason: reason, at: now.text)
        return try await archiveInSteps(command, caller, at: now, commandOptions: commandOptions)
    }

    /// Permanently deletes archived memories, and returns how many were deleted.
    /// - Parameter days: The minimum time since archiving. Nil purges regardless of age.
    public func purgeArchive(
        olderThanDays days: Int?, namespace: String? = nil, isDryRun: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<RemovalReport> {
        try check(namespace.flatMap(Validation.namespace))
        var commandOptions = CommandOptions()
        commandOptions.namespace = namespace
        commandOptions.isDryRun = isDryRun
        if let days, days < 0 { throw .invalid("older_than_days must be >= 0 (got \(days))") }
        try fleetView.requireOwner(ofOptional: namespace, toWrite: true, caller)
        let now = days == nil ? now() : try await collectionTime()
        let before = days.map { days in
            let (age, overflow) = Int64(days).multipliedReportingOverflow(by: Self.nanosecondsPerDay)
            return Timestamp.text(nanoseconds: overflow ? .min : Timestamp.difference(now.nanoseconds, age))
        }
        let removed = try await remove(
            .purge(PurgeCommand(archivedBefore: before)), caller, at: now, commandOptions: commandOptions)
        if namespace == nil, !isDryRun { try requireStillOnlyShard(caller) }
        try refusePattern(namespace, found: removed.value.count)
        return removed
    }

    /// Moves a memory out of the archive, or throws if it is not archived.
    public func restore(id: String, _ caller: Caller) async throws(OperationError) -> Stamped<String> {
        try check(Validation.id(id))
        try await requireHolder(of: IDSearch(.archived, [id]), caller)
        let now = now()
        let committed = try await submit(.restore(RestoreCommand(id: id, at: now.text)), caller, at: now)
        if committed.outcome == .notFound {
            throw OperationError(.notFound("not found in archive"), at: committed.stamp)
        }
        guard case .promoted(let id) = committed.outcome else { throw refusal(committed) }
        return committed.with(id)
    }
}

/// Removes the expired memories of another shard.
struct CollectCall: ShardCall {
    static let name = "collect"
    var isDryRun: Bool

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Int {
        try await operations.collectOwnExpired(isDryRun: isDryRun, caller).value.count
    }
}

extension StoreReader {
    /// Returns where memories are or last were, in order. A retry finds its sources in the archive.
    fileprivate func lastNamespaces(of ids: [String]) throws(StoreError) -> [String] {
        var namespaces = Set<String>()
        for id in ids { if let namespace = try lastNamespace(of: id) { namespaces.insert(namespace) } }
        return namespaces.sorted()
    }
}
