// Bringing the root's settings to the other shards.
//
// Shards always pull. Each leader keeps a long poll open, and after a change that a caller waits for, the root also asks
// every shard to pull at once. A shard needs the root for nothing else.

import Retry

/// Asks for the settings after a cursor, and waits a while if there are none.
struct SettingsCall: ShardCall {
    static let name = "settings"
    private static let checkPause = Duration.milliseconds(200)

    var cursor: SettingsCursor
    var waitMilliseconds: Int
    /// The identity of a cluster that is not its shard yet. It gets nothing until the root lists it.
    var applicant: UInt64?
    /// The shard that asks.
    var shard: String?
    /// The identity of a cluster that has been told of its replacement. An operator may have taken it back.
    var replaced: UInt64?
    var timeoutMilliseconds: Int? { waitMilliseconds + 5_000 }

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> WireBytes? {
        try caller.authorize(.admin)
        let deadline = ContinuousClock.now + .milliseconds(waitMilliseconds)
        while !hasNews(operations.service.fleet()), ContinuousClock.now < deadline {
            // An empty reply would confirm the asker's settings.
            let interrupted = OperationError.unavailable("the wait for the fleet's settings was interrupted")
            guard caller.client?.hasLeft != true, caller.client?.isEnding != true else { throw interrupted }
            do { try await Task.sleep(for: Self.checkPause) } catch { throw interrupted }
        }
        try await operations.barrier(.linearizable, caller)
        if let fleet = operations.service.fleet(), fleet.isRoot {
            try operations.fleetView.requireListed()
            let isTakenBack = fleet.shards.contains { $0.identity == replaced }
            if applicant == nil,
                (fleet.recovery.lacks(version: cursor.version) && !isTakenBack)
                    || fleet.recovery.unmerged.contains(shard ?? "")
            {
                throw .unavailable("the restored root has not merged this shard's settings into its own yet")
            }
        }
        guard hasNews(operations.service.fleet()) else { return nil }
        return try await operations.readEvenIfUnlisted("settings") { (reader) throws(StoreError) in
            try reader.settings(after: cursor).map { WireBytes($0.bytes) }
        }
    }

    private func hasNews(_ fleet: FleetState?) -> Bool {
        guard let fleet, cursor.isBehind(fleet.settingsVersion) else { return false }
        return applicant == nil || fleet.shards.contains { $0.identity == applicant }
    }
}

/// Has a shard pull the settings, and returns once it has committed this version and serves.
struct CatchUpCall: ShardCall {
    static let name = "catch-up"

    var version: UInt64
    /// The root's cluster, which the shard does not know yet if that has just been replaced.
    var rootIdentity: UInt64
    var rootAddresses: [String]
    var timeoutMilliseconds: Int?

    init(to root: FleetState, within milliseconds: Int) {
        version = root.settingsVersion
        timeoutMilliseconds = milliseconds
        rootIdentity = root.ownShard?.identity ?? 0
        rootAddresses = root.ownShard?.addresses ?? []
    }

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> NoReply {
        try caller.authorize(.admin)
        while let fleet = operations.service.fleet(), fleet.settingsVersion < version {
            let root = Shard(name: fleet.map.root, number: 1, identity: rootIdentity, addresses: rootAddresses)
            guard try await FleetCoordinator(operations).pullSettings(from: root) else { break }
        }
        try operations.fleetView.requireListed()
        guard operations.service.fleet()?.settingsVersion ?? 0 >= version else {
            throw .unavailable("the root's addresses lead to a cluster with older settings; stop the former root")
        }
        if let fleet = operations.service.fleet(), fleet.shard(named: fleet.map.root)?.identity != rootIdentity {
            throw .unavailable("this shard follows another root; stop the former one")
        }
        return NoReply()
    }
}

extension WireBytes {
    func settingsPage() throws(OperationError) -> SettingsPage {
        do { return try SettingsPage(bytes: bytes) } catch {
            throw .unavailable("this node cannot read the fleet's settings (\(error)); upgrade it")
        }
    }
}

extension FleetCoordinator {
    private static let longPollMilliseconds = 10_000
    private static let policyCheckInterval = Duration.seconds(10)

