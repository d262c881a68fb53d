// Giving a shard's place to another cluster: its restored backup, or an empty one. It can be repeated after a crash.

/// Has the cluster that answers for the root take the root's place.
struct ReplaceRootCall: ShardCall {
    static let name = "replace-root"

    var addresses: [String]
    var timeoutMilliseconds: Int? { 30_000 }

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<[String]> {
        try await operations.becomeRoot(at: addresses, caller)
    }
}

extension MemoryOperations {
    private static let describeMilliseconds = 2_000

    /// Gives a shard's place to a cluster that was restored from its backup, or gives the shard new addresses.
    /// - Returns: Warnings, which name what the cluster lacks.
    public func replaceShard(
        _ name: String, at given: [String], _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        let addresses = try Self.validated(name, given)
        try await authorizeAdmin(caller)
        if try name == requireFleet().map.root {
            _ = try await describe(name, at: addresses)
            var replaced = try await ask(name, ReplaceRootCall(addresses: addresses), as: caller, at: addresses)
            replaced.stamp?.appliedIndex = try await barrier(.linearizable, caller).appliedIndex
            return replaced
        }
        let former = try await listedShard(name, caller)
        let restored = try await describe(name, at: addresses)
        try requireSharedKey(on: restored)
        if restored.identity != former.identity { try await settleMove(beforeReplacing: name) }
        let map = try requireFleet().map
        let restoredMap = restored.map ?? map
        guard restoredMap.version <= map.version else {
            throw OperationError(
                .conflict(
                    "this cluster knows move \(restoredMap.version), which the root lacks; "
                        + "restore the root from a backup that is as new, or from the same `mneme fleet backup`"))
        }
        try await requireResidency(of: restored.regions, on: name, under: map)
        return try await list(name, restored.identity, addresses, isReplacement: true, caller)
            .with(Self.losses(of: name, since: restoredMap, now: map))
    }

    /// Gives the place of a shard that is lost without a backup to an empty cluster.
    /// - Parameter key: An administrator's key of that cluster, if it requires one.
    /// - Returns: Warnings, which name the subtrees that are empty now.
    public func replaceLostShard(
        _ name: String, at given: [String], key: String?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        let addresses = try Self.validated(name, given)
        let former = try await listedShard(name, caller)
        guard name != shardName else { throw .invalid("only a restored backup can replace the root") }
        // A lost shard does not answer, so any failure is the expected result.
        let running = try? await ask(name, DescribeCall(timeoutMilliseconds: Self.describeMilliseconds), as: .fleet)
        if running?.identity == former.identity {
            // An earlier attempt may have come this far.
            if former.addresses == addresses { return try await replaceShard(name, at: addresses, caller) }
            throw OperationError(
                .conflict("shard '\(name)' still responds; to keep its data, add the new cluster and move its subtrees")
            )
        }
        let cluster = try await probe(addresses, key: key)
        try await settleMove(beforeReplacing: name)
        let map = try requireFleet().map
        try await requireResidency(of: cluster.regions, on: name, under: map)
        let identity = try await join(addresses, as: name, key: key)
        let losses = map.placements.filter { $0.shard == name }.map { "\($0.subtree) has lost all its data" }
        return try await list(name, identity, addresses, isReplacement: true, caller).with(losses)
    }

    private func listedShard(_ name: String, _ caller: Caller) async throws(OperationError) -> Shard {
        try await authorizeAtRoot(caller)
        guard let shard = try requireFleet().shard(named: name) else {
            throw OperationError(.notFound("the fleet has no shard '\(name)'; `mneme fleet status` lists the shards"))
        }
        return shard
    }

    /// Lists this cluster as the root. A restored one first takes the newest map and settings that another shard has,
    /// so that no move is undone and no revoked key returns.
    fileprivate func becomeRoot(
        at addresses: [String], _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        try await authorizeAdmin(caller)
        let old = try requireFleet()
        var warnings: [String] = []
        if !isListed(in: old) {
            let silent = try await recoverSettings()
            warnings = try Self.losses(of: old.shardName, since: old.map, now: requireFleet().map)
            if !silent.isEmpty {
                warnings.append(
                    "no answer came from \(silent.joined(separator: ", ")); changes of keys that only they know are "
                        + "undone, and if only they know a move, restore the root again while they are running")
            }
        }
        let listed = try await list(old.shardName, service.clusterIdentity(), addresses, isReplacement: true, .fleet)
        do { try await requireResidency(on: old.shardName, under: requireFleet().map) } catch {
            guard case .conflict(let text) = error.reason else { throw error }
            warnings.append(text)
        }
        return listed.with(warnings)
    }

    /// - Returns: The shards that did not answer.
    private func recoverSettings() async throws(OperationError) -> [String] {
        while true {
            let fleet = try requireFleet()
            try await abortMoveOfFormerRoot(in: fleet, within: Self.describeMilliseconds)
            let known = await askOthers(of: fleet, within: Self.describeMilliseconds) {
                DescribeCall(timeoutMilliseconds: $0)
            }
            if let map = known.values.compactMap(\.map).max(by: { $0.version < $1.version }),
                map.version > fleet.map.version
            {
                try await adopt(AdoptSettingsCommand(map: map, isRestored: true))
            }
            let newest = known.max { $0.value.settingsVersion < $1.value.settingsVersion }
            if let source = newest.flatMap({ fleet.shard(named: $0.key) }) {
                while try await pullSettings(from: source) {}
            }
            // The settings may name shards and addresses that the backup lacks.
            guard try requireFleet().shards == fleet.shards else { continue }
            return fleet.shards.map(\.name).filter { $0 != fleet.shardName && known[$0] == nil }
        }
    }

    private static func losses(of shard: String, since old: FleetMap, now new: FleetMap) -> [String] {
        new.placements.filter { $0.shard == shard && old.sources(of: $0.subtree) != [shard] }.map {
            "\($0.subtree) moved to shard '\(shard)' after this backup, so its data is missing; "
                + "import it from an export, or from a backup of the shard that it came from"
        }
    }
}
