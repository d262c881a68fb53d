// The lists of a fleet. Each shard returns its next rows, and the node that was asked merges them.

/// One shard's share of a page of memories.
struct ListCall: ShardCall {
    struct Part: Codable {
        var memories: SortedPart<Memory>
        var total: Int?
        var hint: String?
    }

    static let name = "list"
    var query: ListQuery
    var counts: Bool

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<Part> {
        try await operations.query("list", caller, isSmall: query.limit <= PageLimits.smallRowsMax) {
            (reader, now) throws(StoreError) in
            let memories = try reader.part(reader.select(query, now: now.text), limit: query.limit)
            let total = counts ? try reader.count(query, now: now.text, limit: PageLimits.totalMax + 1) : nil
            let hint = memories.rows.isEmpty ? try reader.hint(forEmpty: query, now: now.text) : nil
            return Part(memories: memories, total: total, hint: hint)
        }
    }
}

struct PendingCall: ShardCall {
    static let name = "pending"
    var status: String?
    var limit: Int
    var after: TimePosition?

    func run(
        on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> Stamped<SortedPart<PendingAction>> {
        try await operations.query("pending", caller) { (reader, now) throws(StoreError) in
            try reader.part(
                reader.selectPending(status: status, limit: limit, after: after, now: now.text), limit: limit)
        }
    }
}

/// The first memories that an agent sees from a project.
struct ProjectListCall: ShardCall {
    static let name = "project-list"
    var project: String
    var shared: [String]?
    var count: Int
    var filter: ValueFilter?
    var isNewestFirst: Bool?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<[Memory]> {
        try await operations.query("list", caller) { (reader, now) throws(StoreError) in
            try reader.current(
                inProject: project, shared: shared, 0..<count, filter: filter, isNewestFirst: isNewestFirst == true,
                now: now.text)
        }
    }
}

struct SubscriptionsCall: ShardCall {
    static let name = "subscriptions"
    var owner: String?

    func run(
        on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> Stamped<[Subscription]> {
        var found = try await operations.subscriptions(owner: owner, caller)
        // The hash signs deliveries, and no list shows it.
        for index in found.value.indices { found.value[index].secretHash = [] }
        return found
    }
}

struct LeasesCall: ShardCall {
    static let name = "leases"
    /// The name of the only lease that is wanted.
    var lease: String?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<[LeaseStatus]>
    {
        try await operations.leases(named: lease, caller)
    }
}

struct ArchiveCall: ShardCall {
    static let name = "archive"
    var query: ArchiveQuery

    func run(
        on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> Stamped<SortedPart<ArchivedMemory>> {
        try await operations.query("archive", caller) { (reader, _) throws(StoreError) in
            try reader.part(reader.select(query), limit: query.limit)
        }
    }
}

struct ArchiveCountsCall: ShardCall {
    static let name = "archive-counts"

    func run(
        on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> Stamped<[StoreStats.NamespaceCount]> {
        try await operations.archiveCounts(caller)
    }
}

struct EntitiesCall: ShardCall {
    static let name = "entities"
    var alias: String
    var namespace: String?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<[Entity]> {
        try await operations.entities(alias: alias, namespace: namespace, caller)
    }
}

extension StoreReader {
    fileprivate func part<Row>(_ selection: Selection<Row>, limit: Int) throws(StoreError) -> SortedPart<Row> {
        let (rows, rest) = try selection.cursor.next(self, PageLimits.loadedBytesMax)
        return SortedPart(rows: rows, hasMore: rest != nil || selection.count == limit)
    }
}

/// A page that is filled from merged parts. Large rows take several rounds, because a part has a bounded size.
private struct GatheredPage<Row: SizedRow> {
    private var skip: Int
    private let limit: Int
    private var rows: [Row] = []

    init(offset: Int, limit: Int) {
        skip = offset
        self.limit = limit
    }

    /// The number of rows to ask of each shard.
    var wanted: Int { skip + limit - rows.count }
    var page: Page<Row> {
        Page(count: rows.count, rows: .loaded(rows), continuation: rows.count == limit ? rows.last : nil)
    }

