// Giving a shard's place to another cluster: its restored backup, or an empty one. It can be repeated after a crash.

/// Has the cluster that answers for the root take the root's place.
struct ReplaceRootCall: ShardCall {
    static let name = "replace-root"

    var addresses: [String]
    var isForced: Bool?
    var timeoutMilliseconds: Int? { 30_000 }

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<[String]> {
        try await FleetCoordinator(operations).becomeRoot(at: addresses, isForced: isForced == true, caller)
    }
}

/// Gives an empty cluster that is to become the root a page of the settings.
struct SeedRootCall: ShardCall {
    static let name = "seed-root"

    var cursor: SettingsCursor
    var page: WireBytes

    /// - Returns: The cursor for the next page, or nil if the cluster is the root already.
    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> SettingsCursor? {
        try await operations.authenticator.authorizeAdmin(caller)
        let fleet = try operations.fleetView.requireFleet()
        guard !operations.fleetView.isListed(in: fleet) else { return nil }
        if fleet.settingsCursor == cursor {
            let command = try AdoptSettingsCommand(
                page.settingsPage(), adoptedPages: fleet.adoptedPages, isRestored: true)
            try await FleetCoordinator(operations).commit(.adopt(command))
        }
        return operations.service.fleet()?.settingsCursor
    }
}

/// Has a shard remove the stray rows that it has kept for an operator.
struct DiscardStrayRowsCall: ShardCall {
    static let name = "discard-stray-rows"

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> NoReply {
        try await operations.authenticator.authorizeAdmin(caller)
        if operations.service.fleet()?.recovery.keepsStrayRows == true {
            try await FleetCoordinator(operations).commit(.recovery(.discardStrayRows))
        }
        return NoReply()
    }
}

extension FleetCoordinator {
    static let describeMilliseconds = 2_000

    /// Gives a shard's place to a cluster that was restored from its backup, or gives the shard new addresses.
    /// - Parameter isForced: Whether to give up the data of a listed cluster that still answers.
    /// - Returns: Warnings, which name what the cluster lacks.
    public func replaceShard(
        _ name: String, at given: [String], isForced: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        let addresses = try Self.validated(name, given)
        try await operations.authenticator.authorizeAdmin(caller)
        if try name == fleetView.requireFleet().map.root {
            let restored = try await describe(name, at: addresses)
            // The restored root checks too, but may not reach the former one.
            if restored.identity != service.clusterIdentity() {
                try restored.requireSupported("that cluster")
                try await checkFormerCluster(of: name, yieldsTo: restored.identity, isForced: isForced)
            }
            return try await replaceRoot(ReplaceRootCall(addresses: addresses, isForced: isForced), as: caller)
        }
        let taken = try await takeIn(name, at: addresses, isForced: isForced, caller)
        return await fillVacancies(after: taken)
    }

    /// Discards the stray rows that a shard has kept. It is no part of a replacement, whose retry would otherwise
    /// discard what the first attempt has kept.
    public func discardStrayRows(
        of name: String, at given: [String], _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        let addresses = try Self.validated(name, given)
        let shard = try await listedShard(name, caller)
        guard try await describe(name, at: addresses).identity == shard.identity else {
            throw OperationError(
                .conflict("the cluster at these addresses does not serve as shard '\(name)', so nothing was discarded"))
        }
        _ = try await operations.ask(name, DiscardStrayRowsCall(), as: .fleet, at: addresses)
        return Stamped(value: [], stamp: try await operations.barrier(.linearizable, caller))
    }

