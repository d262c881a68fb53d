// The counts, namespaces and standards of a fleet.

struct StatsCall: ShardCall {
    static let name = "stats"

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<StoreStats> {
        try await operations.stats(caller)
    }
}

/// The number of live memories in each namespace of a subtree.
struct NamespaceCountsCall: ShardCall {
    static let name = "namespace-counts"
    var prefix: String?

    func run(
        on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> Stamped<[StoreStats.NamespaceCount]> {
        try await operations.namespaceCounts(prefix: prefix, caller)
    }
}

/// One page of the names of the namespaces that have memories, or a standard.
struct NamespaceNamesCall: ShardCall {
    static let name = "namespace-names"
    var after: String
    var limit: Int
    var withStandard: Bool

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<[String]> {
        if withStandard { return try await operations.ownNamespacesWithStandard(after: after, limit: limit, caller) }
        return try await operations.namespaceNames(after: after, limit: limit, caller)
    }
}

/// The standards of some namespaces. The node that asks decides which of them its caller may see.
struct StandardsCall: ShardCall {
    struct Found: Codable {
        var namespace: String
        var binding: StoredStandard?
    }

    static let name = "standards"
    var namespaces: [String]

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> [Found] {
        try await operations.query("standards", caller, isSmall: true) { (reader, _) throws(StoreError) in
            try namespaces.map { name throws(StoreError) in
                Found(namespace: name, binding: try reader.sharedBinding(of: name))
            }
        }.value
    }
}

extension MemoryOperations {
    /// - Parameter known: Names that belong in the list, and that the owners within the caller's grants may lack.
    func gatherNames(
        _ call: NamespaceNamesCall, adding known: [String] = [], _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        try await merge(gather(call, within: .subtree(nil), caller)) { parts in
            let names = Set((parts.joined() + known.filter { call.after.precedesInBytes($0) }).map { Array($0.utf8) })
            return names.sorted { $0.lexicographicallyPrecedes($1) }.prefix(call.limit)
                .map { String(decoding: $0, as: UTF8.self) }
        }
    }

    /// Runs a query that follows standards, and supplies those that other shards own.
    func standardsQuery<Value: Sendable>(
        _ name: String, _ caller: Caller, isBrief: Bool = false,
        _ body: @escaping @Sendable (StoreReader, Moment) throws(StoreError) -> Value
    ) async throws(OperationError) -> Stamped<Value> {
        guard fleetView.isInFleet else { return try await query(name, caller, isBrief: isBrief, body) }
        var fetched: [String: StoredStandard?] = [:]
        // Each round learns at least one more link of a chain, and chains have a bounded length.
        while true {
            let found = try await query(name, caller, isBrief: isBrief) { [fetched] (reader, now) throws(StoreError) in
                let foreign = ForeignStandards(fetched)
                let value = try body(reader.including(foreign), now)
                return (value: value, wanted: foreign.wanted)
            }
            let wanted = found.value.wanted
            if wanted.isEmpty { return found.with(found.value.value) }
            let parts = try await gather(caller) { (map) -> [String: StandardsCall] in
                Dictionary(grouping: wanted) { map.owner(of: $0) }.mapValues { StandardsCall(namespaces: $0) }
            }
            for namespace in wanted { fetched.updateValue(nil, forKey: namespace) }
            for part in parts.flatMap(\.reply) { fetched.updateValue(part.binding, forKey: part.namespace) }
        }
    }
}

/// What has changed on one shard, for the notifications of MCP.
struct ChangeSummaryCall: ShardCall {
    static let name = "change-summary"
    var after: Int64?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> ChangeSummary {
        try await operations.changed(after: after, caller).value
    }
}

extension MemoryOperations {
    /// Summarizes the changes in a fleet, as `changed(after:_:)` does in one cluster. A shard that does not answer keeps
    /// its position, so its changes are reported later.
    /// - Parameter positions: The `last` of the previous result. Nil starts from the current positions of all shards.
    /// - Parameter reach: The namespaces of interest. The summary may include others.
    public func changed(
        afterEach positions: [String: Int64]?, within reach: ShardReach, _ caller: Caller
    ) async throws(OperationError) -> (summary: ChangeSummary, last: [String: Int64]) {
        var caller = caller
        caller.allowMissingShards(partial: true)
        var summary = ChangeSummary(last: 0)
        var last = positions ?? [:]
        let parts = try await gather(within: positions == nil ? .subtree(nil) : reach, caller) {
            ChangeSummaryCall(after: positions?[$0])
        }
        for part in parts {
            summary.memoryIDs.formUnion(part.reply.memoryIDs)
            summary.namespaces.formUnion(part.reply.namespaces)
            summary.standards.formUnion(part.reply.standards)
            if part.reply.hasRemovals { summary.hasRemovals = true }
            if part.reply.isIncomplete || (positions != nil && last[part.shard] == nil) { summary.isIncomplete = true }
            last[part.shard] = part.reply.last
        }
        return (summary, last)
    }
}
