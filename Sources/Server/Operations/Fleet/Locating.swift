// Finding the shard that holds an id. Ids name no namespace, so the shards are asked.

/// Asks a shard what it has under some ids.
struct LocateCall: ShardCall {
    static let name = "locate"
    /// Asks only whether the shard keeps an outcome under the caller's idempotency key.
    static let outcomeOnly = LocateCall(search: IDSearch(.live, []))

    var search: IDSearch
    /// Whether to fail if a former cluster of the shard may have known the id.
    var needsAllMoves: Bool?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> IDMatches {
        try await operations.barrier(caller.consistency, caller)
        if needsAllMoves == true, let fleet = operations.service.fleet() {
            if fleet.recovery.mayHaveEarlierMoves { throw .possibleID(on: fleet.shardName) }
            let reused = try await operations.read("locate", caller) { (reader) throws(StoreError) in
                try reader.possiblyReusedShardName()
            }
            if let shard = reused.value { throw .possibleID(on: shard) }
        }
        return try await operations.read("locate", caller, isSmall: true) { (reader) throws(StoreError) in
            try reader.matches(of: search, idempotencyKey: caller.idempotency?.key, caller: caller.effectiveAgentID)
        }.value
    }
}

/// The answers of the shards that were asked for some ids.
private struct Survey {
    /// The length of the ids that tools show. Two of them are so rarely equal that a missing shard need not be awaited.
    static let distinctPrefixLength = 8

    let search: IDSearch
    let map: FleetMap
    var answers: [String: IDMatches] = [:]
    var failures: [String: OperationError] = [:]

    /// Whether no further answer is needed. Ids that people chose can be on two shards, so all are asked for those.
    var isSettled: Bool { !search.allowsPrefix && holderOfAll != nil }

    var isForDistinctPrefix: Bool {
        search.allowsPrefix && search.ids[0].count >= Self.distinctPrefixLength
            && answers.values.allSatisfy { $0.present.allSatisfy { $0 == search.ids[0] || IDGenerator.isFullID($0) } }
    }

    var hasMatch: Bool { answers.values.contains { !$0.present.isEmpty } }

    /// - Returns: Whether the survey is now settled.
    mutating func add(_ part: ShardPart<Result<IDMatches, OperationError>>) -> Bool {
        switch part.reply {
        case .success(let matches):
            answers[part.shard] = matches
            failures[part.shard] = nil
        case .failure(let error): failures[part.shard] = error
        }
        return isSettled
    }

    var keeperOfOutcome: String? { shards(where: \.hasOutcome).first }
    private var holderOfAll: String? { shards { Set(search.ids).isSubset(of: $0.present) }.first }

    private func shards(where isIncluded: (IDMatches) -> Bool) -> [String] {
        answers.filter { isIncluded($0.value) }.keys.sorted()
    }

    /// Returns the shards that the request involves. None means that every shard in reach has denied the ids.
    /// - Parameter followsTraces: Whether a shard that once had an id should answer if none has it now.
    func holders(followsTraces: Bool) throws(OperationError) -> [String] {
        if let holderOfAll, shards(where: { !Set(search.ids).isDisjoint(with: $0.present) }).count == 1 {
            return [holderOfAll]
        }
        try requireEpochsOfMap()
        if let keeperOfOutcome { return [keeperOfOutcome] }
        var wanted = Set(search.ids)
        let known = Set(answers.values.flatMap { $0.present + $0.former })
        if search.allowsPrefix, let prefix = wanted.first, !known.contains(prefix) {
            guard known.count <= 1 else { throw MemoryOperations.ambiguous(prefix, known.sorted(), at: nil) }
            if !isForDistinctPrefix { try requireAllAnswers() }
            if !known.isEmpty { wanted = known }
        }
        let holders = shards { !wanted.isDisjoint(with: $0.present) }
        if holders.count > 1, wanted.count == 1 {
            // Either shard erases the copy of the other.
            if search.kind == .erasable { return [holders[0]] }
            throw OperationError(
                .conflict(
                    "the shards \(holders.joined(separator: " and ")) each have this id; "
                        + "choose one with the header X-Mneme-Shard"))
        }
        if wanted.isSubset(of: answers.values.flatMap(\.present)) { return holders }
        try requireAllAnswers()
        // The shard that the request goes to otherwise would take a removed id for the prefix of its own match.
        if holders.isEmpty, !followsTraces, search.allowsPrefix, hasMatch { throw .notFound() }
        guard holders.isEmpty, followsTraces else { return holders }
        return Array(shards { !wanted.isDisjoint(with: $0.former) }.prefix(1))
    }

