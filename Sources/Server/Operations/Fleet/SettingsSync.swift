// Bringing the root's settings to the other shards.
//
// Shards always pull. Each leader keeps a long poll open, and after a change that a caller waits for, the root also asks
// every shard to pull at once. A shard needs the root for nothing else.

/// Asks for the settings after a cursor, and waits a while if there are none.
struct SettingsCall: ShardCall {
    static let name = "settings"
    private static let checkPause = Duration.milliseconds(200)

    var cursor: SettingsCursor
    var waitMilliseconds: Int
    /// The identity of a cluster that is not its shard yet. It gets nothing until the root lists it.
    var applicant: UInt64?
    var timeoutMilliseconds: Int? { waitMilliseconds + 5_000 }

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> WireBytes? {
        try caller.authorize(.admin)
        let deadline = ContinuousClock.now + .milliseconds(waitMilliseconds)
        while !hasNews(operations.service.fleet()), ContinuousClock.now < deadline {
            guard caller.client?.hasLeft != true, caller.client?.isEnding != true else { return nil }
            do { try await Task.sleep(for: Self.checkPause) } catch { return nil }
        }
        try await operations.barrier(.linearizable, caller)
        guard hasNews(operations.service.fleet()) else { return nil }
        do throws(ServiceError) {
            return try await operations.service.read { (reader) throws(StoreError) in
                try reader.settings(after: cursor).map { WireBytes($0.bytes) }
            }
        } catch {
            throw operations.failure(error, during: "settings")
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

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> NoReply {
        try caller.authorize(.admin)
        while let fleet = operations.service.fleet(), fleet.settingsVersion < version {
            let root = Shard(name: fleet.map.root, number: 1, identity: rootIdentity, addresses: rootAddresses)
            guard try await operations.pullSettings(from: root) else { break }
        }
        try operations.requireListed()
        guard operations.service.fleet()?.settingsVersion ?? 0 >= version else {
            throw .unavailable("the root's addresses lead to a cluster with older settings; stop the former root")
        }
        return NoReply()
    }
}

extension MemoryOperations {
    private static let longPollMilliseconds = 10_000
    /// How long a change of the settings waits for the other shards.
    private static let spreadMilliseconds = 3_000
    private static let concurrentCallsMax = 64

    /// Keeps this shard's settings up to date while this node leads it. Runs until the task is cancelled.
    public func followRoot(isLeader: @Sendable () -> Bool) async {
        while !Task.isCancelled {
            let next = ContinuousClock.now + .seconds(1)
            do throws(OperationError) {
                if let fleet = service.fleet(), !fleet.isRoot, let root = fleet.shard(named: fleet.map.root),
                    isLeader(),
                    try await pullSettings(from: root, waitMilliseconds: Self.longPollMilliseconds)
                {
                    continue
                }
            } catch {
                options.logger.debug("this shard goes on with its last settings: \(error)")
            }
            do { try await Task.sleep(until: next) } catch { return }
        }
    }

    /// Fetches one page of settings, and commits it unless another node was faster.
    /// - Returns: False if there was none.
    public func pullSettings(from shard: Shard, waitMilliseconds: Int = 0) async throws(OperationError) -> Bool {
        guard let fleet = service.fleet() else { return false }
        var call = SettingsCall(cursor: fleet.settingsCursor, waitMilliseconds: waitMilliseconds)
        if !isListed(in: fleet), !fleet.isRoot { call.applicant = service.clusterIdentity() }
        let addresses = options.shardAddresses.addresses(of: shard)
        guard let reply = try await ask(shard.name, call, as: .fleet, at: addresses) else { return false }
        let page: SettingsPage
        do { page = try SettingsPage(bytes: reply.bytes) } catch {
            throw .unavailable("this node cannot read the fleet's settings (\(error)); upgrade it")
        }
        // A page that has been overtaken during a long poll is not worth a log entry.
        guard service.fleet()?.adoptedPages == fleet.adoptedPages else { return true }
        try await adopt(AdoptSettingsCommand(page, adoptedPages: fleet.adoptedPages, isRestored: !isListed(in: fleet)))
        return true
    }

    func adopt(_ command: AdoptSettingsCommand) async throws(OperationError) {
        let envelope = CommandEnvelope(timeNanoseconds: now().nanoseconds, command: .fleet(.adopt(command)))
        do { _ = try await service.submit(envelope, timeoutMilliseconds: options.writeTimeoutMilliseconds) } catch {
            throw failure(error, during: "settings")
        }
    }

    /// Waits until the other shards have committed the settings that this root has.
    /// - Returns: The names of those that have not confirmed that in time.
    func spreadSettings(_ caller: Caller) async -> [String] {
        guard let fleet = service.fleet(), fleet.isRoot, let root = fleet.ownShard else { return [] }
        let replies = await askOthers(of: fleet, within: caller.milliseconds(atMost: Self.spreadMilliseconds)) {
            CatchUpCall(
                version: fleet.settingsVersion, rootIdentity: root.identity, rootAddresses: root.addresses,
                timeoutMilliseconds: $0)
        }
        return fleet.shards.map(\.name).filter { $0 != fleet.shardName && replies[$0] == nil }
    }

    /// Makes a call on every other shard, and returns the replies that arrive in time.
    /// - Parameter call: Is given the milliseconds that are left.
    func askOthers<Call: ShardCall>(
        of fleet: FleetState, within milliseconds: Int, _ call: (Int) -> Call
    ) async -> [String: Call.Reply] {
        let deadline = ContinuousClock.now + .milliseconds(milliseconds)
        // The result is a struct, because an optimized build crashed on a tuple.
        return await withTaskGroup(of: ShardPart<Result<Call.Reply, OperationError>>.self) { group in
            var parts: [ShardPart<Result<Call.Reply, OperationError>>] = []
            for (offset, shard) in fleet.shards.map(\.name).filter({ $0 != fleet.shardName }).enumerated() {
                if offset >= Self.concurrentCallsMax, let part = await group.next() { parts.append(part) }
                let left = Int((deadline - .now) / .milliseconds(1))
                guard left > 0 else { break }
                let call = call(left)
                group.addTask { await self.part(of: shard, call, as: .fleet) }
            }
            for await part in group { parts.append(part) }
            var replies: [String: Call.Reply] = [:]
            for part in parts { if case .success(let reply) = part.reply { replies[part.shard] = reply } }
            return replies
        }
    }
}
