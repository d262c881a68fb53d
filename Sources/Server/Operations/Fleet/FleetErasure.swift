// Erases what other shards have of a memory: a second memory with its id, and requests and outcomes that hold its text.
//
// Imports and moves refuse to create the first two, but earlier releases, restores and concurrent imports can.

struct EraseCopiesCall: ShardCall {
    static let name = "erase-copies"
    var id: String
    /// Whether the shard has a memory with this id, or a stored outcome with its text.
    var isHolder: Bool
    var titles: [FormerTitle]

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> NoReply {
        try await operations.authorizeErasure(caller)
        let epoch = operations.service.fleet()?.epoch
        let requests = try await operations.query("copies", caller, needs: caller.erasureAccess) {
            reader, _ throws(StoreError) in
            try reader.requestIDs(storing: id, or: titles)
        }
        var confined = caller
        confined.routing.confinedShard = operations.fleetView.shardName
        confined.routing.expectedEpoch = nil
        for copy in (isHolder ? [id] : []) + requests.value {
            _ = try await operations.erase(id: copy, waitMilliseconds: 0, confined)
        }
        guard operations.service.fleet()?.epoch == epoch else { throw OperationError(.moving) }
        return NoReply()
    }
}

/// Returns the ids for which a shard is still scrubbing its files. The scrub of a request counts for all.
struct ScrubbingCall: ShardCall {
    static let name = "scrubbing"
    var ids: [String]
    /// Whether to add the ids whose text is still in the shard's tables, which takes a scan of the stored outcomes.
    var seeksMissedCopies: Bool

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> [String] {
        try await operations.barrier(.linearizable, caller)
        // The tables come first, so that a copy which is erased meanwhile is found among the scrubs.
        let missed = try await operations.read("missed copies", caller) { reader throws(StoreError) -> Set<String> in
            seeksMissedCopies ? try reader.idsWithText(among: Set(ids)) : []
        }.value
        let recent = try await operations.progress(through: .max, limit: MemoryOperations.erasuresListedMax, caller)
        let unfinished = recent.value.filter { !$0.isComplete }.map(\.erasure.id)
        // Members scrub in order, so a full list may be followed by more.
        if unfinished.count == MemoryOperations.erasuresListedMax { return ids }
        return try await operations.read("erased requests", caller) { reader throws(StoreError) in
            for other in unfinished where try reader.pendingAction(id: other) != nil { return ids }
            return ids.filter(missed.union(unfinished).contains)
        }.value
    }
}

extension MemoryOperations {
    /// Call this before the erasure on this shard, which drops the titles by which requests are found.
    /// - Returns: The shards that could not be asked.
    func eraseCopies(of id: String, _ caller: Caller) async throws(OperationError) -> [String] {
        guard let shardName = fleetView.shardName else { return [] }
        var sender = caller.withoutIdempotency
        sender.routing = RequestRouting()
        var surveyor = sender
        surveyor.allowMissingShards(partial: true)
        surveyor.waitMillisecondsMax = min(caller.waitMillisecondsMax, Self.lookupMilliseconds)
        let answers = try await gather(within: .subtree(nil), surveyor) { shard in
            shard == shardName || caller.routing.confinedShard != nil
                ? nil : LocateCall(search: IDSearch(.erasable, [id]))
        }
        var calls: [String: EraseCopiesCall] = [:]
        for part in answers {
            let isHolder = !part.reply.present.isEmpty || part.reply.isInOutcome == true
            guard isHolder || part.reply.isInRequest == true else { continue }
            calls[part.shard] = EraseCopiesCall(id: id, isHolder: isHolder, titles: [])
        }
        let titles = try await read("titles", caller) { reader throws(StoreError) in try reader.foreignTitles(of: id) }
        _ = try await gather(sender) { (map) -> [String: EraseCopiesCall] in
            titles.value.reduce(into: calls) {
                let empty = EraseCopiesCall(id: id, isHolder: false, titles: [])
                $0[map.owner(of: $1.namespace), default: empty].titles.append($1)
            }
        }
        return surveyor.routing.missingShards?.names ?? []
    }

    /// Erases a memory that may have moved before this shard applied its erasure. The source of a move still knows the
    /// id, so the command succeeds there without reaching the text.
    func eraseAfterMove(_ id: String, _ caller: Caller) async throws(OperationError) {
        if caller.routing.confinedShard == nil {
            do {
                if try await eraseCopies(of: id, caller.detached).isEmpty { return }
            } catch {
                options.logger.notice("an erasure could not follow a move", metadata: ["error": "\(error)"])
            }
        }
        let reason =
            "a move between shards ended during the erasure; "
            + "erase the memory again when every shard answers, without the header X-Mneme-Shard"
        throw OperationError(.service(.outcomeUnknown(reason: reason)))
    }

    /// Returns, by id, a shard that has yet to scrub its copies, or that cannot be asked about them.
    func shardsScrubbing(_ call: ScrubbingCall) async -> [String: String] {
        guard fleetView.isInFleet, !call.ids.isEmpty else { return [:] }
        let others = (fleetView.owners(within: .subtree(nil), .fleet) ?? []).filter { $0 != fleetView.shardName }
        var sender = Caller.fleet
        sender.routing.skipsDownShards = true
        sender.waitMillisecondsMax = Self.lookupMilliseconds
        let calls = Dictionary(uniqueKeysWithValues: others.map { ($0, call) })
        var shards: [String: String] = [:]
        for part in await askEach(calls, as: { [sender] _ in sender }) {
            switch part.reply {
            case .success(let ids): for id in ids { shards[id] = part.shard }
            case .failure: for id in call.ids { shards[id] = part.shard }
            }
        }
        return shards
    }
}