    /// Keeps this shard's settings up to date while this node leads it, or always if it limits the staleness of keys.
    /// On the root, it reconciles the shards and their policies instead. Runs until the task is cancelled.
    public func followRoot(isLeader: @Sendable () -> Bool) async {
        let limitsStaleness = options.auth.keyStalenessSecondsMax != nil
        var isConfirmed = false
        var nextPolicyCheck = ContinuousClock.now
        while !Task.isCancelled {
            let next = ContinuousClock.now + .seconds(1)
            let wait = limitsStaleness && !isConfirmed ? 0 : Self.longPollMilliseconds
            isConfirmed = false
            await recordReplacement()
            if service.fleet()?.isRoot == true, isLeader() {
                await recordRootUpgrade()
                await reconcileShards()
                if ContinuousClock.now >= nextPolicyCheck {
                    await adoptSpanningPolicies()
                    nextPolicyCheck = .now + Self.policyCheckInterval
                }
            }
            do throws(OperationError) {
                if let fleet = service.fleet(), !fleet.isRoot, let root = fleet.shard(named: fleet.map.root),
                    limitsStaleness || isLeader()
                {
                    isConfirmed = try await !pullSettings(from: root, waitMilliseconds: wait)
                    if !isConfirmed || wait == 0 { continue }
                }
            } catch {
                options.logger.debug("this shard goes on with its last settings: \(error)")
            }
            guard await Task.pause(for: next - .now) else { return }
        }
    }

    /// Fetches one page of settings, and commits it unless another node was faster.
    /// - Returns: False if there was none.
    public func pullSettings(from shard: Shard, waitMilliseconds: Int = 0) async throws(OperationError) -> Bool {
        guard let fleet = service.fleet() else { return false }
        var call = SettingsCall(
            cursor: fleet.settingsCursor, waitMilliseconds: waitMilliseconds, shard: fleet.shardName)
        let isCopy = fleet.ownShard?.identity != service.clusterIdentity()
        if fleetView.isReplaced(in: fleet) { call.replaced = service.clusterIdentity() }
        if isCopy, !fleet.isRoot { call.applicant = service.clusterIdentity() }
        let addresses = options.shardAddresses.addresses(of: shard)
        // The reply may be delayed, so it counts from the earliest time at which it can have been sent.
        let earliestReply = operations.now().nanoseconds + Int64(waitMilliseconds) * 1_000_000
        guard let page = try await settingsPage(call, from: shard.name, at: addresses) else {
            fleetView.settingsConfirmation.nanoseconds.store(earliestReply, ordering: .relaxed)
            return false
        }
        // Apply must know of a replacement before the page that takes this cluster back.
        await recordReplacement()
        // A page that has been overtaken during a long poll is not worth a log entry.
        guard service.fleet()?.adoptedPages == fleet.adoptedPages else { return true }
        try await commit(
            .adopt(AdoptSettingsCommand(page, adoptedPages: fleet.adoptedPages, isRestored: isCopy || fleet.isRoot)))
        return true
    }

    func settingsPage(
        _ call: SettingsCall, from shard: String, at addresses: [String]?
    ) async throws(OperationError) -> SettingsPage? {
        try await operations.ask(shard, call, as: .fleet, at: addresses)?.settingsPage()
    }

    /// Proposes a command without a key, whether or not this cluster is listed.
    func commit(_ command: FleetCommand) async throws(OperationError) {
        let envelope = CommandEnvelope(timeNanoseconds: operations.now().nanoseconds, command: .fleet(command))
        do { _ = try await service.submit(envelope, timeoutMilliseconds: options.writeTimeoutMilliseconds) } catch {
            throw operations.failure(error, during: "settings")
        }
    }

    /// Waits until the other shards have committed the settings that this root has.
    /// - Returns: The names of those that have not confirmed that in time.
    /// - Throws: If a shard says that this root has been replaced, so that the change will never be in force.
    func spreadSettings(_ caller: Caller) async throws(OperationError) -> [String] {
        await reconcileShards()
        guard let fleet = service.fleet(), fleet.isRoot else { return [] }
        let shards = fleet.otherShardNames.filter { !fleet.recovery.unmerged.contains($0) }
        let replies = await operations.collectReplies(
            from: shards, within: caller.milliseconds(atMost: MemoryOperations.spreadMilliseconds)
        ) {
            CatchUpCall(to: fleet, within: $0)
        }
        try fleetView.requireListed()
        return fleet.otherShardNames.filter { replies[$0] == nil }
    }
}
