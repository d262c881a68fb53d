/// Operations that report on the local node. They need no leader, so they work while the cluster is unavailable.
extension ClusterAdmin {
    /// Probes one row and the full-text index. The cost does not depend on the size of the store, so the probe runs on
    /// the calling thread if possible, instead of queueing behind other reads.
    public func isHealthy(_ caller: Caller) async -> Bool {
        // A store that waits for its feature level needs a leader, and this probe does not.
        guard service.isReadable() else { return !service.isApplyHung() }
        // A restored shard refuses all reads, but must stay reachable until it has been taken in.
        if let fleet = service.fleet(), !operations.fleetView.isListed(in: fleet) { return true }
        // The node performs this read on its own behalf, so the caller needs no key.
        var node = caller
        node.identity = .shared
        return await operations.readIfPossible("health", node, isBrief: true) { (reader) throws(StoreError) in
            try reader.integrityProbe()
        } != nil
    }

    /// Returns why a load balancer should not use this node now, or nil if it is ready. It needs no key.
    public func unreadiness() async -> Unreadiness? {
        service.fleet().map(operations.fleetView.isReplaced) == true
            ? .replaced : await operations.options.unreadiness()
    }

    /// Returns the numbers of memories and subscriptions, or nil if the read fails.
    public func metricCounts(_ caller: Caller) async -> (memories: Int, subscriptions: Int)? {
        await operations.readIfPossible("count", caller) { (reader) throws(StoreError) in
            (try reader.count(), try reader.subscriptionCount())
        }
    }

    /// Returns this node's own status.
    public func status(_ caller: Caller) async -> NodeStatus { await service.status() }

    /// Returns the bytes that each kind of content takes in this node's database.
    public func contentBytes(_ caller: Caller) async throws(OperationError) -> [String: Int64] {
        try await operations.read("contents", caller) { (reader) throws(StoreError) in try reader.contentBytes() }.value
    }

    /// Returns the Raft and storage metrics in Prometheus text format.
    public func metricsText(_ caller: Caller) async -> String {
        await service.metricsText() + externalModelMetrics() + operations.fleetView.router.metricsText
    }

    // MARK: Digests, for comparing replicas without exposing their content

    /// Returns the state digests that this node recorded recently. Requires admin permission.
    public func recentDigests(_ caller: Caller) throws(OperationError) -> [RecentDigests.Entry] {
        try caller.authorize(.admin)
        return service.recentDigests()
    }

    /// Returns a digest of each table, for comparing replicas. Requires admin permission.
    public func tableDigests(_ caller: Caller) async throws(OperationError) -> Stamped<[TableDigest]> {
        try caller.authorize(.admin)
        return try await operations.read("digests", caller) { (reader) throws(StoreError) in try reader.tableDigests() }
    }

    /// Returns one page of row digests, for finding the rows in which replicas differ. Requires admin permission.
    public func rowDigests(
        of table: String, offset: Int, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[RowDigest]> {
        try caller.authorize(.admin)
        let limit = min(limit ?? PageLimits.rowsMax, StoreReader.rowDigestsMax)
        let found = try await operations.read("row digests", caller) { (reader) throws(StoreError) in
            try reader.rowDigests(of: table, offset: offset, limit: limit)
        }
        guard let rows = found.value else {
            throw OperationError(.notFound("unknown table '\(Validation.shortened(table))'"))
        }
        return found.with(rows)
    }
}
