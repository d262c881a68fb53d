// The reads of records and spaces in a fleet. Each shard answers all its reads of one request from one state.

/// The reads of one request that reach a shard.
struct RecordsCall: ShardCall {
    /// A page whose values travel in Base64.
    struct Part: Codable {
        private var stripped: RecordPage<StoredRecord>
        private var values: [WireBytes?]

        init(_ page: RecordPage<StoredRecord>) {
            stripped = page
            values = page.items.map { $0.value.map { WireBytes($0) } }
            for index in page.items.indices { stripped.items[index].value = nil }
        }

        var page: RecordPage<StoredRecord> {
            var page = stripped
            for (index, value) in zip(page.items.indices, values) { page.items[index].value = value?.bytes }
            return page
        }
    }

    static let name = "records"
    /// Leaves room for Base64 within the limit of a reply.
    private static let bytesMax = 12 << 20
    var queries: [RecordQuery]

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<[Part]> {
        let found = try await operations.recordPages(queries, caller)
        var merge = RecordMerge(bytesMax: Self.bytesMax)
        let pages = zip(queries, found.value).map { merge.page(of: $0, whole: $1) }
        try operations.renew(pages, of: queries)
        return found.with(pages.map { Part($0) })
    }
}

struct SpacesCall: ShardCall {
    static let name = "spaces"
    var query: SpaceQuery

    func run(
        on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> Stamped<RecordPage<SpaceCount>> {
        try await operations.recordSpaces(query, caller)
    }
}

extension MemoryOperations {
    /// Sends each read to its owners, and merges the pages of those that have several.
    func gatherRecords(
        _ queries: [RecordQuery], _ caller: Caller
    ) async throws(OperationError) -> Stamped<[RecordPage<StoredRecord>]> {
        var owners: [[String]] = []
        let parts = try await gather(caller) { (map) throws(OperationError) -> [String: RecordsCall] in
            owners = queries.map { caller.owners(within: ShardReach($0.selection), in: map) }
            return try Self.calls(for: queries, owners: owners)
        }
        var replies = Dictionary(uniqueKeysWithValues: parts.map { ($0.shard, $0.reply.value[...]) })
        var merger = RecordMerge()
        var pages: [RecordPage<StoredRecord>] = []
        var renewed: [RecordQuery] = []
        for (query, shards) in zip(queries, owners) {
            let found = shards.compactMap { replies[$0]?.popFirst()?.page }
            if shards.count == 1, let whole = found.first {
                pages.append(merger.page(of: query, whole: whole))
            } else {
                let page = merger.page(of: query, parts: found)
                if query.renews { renewed += page.items.map { Self.renewal(of: $0) } }
                pages.append(page)
            }
        }
        if let first = queries.first, first.limit > 0, pages.first?.cursor == first.cursor {
            throw OperationError(
                .tooLarge(
                    "reads[0] skips more results than several shards can rank at once; narrow its prefix or filter"))
        }
        if !renewed.isEmpty { _ = try await gatherRecords(renewed, caller) }
        return merge(parts) { _ in pages }
    }

    private static func calls(
        for queries: [RecordQuery], owners: [[String]]
    ) throws(OperationError) -> [String: RecordsCall] {
        var calls: [String: RecordsCall] = [:]
        for (index, (query, shards)) in zip(queries, owners).enumerated() {
            if shards.count > 1, query.order == .version {
                throw .invalid(
                    "reads[\(index)] is ordered by version, but the shards \(shards.joined(separator: ", ")) each count "
                        + "their own versions; order it by key, or use a prefix that one shard owns")
            }
            let asked = shards.count > 1 ? query.ofEachShard : query
            for shard in shards { calls[shard, default: RecordsCall(queries: [])].queries.append(asked) }
        }
        return calls
    }

    /// A shard cannot know which of its results make the merged page, so those are renewed by a second read.
    private static func renewal(of record: StoredRecord) -> RecordQuery {
        var query = RecordQuery(RecordSelection(record.space), key: record.key)
        query.renews = true
        query.includesValues = false
        return query
    }
}