    /// Lists a cluster that has the data of a shard other than the root.
    func takeIn(
        _ name: String, at addresses: [String], isForced: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        try await authorizeAtRoot(caller)
        let wasOpen = service.keyRing().mode != .required
        try await recoverEntry(of: name, at: addresses)
        let former = try await listedShard(name, .fleet)
        let restored = try await describe(name, at: addresses)
        try requireSharedKey(on: restored)
        let running = try await checkFormerCluster(of: name, yieldsTo: restored.identity, isForced: isForced)
        if restored.identity != former.identity { try restored.requireSupported("that cluster") }
        if try fleetView.requireFleet().recovery.awaited.contains(name) {
            try await mergeSettings(of: name, restored, at: addresses)
            try await mergeMap(of: name, restored)
        }
        let settlement =
            restored.identity == former.identity
            ? .ended : try await settleMove(beforeReplacing: name, by: restored.map)
        let identity = settlement.listed(restored.identity)
        let map = try fleetView.requireFleet().map
        if identity != Shard.vacancy { try requireNothingNewer(on: restored) }
        try await operations.requireResidency(of: restored.regions, on: name, under: map)
        // The merge may have brought keys, which the root did not require when it authorized the caller.
        let listed = try await listShard(name, identity, addresses, isReplacement: true, wasOpen ? .fleet : caller)
        return await listed.with(
            Self.losses(of: name, since: restored.map ?? map, now: map) + settlement.warnings
                + dismiss(name, at: running))
    }

    /// Gives the place of a shard that is lost without a backup to an empty cluster.
    /// - Parameters:
    ///   - key: An administrator's key of that cluster, if it requires one.
    ///   - isForced: Whether to replace a root that may not learn of it. A cluster that responds is never replaced.
    /// - Returns: Warnings, which name the subtrees that are empty now.
    public func replaceLostShard(
        _ name: String, at given: [String], key: String?, isForced: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        let addresses = try Self.validated(name, given)
        try await operations.authenticator.authorizeAdmin(caller)
        let isRoot = try name == fleetView.requireFleet().map.root
        if !isRoot { _ = try await listedShard(name, caller) }
        if try await !runningNodes(of: name).isEmpty {
            // An earlier attempt may have come this far.
            if try fleetView.requireFleet().shard(named: name)?.addresses == addresses {
                return try await replaceShard(name, at: addresses, caller)
            }
            throw OperationError(
                .conflict("shard '\(name)' still responds; to keep its data, add the new cluster and move its subtrees")
            )
        }
        if isRoot { return try await replaceLostRoot(name, at: addresses, key: key, isForced: isForced) }
        let wasAwaited = try fleetView.requireFleet().recovery.awaited.contains(name)
        let cluster = try await probe(addresses, key: key)
        let settlement = try await settleMove(beforeReplacing: name, by: nil)
        let map = try fleetView.requireFleet().map
        try await operations.requireResidency(of: cluster.regions, on: name, under: map)
        let identity = try await join(addresses, as: name, key: key)
        var losses = map.placements.filter { $0.shard == name }.map { "\($0.subtree) has lost all its data" }
        if wasAwaited {
            losses.append(
                "the restored root has not heard from shard '\(name)', so a subtree that moved there after the root's "
                    + "backup is lost, or is served as it was before that move; if the shard's data turns up, use "
                    + "`mneme restore --standalone` on it, export the subtree, and import it")
        }
        let listed = try await listShard(name, settlement.listed(identity), addresses, isReplacement: true, caller)
        return await fillVacancies(after: listed.with(losses + settlement.warnings))
    }

    private func listedShard(_ name: String, _ caller: Caller) async throws(OperationError) -> Shard {
        try await authorizeAtRoot(caller)
        guard let shard = try fleetView.requireFleet().shard(named: name) else {
            throw OperationError(.notFound("the fleet has no shard '\(name)'; `mneme fleet status` lists the shards"))
        }
        return shard
    }

    /// Learns of a shard that joined after this root's backup. Their maps can be merged only until the next move.
    private func recoverEntry(of name: String, at addresses: [String]) async throws(OperationError) {
        let fleet = try fleetView.requireFleet()
        guard fleet.shard(named: name) == nil, fleet.recovery.recoveredMapVersion == fleet.map.version,
            try await operations.readMove(.fleet, { reader throws(StoreError) in try reader.runningMove() }) == nil,
            let cluster = await operations.askNodes(of: name, at: addresses, Self.briefDescription).first?.reply
        else { return }
        try await mergeSettings(of: name, cluster, at: addresses)
    }

    /// Throws if taking a cluster in would undo a move, or end its authentication.
    private func requireNothingNewer(on cluster: ClusterProfile) throws(OperationError) {
        let fleet = try fleetView.requireFleet()
        if let map = cluster.map, map.version > fleet.map.version || map.conflicts(with: fleet.map) {
            throw OperationError(
                .conflict(
                    "this cluster knows move \(map.version), which the root lacks; take in another backup or an empty "
                        + "cluster, and import this one's data after `mneme restore --standalone`"))
        }
        if fleet.recovery.lacks(version: cluster.settingsVersion), cluster.requiresKeys == true,
            !operations.authenticator.requiresAuthentication(service.keyRing())
        {
            throw OperationError(
                .conflict("this cluster requires keys, but the restored root does not; first run `mneme keys create`"))
        }
    }