    /// - Returns: The row after which the next round starts, or nil if the page is complete.
    mutating func add(_ parts: [SortedPart<Row>], by precedes: (Row, Row) -> Bool) throws(OperationError) -> Row? {
        let merged = SortedPart(merging: parts, by: precedes)
        rows += merged.rows.dropFirst(skip).prefix(limit - rows.count)
        skip = max(0, skip - merged.rows.count)
        guard rows.estimatedBytes <= PageLimits.gatheredBytesMax else {
            throw OperationError(
                .tooLarge(
                    "a page from several shards holds at most \(PageLimits.gatheredBytesMax >> 20) MiB; "
                        + "use a lower limit, and the cursor for further pages"))
        }
        return merged.hasMore && rows.count < limit ? merged.rows.last : nil
    }
}

extension MemoryOperations {
    func gatherList(
        _ query: ListQuery, counts: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Page<Memory>> {
        try Self.checkGathered(offset: query.offset)
        let reach = ShardReach(query.namespace, orBelow: query.reachesSubtree)
        var filled = GatheredPage<Memory>(offset: max(0, query.offset), limit: max(0, query.limit))
        var call = ListCall(query: query, counts: counts)
        call.query.offset = 0
        call.query.limit = filled.wanted
        let first = try await merge(gather(call, within: reach, caller)) { $0 }
        var parts = first.value
        while let last = try filled.add(parts.map(\.memories), by: query.order.precedes) {
            call.query.resume(after: last)
            call.query.limit = filled.wanted
            call.counts = false
            parts = try await gather(call, within: reach, caller).map(\.reply.value)
        }
        var page = filled.page
        if counts { page.total = ListTotal(bounded: first.value.compactMap(\.total).reduce(0, +)) }
        if query.offset == 0 { page.hint = first.value.first?.hint }
        return first.with(page)
    }

    /// Orders by the time of the request, because each shard has its own sequence numbers.
    func gatherPending(
        status: String?, limit: Int, after: TimePosition?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Page<PendingAction>> {
        var filled = GatheredPage<PendingAction>(offset: 0, limit: limit)
        let first = try await merge(
            gather(PendingCall(status: status, limit: limit, after: after), within: .subtree(nil), caller)
        ) { $0 }
        var parts = first.value
        while let last = try filled.add(parts, by: { $0.position.precedes($1.position, newestFirst: true) }) {
            let call = PendingCall(status: status, limit: filled.wanted, after: last.position)
            parts = try await gather(call, within: .subtree(nil), caller).map(\.reply.value)
        }
        return first.with(filled.page)
    }

    func gatherArchive(
        _ query: ArchiveQuery, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Page<ArchivedMemory>> {
        func position(_ row: ArchivedMemory) -> TimePosition { TimePosition(time: row.archivedAt, id: row.memory.id) }
        try Self.checkGathered(offset: query.offset)
        let reach = ShardReach(query.namespace, orBelow: query.reachesSubtree)
        var filled = GatheredPage<ArchivedMemory>(offset: max(0, query.offset), limit: query.limit)
        var call = ArchiveCall(query: query)
        call.query.offset = 0
        call.query.limit = filled.wanted
        let first = try await merge(gather(call, within: reach, caller)) { $0 }
        var parts = first.value
        while let last = try filled.add(parts, by: { position($0).precedes(position($1), newestFirst: true) }) {
            call.query.after = position(last)
            call.query.limit = filled.wanted
            parts = try await gather(call, within: reach, caller).map(\.reply.value)
        }
        return first.with(filled.page)
    }

    func gatherCurrent(
        inProject project: String, shared: [String]? = nil, _ range: Range<Int>, filter: ValueFilter?,
        isNewestFirst: Bool = false,
        _ caller: Caller
    ) async throws(OperationError) -> Stamped<[Memory]> {
        try Self.checkGathered(offset: range.lowerBound)
        let call = ProjectListCall(
            project: project, shared: shared, count: range.upperBound, filter: filter, isNewestFirst: isNewestFirst)
        let order: ListOrder = isNewestFirst ? .updated : .priority
        let caller = caller.requiring(project, orBelow: false)
        return try await merge(gather(call, within: ShardReach(project: project, shared: shared), caller)) { parts in
            Array(
                parts.joined().sorted(by: order.precedes).dropFirst(range.lowerBound).prefix(range.count))
        }
    }

    func gatherSubscriptions(owner: String?, _ caller: Caller) async throws(OperationError) -> Stamped<[Subscription]> {
        try await merge(gather(SubscriptionsCall(owner: owner), within: .subtree(nil), caller)) { parts in
            parts.joined().sorted { $0.createdAt > $1.createdAt }
        }
    }

    func gatherLeases(_ caller: Caller) async throws(OperationError) -> Stamped<[LeaseStatus]> {
        try await merge(gather(LeasesCall(), within: .subtree(nil), caller)) { parts in
            parts.joined().sorted { $0.name.precedesInBytes($1.name) }
        }
    }

    /// Every shard sends the rows that an offset skips.
    private static func checkGathered(offset: Int) throws(OperationError) {
        guard offset > PageLimits.gatheredOffsetMax else { return }
        throw .invalid(
            "offset must be at most \(PageLimits.gatheredOffsetMax) in a list from several shards; "
                + "page with cursor, or list one namespace")
    }
}
