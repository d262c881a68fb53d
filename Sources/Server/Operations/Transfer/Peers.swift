// What stores of v0.6.3 tell this one and ask of it, and what people see of them.

/// What this node knows about its peers apart from the log.
public struct PeerFacts: Sendable {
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

public struct PeerView: Sendable {
    public var peer: Peer
    /// The number of changes that it has not been told.
    public var owed: Int
    /// The time since it last took something, while it is owed something.
    public var lagSeconds: Int64?
    /// Only the leader knows how it answers.
    public var record: PeerHealth.Record?
}

extension MemoryOperations {
    private static let sinceDefault = 500
    /// Merges what a peer tells. The caller's idempotency key never counts: peers send the memory's id as their key, with
    /// each change of it.
    public func take(
        _ push: PeerPush, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(report: PushReport, receiver: String)> {
        try caller.require(.sync)
        try Self.refusePosition(caller)
        try check(Validation.agentID(push.sender), of: "sender_agent_id")
        if let field = push.tooLongField {
            throw .invalid("sync_push limited to \(PeerPush.itemsMax) \(field) per request")
        }
        let (claimed, now) = (caller.name?.nonEmpty, now())
        try check(claimed.flatMap(Validation.agentID), of: "x-agent-id")
        try check(push.storeID.flatMap(Validation.agentID), of: "sender_store_id")
        var push = push
        if service.featureLevel() < FeatureLevel.integrity { push.storeID = nil }
        let (commands, skipped) = push.commands(receiver: claimed ?? "", at: now.text, freshID: freshID)
        var report = PushReport()
        var stamp = StateStamp?.none
        report.skipped = skipped
        if push.isDryRun {
            report.noop = commands.reduce(0) { $0 + $1.dryRunCount }
            report.clock = try await read("clocks", caller) { [sender = push.sender] (reader) throws(StoreError) in
                try reader.clock(receiver: claimed ?? "", sender: sender)
            }.value
        }
        for command in commands where !push.isDryRun {
            let committed = try await submit(.push(command), caller.withoutIdempotency, needs: .sync, at: now)
            guard case .pushed(let part) = committed.outcome else { throw refusal(committed) }
            (report, stamp) = (report + part, committed.stamp)
        }
        return Stamped(value: (report, claimed ?? FreshID.anonymous(options.random())), stamp: stamp)
    }

    /// The memories that were changed after a time, oldest first.
    /// - Parameter afterID: reads on among rows of one time. With nil, a page ends only between two times.
    public func changedMemories(
        since: String?, afterID: String?, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(memories: [Memory], limit: Int, revivals: [PresenceTime])> {
        try Self.refusePosition(caller)
        let limit = min(limit ?? Self.sinceDefault, StoreReader.limitMax)
        return try await query("memories since", caller, needs: .sync) { (reader, _) throws(StoreError) in
            guard let afterID else { return (try reader.memories(updatedAfter: since, limit: limit), limit, []) }
            let memories = try reader.memories(updatedSince: since, afterID: afterID, limit: limit)
            var revivals: [PresenceTime] = []
            for memory in memories { if let time = try reader.presenceTime(of: memory.id) { revivals.append(time) } }
            return (memories, limit, revivals)
        }
    }

    private static func refusePosition(_ caller: Caller) throws(OperationError) {
        if caller.asAgent != nil { throw .invalid("as_agent cannot be used here: stores sync all that they have") }
    }

    /// It is empty without peers, and when the store does not answer.
    public func peerViews(_ caller: Caller) async -> [PeerView] {
        guard let peers else { return [] }
        let (records, now) = (peers.health.all, now())
        return await readIfPossible("peers", caller) { (reader) throws(StoreError) in
            try reader.peers().map { (peer) throws(StoreError) in
                let owed = try reader.changeCount(after: peer.acked)
                let lag = Timestamp.parse(peer.ackedAt ?? peer.addedAt).map {
                    max(0, (now.nanoseconds - $0) / 1_000_000_000)
                }
                return PeerView(peer: peer, owed: owed, lagSeconds: owed > 0 ? lag : 0, record: records[peer.address])
            }
        } ?? []
    }

    /// Forgets how far a peer has been told. An old address leaves the list; one that is still a peer is told everything
    /// again, also what was deleted.
    public func forgetPeer(address: String, _ caller: Caller) async throws(OperationError) -> Stamped<Void> {
        try caller.require(.admin)
        let known = try await read("peers", caller) { (reader) throws(StoreError) in try reader.peers() }
        guard known.value.contains(where: { $0.address == address }) else { throw .notFound() }
        let now = now()
        let command = NotePeersCommand(dropped: [address], at: now.text)
        return try await submit(.notePeers(command), caller.withoutIdempotency, needs: .admin, at: now).with(())
    }
}

extension PushCommand {
    /// In a dry run every valid item of v0.6.3's kinds counts as one that would change nothing.
    fileprivate var dryRunCount: Int {
        [
            memories.count, deletions.count, archives.count, restores.count, links.count, pending == nil ? 0 : 1,
            decisions.count, standards.count, clears.count,
        ].reduce(0, +)
    }
}