    // MARK: The former cluster

    static let briefDescription = DescribeCall(timeoutMilliseconds: describeMilliseconds)

    /// Returns the nodes that serve as the shard, named by their addresses.
    private func runningNodes(
        of name: String, except identity: UInt64? = nil
    ) async throws(OperationError) -> [ShardPart<ClusterProfile>] {
        guard let shard = try fleetView.requireFleet().shard(named: name) else { return [] }
        let addresses = Set(options.shardAddresses.addresses(of: shard) + shard.addresses).sorted()
        // The wait outlasts an election, so that a cluster which is only busy does not count as lost.
        return await operations.askNodes(of: name, at: addresses, DescribeCall(timeoutMilliseconds: 5_000)).filter {
            $0.reply.identity != identity && $0.reply.isListed != false
        }
    }

    /// Throws if another cluster still serves as the shard, unless the replacement is forced.
    /// - Returns: The addresses of that cluster.
    @discardableResult
    private func checkFormerCluster(
        of name: String, yieldsTo identity: UInt64, isForced: Bool
    ) async throws(OperationError) -> [String] {
        let running = try await runningNodes(of: name, except: identity)
        if let address = running.first(where: { !$0.reply.isSupported })?.shard {
            throw OperationError(
                .conflict(
                    "shard '\(name)' still responds at \(address), and its release could go on taking writes after a "
                        + "replacement; stop it first"))
        }
        guard let address = running.first?.shard, !isForced else { return running.map(\.shard) }
        throw OperationError(
            .conflict(
                "shard '\(name)' still responds at \(address), and a replacement would lose what it has stored since "
                    + "the backup; stop it first, or use --force. To try a backup beside the fleet, use "
                    + "`mneme restore` with --rehearsal or --standalone"))
    }

    /// Throws if the former root could serve without learning of its replacement.
    private func requireUpgradedFleet() async throws(OperationError) {
        let fleet = try fleetView.requireFleet()
        let running = await operations.askOthers(of: fleet, within: Self.describeMilliseconds) {
            DescribeCall(timeoutMilliseconds: $0)
        }.filter { $0.value.identity == fleet.shard(named: $0.key)?.identity }
        let earlier = running.filter { !$0.value.isSupported }.keys.min()
        let isRehearsal = fleet.ownShard?.addresses == [Shard.unknownAddress]
        guard earlier != nil || !(fleet.recovery.isRootUpgraded || isRehearsal) else { return }
        let cause = earlier.map { "shard '\($0)' runs" } ?? "this fleet may have a node of"
        throw OperationError(
            .conflict(
                "\(cause) an earlier release, so the former root could take writes that the fleet never sees; make "
                    + "sure that its nodes never start again, then run "
                    + "`mneme fleet replace \(fleet.shardName.shellWord) URLS --force`"
            ))
    }

    /// Tells a running cluster that it has been replaced, and returns a warning about it.
    private func dismiss(_ name: String, at addresses: [String]) async -> [String] {
        guard let address = addresses.first else { return [] }
        _ = await operations.askNodes(of: name, at: addresses, MembershipCall())
        return [
            "what the former cluster at \(address) has stored since the backup is no longer served; "
                + "stop it, and use `mneme restore --standalone` on its directory to export that"
        ]
    }

    // MARK: The root

    private func replaceRoot(
        _ call: ReplaceRootCall, as caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        var replaced = try await operations.ask(fleetView.requireFleet().map.root, call, as: caller, at: call.addresses)
        replaced.stamp?.appliedIndex = try await operations.barrier(.linearizable, caller).appliedIndex
        return replaced
    }

