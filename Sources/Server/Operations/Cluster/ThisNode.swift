import Embedding

/// How this node is. None of this needs a leader, so it works when nothing else does.
extension MemoryOperations {
    /// nil when this node computes no vectors.
    public var vectorModel: VectorModel? { embedding?.model }

    /// The repository that this node's embedding model comes from, else its tag; nil when it has none.
    public var embedderName: String? {
        vectorModel.map { KnownModel.named(String($0.tag.prefix { $0 != "@" }))?.repository ?? $0.tag }
    }

    /// The one that reads English questions now; nil when this node reranks nothing.
    public var rerankerName: String? { (hasMultilingualModel ? reranking?.multilingualName : nil) ?? reranking?.name }

    /// Reads a row and the text index. That costs the same in a store of any size, so it never queues behind other reads.
    public func isHealthy(_ caller: Caller) async -> Bool {
        // The node reads for itself here, and the caller needs no key.
        var node = caller
        node.identity = .shared
        return await readIfPossible("health", node, isBrief: true) { (reader) throws(StoreError) in
            try reader.integrityProbe()
        } != nil
    }

    /// They are zero when the store does not answer, and for a key that may not read everything.
    public func governanceCounts(_ caller: Caller) async -> (policies: Int, subscriptions: Int, pending: Int) {
        guard caller.readable == nil else { return (0, 0, 0) }
        return await readIfPossible("capabilities", caller) { (reader) throws(StoreError) in
            (try reader.policyCount(), try reader.subscriptionCount(), try reader.pendingCount())
        } ?? (0, 0, 0)
    }

    /// nil when the store does not answer.
    public func memoryCount(_ caller: Caller) async -> Int? {
        await readIfPossible("count", caller) { (reader) throws(StoreError) in try reader.count() }
    }

    public func status(_ caller: Caller) async -> NodeStatus { await service.status() }

    /// The counters and gauges of consensus and storage, as Prometheus text.
    public func metricsText(_ caller: Caller) async -> String { await service.metricsText() }

    // MARK: Digests, by which replicas are compared without showing their content

    public func recentDigests(_ caller: Caller) throws(OperationError) -> [RecentDigests.Entry] {
        try caller.require(.admin)
        return service.recentDigests()
    }

    public func tableDigests(_ caller: Caller) async throws(OperationError) -> Stamped<[TableDigest]> {
        try caller.require(.admin)
        return try await read("digests", caller) { (reader) throws(StoreError) in try reader.tableDigests() }
    }

    public func rowDigests(
        of table: String, offset: Int, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[RowDigest]> {
        try caller.require(.admin)
        let limit = min(limit ?? PageLimits.rowsMax, StoreReader.rowDigestsMax)
        let found = try await read("row digests", caller) { (reader) throws(StoreError) in
            try reader.rowDigests(of: table, offset: offset, limit: limit)
        }
        guard let rows = found.value else {
            throw OperationError(.notFound("there is no table '\(Validation.shortened(table))'"))
        }
        return found.with(rows)
    }
}
