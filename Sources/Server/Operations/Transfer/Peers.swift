// The server side of the v0.6.3 sync protocol, and the status of federation peers.

/// This node's federation settings and peer health, which are not stored in the log.
public struct FederationInfo: Sendable {
    public var quorumWrites: Int
    var health: PeerHealth
    /// Identifies this cluster to other Mneme stores; nil until the cluster has an identity.
    public var storeID: @Sendable () -> String?

    public init(quorumWrites: Int, health: PeerHealth, storeID: @escaping @Sendable () -> String? = { nil }) {
        self.quorumWrites = quorumWrites
        self.health = health
        self.storeID = storeID
    }
}

/// The replication status of one federation peer.
public struct PeerView: Sendable {
    public var peer: Peer
    /// The number of changes not yet pushed to the peer.
    public var backlogCount: Int
    /// The time since the peer last acknowledged a push. Zero if it has no backlog.
    public var lagSeconds: Int64?
    /// The peer's push and pull counters, which only the leader has.
    public var record: PeerHealth.Record?
}

/// One page of a pull. Only a Mneme store gets the two lists of times.
public struct ChangedMemories: Sendable {
    public var memories: [Memory]
    public var limit: Int
    public var revivals: [PresenceTime] = []
    public var versions: [EarlierVersions] = []
}

extension MemoryOperations {
    private static let sinceDefault = 500
    /// Merges the changes that a peer pushed. The idempotency key is ignored, because peers send the memory's id as the
    /// key for every change to that memory.
    public func receive(
        _ push: PeerPush, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(report: PushReport, receiver: String)> {
        try caller.authorize(.sync)
        try fleetView.refuseSyncInFleet()
        try Self.rejectViewingNamespace(caller)
        try check(Validation.agentID(push.sender), of: "sender_agent_id")
        if let field = push.tooLongField {
            throw .invalid("sync_push limited to \(PeerPush.itemsMax) \(field) per request")
        }
        let claimed = caller.name?.nonEmpty
        let now = now()
        try check(claimed.flatMap(Validation.agentID), of: "x-agent-id")
        try check(push.storeID.flatMap(Validation.agentID), of: "sender_store_id")
        var push = push
        var report = PushReport()
        if push.storeID != nil, !push.isDryRun, !push.memories.isEmpty {
            (push, report) = try await read("refused rows", caller) { [push] reader throws(StoreError) in
                try reader.withoutRefusedRows(push)
            }.value
        }
        let (commands, skipped) = push.commands(receiver: claimed ?? "", at: now.text, freshID: freshID)
        var stamp = StateStamp?.none
        report.skipped += skipped
        if push.isDryRun {
            report.noop = commands.reduce(0) { $0 + $1.dryRunCount }
            report.clock = try await read("clocks", caller) { [sender = push.sender] (reader) throws(StoreError) in
                try reader.clock(receiver: claimed ?? "", sender: sender)
            }.value
        }
        for command in commands where !push.isDryRun {
            let committed = try await submit(.push(command), caller.withoutIdempotency, needs: .sync, at: now)
            guard case .pushed(let part) = committed.outcome else { throw refusal(committed) }
            report = report + part
            stamp = committed.stamp
        }
        return Stamped(value: (report, claimed ?? IDGenerator.anonymous(options.random())), stamp: stamp)
    }

    /// Returns the memories that changed after `since`, oldest first.
    /// - Parameter afterID: Continues after this id among rows with the same timestamp. If nil, a page never splits
    ///   rows with the same timestamp.
    public func changedMemories(
        since: String?, afterID: String?, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ChangedMemories> {
        try fleetView.refuseSyncInFleet()
        try Self.rejectViewingNamespace(caller)
        let limit = min(limit ?? Self.sinceDefault, StoreReader.limitMax)
        return try await query("memories since", caller, needs: .sync) { (reader, _) throws(StoreError) in
            guard let afterID else {
                return ChangedMemories(memories: try reader.memories(updatedAfter: since, limit: limit), limit: limit)
            }
            let memories = try reader.memories(updatedSince: since, afterID: afterID, limit: limit)
            var page = ChangedMemories(memories: memories, limit: limit)
            for memory in memories {
                if let time = try reader.presenceTime(of: memory.id) { page.revivals.append(time) }
                if let versions = try reader.earlierVersions(of: memory) { page.versions.append(versions) }
            }
            return page
        }
    }

    private static func rejectViewingNamespace(_ caller: Caller) throws(OperationError) {
        if caller.asAgent != nil { throw .invalid("as_agent cannot be used here: sync always covers the whole store") }
    }

    /// Returns the status of each peer. The result is empty if there are no peers or the read fails.
    public func peerViews(_ caller: Caller) async -> [PeerView] {
        guard let peers else { return [] }
        let records = peers.health.all
        let now = now()
        return await readIfPossible("peers", caller) { (reader) throws(StoreError) in
            try reader.peers().map { (peer) throws(StoreError) in
                let backlog = try reader.changeCount(after: peer.acked)
                let lag = Timestamp.parse(peer.ackedAt ?? peer.addedAt).map {
                    max(0, (now.nanoseconds - $0) / 1_000_000_000)
                }
                return PeerView(
                    peer: peer, backlogCount: backlog, lagSeconds: backlog > 0 ? lag : 0, record: records[peer.address])
            }
        } ?? []
    }

    /// Deletes a peer's replication offset. An address that is no longer configured disappears from the list. A
    /// configured peer is sent everything again, including deletions.
    public func forgetPeer(address: String, _ caller: Caller) async throws(OperationError) -> Stamped<Void> {
        try caller.authorize(.admin)
        let known = try await read("peers", caller) { (reader) throws(StoreError) in try reader.peers() }
        guard known.value.contains(where: { $0.address == address }) else { throw .notFound() }
        let now = now()
        let command = RecordProgressCommand(dropped: [address], at: now.text)
        return try await submit(.recordProgress(command), caller.withoutIdempotency, needs: .admin, at: now).with(())
    }
}

extension PushCommand {
    /// The number of items that a dry run reports as no-ops: all valid items of the kinds that v0.6.3 supports.
    fileprivate var dryRunCount: Int {
        [
            memories.count, deletions.count, archives.count, restores.count, links.count, pending == nil ? 0 : 1,
            decisions.count, standards.count, clears.count,
        ].reduce(0, +)
    }
}