    /// Makes an empty cluster a copy of the root that has only this shard's settings, and takes it in.
    private func replaceLostRoot(
        _ name: String, at addresses: [String], key: String?, isForced: Bool
    ) async throws(OperationError) -> Stamped<[String]> {
        // An earlier attempt may have made it that copy.
        if await operations.askNodes(of: name, at: addresses, Self.briefDescription).isEmpty {
            _ = try await probe(addresses, key: key)
            _ = try await join(addresses, as: name, key: key)
        }
        _ = try await describe(name, at: addresses)
        // This cluster may be a restored copy, which the new root would not find in order to take its keys.
        try await sendSettings(toRootAt: addresses)
        let replaced = try await replaceRoot(ReplaceRootCall(addresses: addresses, isForced: isForced), as: .fleet)
        return replaced.with(["the namespaces that no other shard owns have lost all their data"] + replaced.value)
    }

    private func sendSettings(toRootAt addresses: [String]) async throws(OperationError) {
        var cursor: SettingsCursor? = SettingsCursor(version: 0)
        while let after = cursor {
            let page = try await operations.readEvenIfUnlisted("settings") { reader throws(StoreError) in
                try reader.settings(after: after)
            }
            guard let page else { return }
            let call = SeedRootCall(cursor: after, page: WireBytes(page.bytes))
            cursor = try await operations.ask(fleetView.requireFleet().map.root, call, as: .fleet, at: addresses)
        }
    }

    /// Lists this cluster as the root. A restored one first takes the newest map and settings that another shard has,
    /// so that it serves no subtree that has moved away, and accepts no revoked key.
    fileprivate func becomeRoot(
        at addresses: [String], isForced: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        try await operations.authenticator.authorizeAdmin(caller)
        await confirmMembership()
        let old = try fleetView.requireFleet()
        let identity = service.clusterIdentity()
        let name = old.shardName
        var warnings: [String] = []
        if !fleetView.isListed(in: old) {
            await recordReplacement()
            var running = try await checkFormerCluster(of: name, yieldsTo: identity, isForced: isForced)
            let map = try await recoverSettings() ?? old.map
            if try fleetView.requireFleet().ownShard != old.ownShard {
                running += try await checkFormerCluster(of: name, yieldsTo: identity, isForced: isForced)
            }
            if !isForced { try await requireUpgradedFleet() }
            let root = Shard(name: name, number: 1, identity: identity, addresses: addresses)
            try await commit(.recovery(.becomeRoot(root, map)))
            warnings = await dismiss(name, at: running)
        }
        let listed = try await listShard(name, identity, addresses, isReplacement: true, .fleet)
        let fleet = try fleetView.requireFleet()
        warnings += Self.losses(of: name, since: old.map, now: fleet.map)
        if let problem = fleetView.recoveryProblem(fleet) { warnings.append(problem) }
        do { try await operations.requireResidency(on: name, under: fleet.map) } catch {
            guard case .conflict(let text) = error.reason else { throw error }
            warnings.append(text)
        }
        return listed.with(warnings)
    }

    /// Takes the newest settings of the shards that answer, and returns the newest map of those that they list.
    private func recoverSettings() async throws(OperationError) -> FleetMap? {
        while true {
            let fleet = try fleetView.requireFleet()
            let answers = await operations.askOthers(of: fleet, within: Self.describeMilliseconds) {
                DescribeCall(timeoutMilliseconds: $0)
            }
            let known = fleet.shards.compactMap { shard in answers[shard.name].map { (shard: shard, cluster: $0) } }
            if let newest = known.max(by: { $0.cluster.settingsVersion < $1.cluster.settingsVersion }) {
                while try await pullSettings(from: newest.shard) {}
            }
            // The settings may name shards and addresses that the backup lacks.
            guard try fleetView.requireFleet().shards == fleet.shards else { continue }
            return known.filter { $0.cluster.identity == $0.shard.identity }.compactMap(\.cluster.map)
                .max { $0.version < $1.version }
        }
    }

    static func losses(of shard: String, since old: FleetMap, now new: FleetMap) -> [String] {
        new.placements.filter { $0.shard == shard && old.sources(of: $0.subtree) != [shard] }.map {
            "\($0.subtree) moved to shard '\(shard)' after this backup, so its data is missing; to get it back, use "
                + "`mneme restore --standalone` on a backup of \(old.sources(of: $0.subtree).joined(separator: ", ")), "
                + "export the subtree from that copy, and import it"
        }
    }
}