    /// Answers from both sides of a move could miss a row, or see it twice.
    func requireEpochsOfMap() throws(OperationError) {
        if answers.contains(where: { $0.value.epoch != map.epoch(of: $0.key) }) { throw OperationError(.moving) }
    }

    func requireAllAnswers() throws(OperationError) {
        if let failure = failures.min(by: { $0.key < $1.key }) { throw failure.value }
    }
}

extension MemoryOperations {
    /// How long the shard that made an id is asked alone, and how long a search then waits for each shard.
    private static let hintMilliseconds = 500
    static let lookupMilliseconds = 3_000

    /// Throws unless this shard should serve a request for these ids. It does if it holds them, or if no shard does.
    /// - Parameters:
    ///   - namespace: A namespace that the request writes, and that must be on the same shard.
    ///   - seconds: How much longer than for an ordinary request the holder may take.
    func requireHolder(
        of search: @autoclosure () -> IDSearch, writing namespace: String? = nil, taking seconds: Int = 0,
        _ caller: Caller
    ) async throws(OperationError) {
        // The operation itself refuses a caller that may read nothing.
        guard let fleet = service.fleet(), caller.permissions.contains(.read) else { return }
        if caller.routing.hasKeptOutcome { return }
        let map = fleetView.newestMap(of: fleet)
        let search = search()
        var shards = Set(try await holders(of: search, followsTraces: namespace == nil, fleet, map, caller))
        if let namespace { shards.insert(map.owner(of: namespace)) }
        guard shards.count <= 1 else {
            try await barrier(caller.consistency, caller)
            guard fleetView.fleetMap()?.version == map.version else { throw OperationError(.moving) }
            throw .acrossShards(shards, caller)
        }
        if let shard = shards.first, shard != fleet.shardName { throw .elsewhere(shard, taking: seconds) }
        if let namespace { try fleetView.requireWriter(of: [namespace], caller) }
        if search.allowsPrefix, fleet.epoch > 0 { try await refuseFormerID(search, fleet, caller) }
    }

    /// Throws if a prefix that matches here may be the whole id of a removed memory. A source below feature level 13
    /// does not hand such ids over, so all parties of earlier moves are asked, whatever they own now.
    private func refuseFormerID(_ search: IDSearch, _ fleet: FleetState, _ caller: Caller) async throws(OperationError)
    {
        let prefix = search.ids[0]
        let local = try await LocateCall(search: search).run(on: self, as: caller)
        guard local.present.count == 1, let match = local.present.first, match != prefix, !local.hasOutcome,
            prefix.count < Survey.distinctPrefixLength || !IDGenerator.isFullID(match)
        else { return }
        for idle in Set(fleet.map.epochs.keys).subtracting(fleet.map.owners(within: nil)).sorted() {
            // A cluster that joined under a used name below feature level 13 has no record of that.
            guard fleet.shard(named: idle) != nil, try await movePart(of: idle) != nil else {
                throw .possibleID(on: idle)
            }
        }
        var sender = caller.withoutIdempotency
        sender.routing = RequestRouting()
        sender.waitMillisecondsMax = min(caller.waitMillisecondsMax, Self.lookupMilliseconds)
        var survey = Survey(search: IDSearch(.live, [prefix]), map: fleet.map)
        let calls = fleet.map.epochs.mapValues { _ in LocateCall(search: survey.search, needsAllMoves: true) }
        for part in await askEach(calls, as: { [sender] _ in sender }) { _ = survey.add(part) }
        if survey.answers.values.contains(where: { !$0.former.isEmpty }) { throw .notFound() }
        try survey.requireAllAnswers()
    }

