// How a restored root and the other shards come to agree, however late a shard returns.
//
// The root takes these steps with each awaited shard:
//
// 1. It merges the shard's settings into its own (`SettingsMerge.swift`). Until then the shard gets none.
// 2. It has the shard catch up, which then refuses the former root.
// 3. It aborts an undecided move of which the shard is the source, because it would not learn of a later release.
// 4. It takes the shard's map if that is newer, and then awaits the other shards again.
//
// If an operator replaces an awaited shard, two different maps can have one version. An awaited shard's map then wins,
// under the next version. Any other cluster with such a map is not taken in.

extension FleetCoordinator {
    /// Reconciles this root with the awaited shards that answer. It does nothing unless the root was restored.
    public func reconcileShards() async {
        var silent = Set<Shard>()
        while let fleet = service.fleet(), !fleet.recovery.awaited.isEmpty, fleetView.isListed(in: fleet) {
            let shards = fleet.recovery.awaited.compactMap(fleet.shard(named:)).filter { !silent.contains($0) }
            let clusters = await operations.collectReplies(from: shards.map(\.name), within: Self.describeMilliseconds)
            {
                DescribeCall(timeoutMilliseconds: $0)
            }
            silent.formUnion(shards.filter { clusters[$0.name] == nil })
            for shard in shards {
                guard let cluster = clusters[shard.name] else { continue }
                do { try await reconcile(shard.name, cluster, silent: silent.map(\.name)) } catch {
                    silent.insert(shard)
                    options.logger.debug("the root still awaits shard '\(shard.name)': \(error)")
                }
            }
            if service.fleet()?.recovery == fleet.recovery { return }
        }
    }

    private func reconcile(_ name: String, _ cluster: ClusterProfile, silent: [String]) async throws(OperationError) {
        func isListed(_ cluster: ClusterProfile) -> Bool {
            service.fleet()?.shard(named: name)?.identity == cluster.identity
        }
        // The former root may have listed this cluster after its backup. Any other copy waits for an operator.
        guard isListed(cluster) || cluster.isCopy == false else { return }
        try await mergeSettings(of: name, cluster, at: nil)
        // A cluster that a former root has replaced has outdated data, so only an operator may bring it back.
        let recovery = try fleetView.requireFleet().recovery
        let isFormer = recovery.unmerged.contains(name) && recovery.lacks(version: cluster.replacedVersion ?? 0)
        guard isListed(cluster), !isFormer else { return }
        try await mergeMap(of: name, cluster)

        // Once it has caught up, the shard refuses the former root. Only a move that it has joined can change its map.
        _ = try await operations.ask(
            name, CatchUpCall(to: fleetView.requireFleet(), within: MemoryOperations.spreadMilliseconds), as: .fleet)
        if let part = try await operations.movePart(of: name), part.isUndecided {
            if silent.contains(part.move.source) { return }
            if part.move.source == name, try fleetView.requireFleet().recovery.awaited.contains(name) {
                try await take(.abort(["the root was restored"]), of: part.move, on: name)
            }
        }
        let settled = try await operations.ask(name, DescribeCall(), as: .fleet)
        guard isListed(settled) else { return }
        try await mergeMap(of: name, settled)
        try await commit(.recovery(.confirm(shard: name, version: settled.settingsVersion)))
    }

    /// Takes what a cluster has from the former root into this root's settings.
    func mergeSettings(
        of name: String, _ cluster: ClusterProfile, at addresses: [String]?
    ) async throws(OperationError) {
        let fleet = try fleetView.requireFleet()
        let isExpected = addresses != nil || fleet.shard(named: name)?.identity == cluster.identity
        guard
            fleet.recovery.lacks(version: cluster.settingsVersion)
                || (isExpected && fleet.recovery.unmerged.contains(name))
        else { return }
        var call = SettingsCall(cursor: SettingsCursor(version: 0), waitMilliseconds: 0)
        while let page = try await settingsPage(call, from: name, at: addresses) {
            try await commit(.recovery(.merge(page)))
            call.cursor = page.next
        }
    }

    func mergeMap(of name: String, _ cluster: ClusterProfile) async throws(OperationError) {
        let fleet = try fleetView.requireFleet()
        var map = cluster.map ?? fleet.map
        // The map under which a cluster has served outranks a backup's. A new version makes all shards take it.
        if map.conflicts(with: fleet.map), cluster.isCopy != true { map.version += 1 }
        guard
            map.version > fleet.map.version || fleet.recovery.unmerged.contains(name)
                || fleet.recovery.lacks(version: cluster.settingsVersion)
        else { return }
        try await commit(.recovery(.merged(shard: name, version: cluster.settingsVersion, map)))
        for loss in try Self.losses(of: fleet.shardName, since: fleet.map, now: fleetView.requireFleet().map) {
            options.logger.warning("\(loss)")
        }
    }

    /// Throws while the restore of this root, or that of one of some shards, is incomplete.
    /// - Returns: What those of `shards` that respond say about themselves.
    @discardableResult
    func requireRecovered(and shards: [String] = []) async throws(OperationError) -> [String: ClusterProfile] {
        guard let fleet = service.fleet() else { return [:] }
        if let problem = fleetView.recoveryProblem(fleet) { throw OperationError(.conflict(problem)) }
        let clusters = await operations.collectReplies(from: shards, within: Self.describeMilliseconds) {
            DescribeCall(timeoutMilliseconds: $0)
        }
        if let problem = clusters.values.compactMap(\.recoveryProblem).min() {
            throw OperationError(.conflict(problem))
        }
        return clusters
    }
}