    /// Returns the shard that keeps the outcome of an earlier attempt of the request.
    func shardWithOutcome(of retry: PossibleRetry, _ caller: Caller) async throws(OperationError) -> String? {
        guard !caller.routing.hasKeptOutcome, let map = fleetView.fleetMap() else { return nil }
        var writer = caller.claiming(retry.claim)
        writer.idempotency = Idempotency(key: retry.key, requestDigest: [])
        let calls = Dictionary(uniqueKeysWithValues: retry.shards.map { ($0, LocateCall.outcomeOnly) })
        var survey = Survey(search: LocateCall.outcomeOnly.search, map: map)
        for part in await askEach(calls, as: { [writer] _ in writer }) { _ = survey.add(part) }
        try survey.requireEpochsOfMap()
        guard fleetView.fleetMap()?.version == map.version else { throw OperationError(.moving) }
        if let own = fleetView.shardName, survey.answers[own]?.hasOutcome == true { return own }
        if let keeper = survey.keeperOfOutcome { return keeper }
        try survey.requireAllAnswers()
        return nil
    }

    private func holders(
        of search: IDSearch, followsTraces: Bool, _ fleet: FleetState, _ map: FleetMap, _ caller: Caller
    ) async throws(OperationError) -> [String] {
        if search.ids.isEmpty { return [] }
        if caller.routing.confinedShard != nil { return [fleet.shardName] }
        // No barrier is needed to find rows: if they have just left, the epoch has changed and the request runs again.
        var local = search
        // A retry may have been forwarded for its outcome, and not for the memory that its prefix matches now.
        local.allowsPrefix = search.allowsPrefix && caller.isForwarded && caller.idempotency == nil
        let isBrief = !local.allowsPrefix && search.ids.count <= 2
        let found = try await read("locate", caller, isBrief: isBrief) { [local] (reader) throws(StoreError) in
            try reader.matches(of: local, idempotencyKey: nil, caller: nil)
        }.value
        // The node that forwarded a prefix has compared it with the ids of the other shards.
        if Set(found.present).count >= Set(search.ids).count { return [fleet.shardName] }

        // A subscription without a namespace can be on a shard that owns nothing.
        let reach =
            search.kind == .subscription
            ? fleet.shards.map(\.name) : fleetView.owners(within: .subtree(nil), caller) ?? []
        var survey = Survey(search: search, map: map)
        if let maker = IDGenerator.shardNumber(in: search.ids[0]),
            let hinted = fleet.shards.first(where: { $0.number == maker })?.name, reach.contains(hinted)
        {
            await ask([hinted], for: &survey, within: Self.hintMilliseconds, caller)
        }
        if survey.isForDistinctPrefix {
            var impatient = caller
            impatient.routing.skipsDownShards = true
            await ask(reach, for: &survey, within: Self.lookupMilliseconds, impatient)
        }
        if !survey.isForDistinctPrefix || !survey.hasMatch {
            await ask(reach, for: &survey, within: Self.lookupMilliseconds, caller)
        }
        // The shards in reach follow from the map, so an answer that brought a newer one may have changed them.
        if !survey.isSettled, fleetView.fleetMap()?.version != map.version { throw OperationError(.moving) }
        return try survey.holders(followsTraces: followsTraces)
    }

    /// Adds the answers of shards that have not given one to the survey, until it is settled.
    private func ask(_ shards: [String], for survey: inout Survey, within milliseconds: Int, _ caller: Caller) async {
        guard !survey.isSettled else { return }
        let call = LocateCall(search: survey.search)
        let calls = Dictionary(uniqueKeysWithValues: shards.filter { survey.answers[$0] == nil }.map { ($0, call) })
        var limited = caller
        limited.waitMillisecondsMax = min(caller.waitMillisecondsMax, milliseconds)
        _ = await askEach(calls, as: { [limited] _ in limited }, until: { survey.add($0) })
    }
}

extension OperationError {
    fileprivate static func possibleID(on shard: String) -> OperationError {
        .invalid(
            "this may be the id of a memory that was deleted on a former cluster of shard '\(shard)', "
                + "so it is not used as a prefix; give the whole id")
    }
}

extension IDSearch {
    /// A live memory, by its id or a prefix.
    static func memory(_ id: String) -> IDSearch { IDSearch(.live, [id], allowsPrefix: !IDGenerator.isFullID(id)) }

    /// A live, archived or deleted memory, by its id or a prefix.
    static func anyVersion(_ id: String, kind: Kind = .known) -> IDSearch {
        IDSearch(kind, [id], allowsPrefix: !IDGenerator.isFullID(id))
    }
}
