// Founding a fleet, and adding and removing its shards. Each can be repeated after a crash.

import MnemeHTTPClient

/// What a node says about its cluster before the root lists that as a shard.
struct ClusterProfile: Codable, Sendable {
    var identity: UInt64
    var settingsVersion: UInt64
    /// Nil outside a fleet.
    var map: FleetMap?
    /// The region of each member.
    var regions: [String?]
    var requiresKeys: Bool?
    /// Whether the node runs with `--api-key-file`.
    var hasSharedKey: Bool?
    /// Whether its own settings list another cluster for its shard, and whether it serves as that shard.
    var isCopy: Bool?
    var isListed: Bool?
    var recoveryProblem: String?
    var featureLevel: UInt16?
    /// The version of the settings by which it knows that it has been replaced.
    var replacedVersion: UInt64?

    /// Whether the cluster has `FeatureLevel.min`. One that lacks it could drop the only copy of rows that it no longer
    /// owns, go on serving after its replacement, or fail to read the fleet's settings.
    var isSupported: Bool { featureLevel ?? 0 >= FeatureLevel.min }

    /// - Parameter name: What the error calls the cluster.
    func requireSupported(_ name: String) throws(OperationError) {
        guard !isSupported else { return }
        throw OperationError(
            .conflict("\(name) is below feature level \(FeatureLevel.min); upgrade all its nodes first, and try again"))
    }

    init(of operations: MemoryOperations) async {
        let service = operations.service
        let fleet = operations.service.fleet()
        identity = service.clusterIdentity()
        settingsVersion = fleet?.settingsVersion ?? 0
        // A node routes by a map that it has only heard of, so a restored root must take that one too.
        map = fleet.map { operations.fleetView.isListed(in: $0) ? operations.fleetView.newestMap(of: $0) : $0.map }
        requiresKeys = operations.authenticator.requiresAuthentication(service.keyRing())
        hasSharedKey = operations.options.auth.sharedKeyHash != nil
        isCopy = fleet?.ownShard?.identity != identity
        isListed = fleet.map(operations.fleetView.isListed)
        recoveryProblem = fleet.flatMap(operations.fleetView.recoveryProblem)
        featureLevel = service.featureLevel()
        if isListed == false { replacedVersion = fleet.map(operations.fleetView.replacedVersion) }
        regions = await operations.memberRegions()
    }
}

/// Fails unless the cluster could join the fleet. It changes nothing.
struct ProbeCall: ShardCall {
    static let name = "probe"
    static let isOpenToAdministrators = true

    /// Nil if the fleet has not been founded yet.
    var fleet: UInt64?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> ClusterProfile {
        _ = try await FleetCoordinator(operations).prepareToEnter(caller)
        let obstacle = try await operations.readEvenIfUnlisted("probe") {
            (reader) throws(StoreError) in
            try reader.obstacle(toJoining: fleet)
        }
        if let obstacle { throw OperationError(.conflict(obstacle)) }
        return await ClusterProfile(of: operations)
    }
}

/// Makes an empty cluster a shard. It serves nothing until the root has listed it.
struct JoinCall: ShardCall {
    static let name = "join"
    static let isOpenToAdministrators = true

    var state: WireBytes
    /// The root's retention, with which the shard starts.
    var limits: CapacityCommand?

    /// - Returns: The cluster's identity.
    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> UInt64 {
        let identity = try await FleetCoordinator(operations).prepareToEnter(caller)
        let state: FleetState
        do { state = try FleetState(bytes: self.state.bytes) } catch {
            throw .unavailable("this cluster cannot read the state of the fleet (\(error)); upgrade it")
        }
        if let limits, operations.service.fleet() == nil {
            // Only an empty cluster may get other limits, because lower ones drop history.
            _ = try await ProbeCall(fleet: state.id).run(on: operations, as: caller)
            let own = try await operations.readMove(caller) { reader throws(StoreError) in try reader.limitsCommand() }
            if limits.values != own.values { _ = try await operations.setRetention(limits, caller) }
        }
        _ = try await operations.submitCounting(
            .fleet(.enter(EnterFleetCommand(state))), caller, needs: .admin, at: operations.now())
        return identity
    }
}

/// Asks which cluster answers for a shard, and what it knows. A cluster that is not listed answers too.
struct DescribeCall: ShardCall {
    static let name = "describe"
    var timeoutMilliseconds: Int?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> ClusterProfile {
        try await operations.barrier(.linearizable, caller)
        // A restored cluster chooses its identity shortly after its first election.
        do { _ = try await operations.waitForWatchedCluster(caller) } catch {
            throw .unavailable("the cluster has not chosen its identity yet; try again")
        }
        return await ClusterProfile(of: operations)
    }
}

extension FleetCoordinator {
    /// Makes this cluster, with all its data, the root of a new fleet.
    public func foundFleet(
        as name: String, at given: [String], _ caller: Caller
    ) async throws(OperationError) -> Stamped<Int> {
        let addresses = try Self.validated(name, given)
        let identity = try await prepareToEnter(caller)
        let root = Shard(name: name, number: 1, identity: identity, addresses: addresses)
        if let fleet = service.fleet(), fleet.isRoot, fleet.ownShard == root { return Stamped(value: 0) }
        let state = FleetState(
            id: options.random(), secret: SHA256Digest.of(Array(PresentedCredentials.generateSecret().utf8)),
            shardName: name,
            shards: [root], map: FleetMap(root: name), settingsVersion: 1, isUpgraded: true)
        return try await operations.submitCounting(
            .fleet(.enter(EnterFleetCommand(state))), caller, needs: .admin, at: operations.now())
    }

    /// Makes an empty cluster a shard. It then has the fleet's keys instead of its own.
    /// - Parameters:
    ///   - key: An administrator's key of that cluster, if it requires one.
    ///   - isDryRun: Whether to only check the cluster, which also works before the fleet is founded.
    public func addShard(
        _ name: String, at given: [String], key: String?, isDryRun: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Int> {
        let addresses = try Self.validated(name, given)
        try await authorizeAtRoot(caller)
        let known = try (isDryRun ? service.fleet() : fleetView.requireFleet())?.shard(named: name)
        var identity: UInt64
        if let known {
            // An earlier attempt may have come this far, and the cluster may have the fleet's keys already.
            guard known.addresses == addresses else { throw OperationError(.conflict(Shard.takenText(name))) }
            identity = try await describe(name, at: addresses).identity
        } else {
            try await requireRecovered()
            identity = try await probe(addresses, key: key).identity
        }
        guard !isDryRun else { return Stamped(value: 0) }
        if known == nil { identity = try await join(addresses, as: name, key: key) }
        return try await listShard(name, identity, addresses, isReplacement: false, caller)
    }

    /// Removes a shard that owns nothing. Its cluster need not respond if the root has its tombstones.
    /// - Parameter isForced: Whether to give up the tombstones if they cannot be copied.
    public func removeShard(
        _ name: String, isForced: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Int> {
        try Self.validate(shardName: name)
        try await authorizeAtRoot(caller)
        try await requireRecovered(and: [name])
        let map = try fleetView.requireFleet().map
        do { try await inheritDeletions(of: name, under: map) } catch {
            let problem =
                "the root lacks the ids that were deleted or erased on shard '\(name)' (\(error.moveDelay)); start the "
                + "shard, or use --force, after which an import can bring those memories back"
            guard isForced else { throw OperationError(.conflict(problem)) }
        }
        let command = ListShardCommand(removing: name)
        return try await operations.submitCounting(
            .fleet(.listShard(command)), caller, needs: .admin, at: operations.now())
    }

    /// Sends a cluster the fleet's secret and map, and returns its identity.
    func join(_ addresses: [String], as name: String, key: String?) async throws(OperationError) -> UInt64 {
        let state = try fleetView.requireFleet().firstState(of: name)
        let limits = try await operations.readEvenIfUnlisted("join") { reader throws(StoreError) in
            try reader.limitsCommand()
        }
        return try await operations.askCluster(
            at: addresses, JoinCall(state: WireBytes(state.bytes), limits: limits), key: key)
    }

    /// Lists a cluster as a shard, and waits until all its nodes serve.
    func listShard(
        _ name: String, _ identity: UInt64, _ addresses: [String], isReplacement: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Int> {
        let shard = Shard(name: name, number: 0, identity: identity, addresses: addresses)
        let listed = try await operations.submitCounting(
            .fleet(.listShard(ListShardCommand(shard, isReplacement: isReplacement))), caller, needs: .admin,
            at: operations.now())
        // Each node answers after a read barrier, so it has applied the entry that lists its cluster.
        _ = await operations.askNodes(of: name, at: addresses, Self.briefDescription)
        return listed
    }

    // MARK: Checks of another cluster

    /// Checks that the addresses are those of one cluster that can join this fleet.
    func probe(_ addresses: [String], key: String?) async throws(OperationError) -> ClusterProfile {
        guard key?.utf8.allSatisfy(ASCII.isVisible) != false else {
            throw .invalid("key must consist of visible ASCII characters")
        }
        let call = ProbeCall(fleet: service.fleet()?.id)
        let cluster = try await profile(at: addresses) { (address) throws(OperationError) in
            do throws(OperationError) { return try await operations.askCluster(at: [address], call, key: key) } catch {
                throw Self.explained(error)
            }
        }
        guard cluster.identity != service.clusterIdentity() else {
            throw OperationError(.conflict("these are this cluster's own addresses; give those of a new, empty one"))
        }
        if cluster.requiresKeys == true, !operations.authenticator.requiresAuthentication(service.keyRing()) {
            throw OperationError(
                .conflict(
                    "the new cluster requires keys, but the fleet does not; "
                        + "create the fleet's first key with `mneme keys create`, and add the cluster again"))
        }
        try requireSharedKey(on: cluster)
        try cluster.requireSupported("that cluster")
        return cluster
    }

    /// Checks that the addresses are those of one cluster that has this shard's data.
    func describe(_ shard: String, at addresses: [String]) async throws(OperationError) -> ClusterProfile {
        try await profile(at: addresses) { (address) throws(OperationError) in
            try await operations.ask(shard, DescribeCall(), as: .fleet, at: [address])
        }
    }

    /// Throws if another shard reports a level below `FeatureLevel.min`. Call it before a setting that such a shard
    /// could not follow: if it cannot read one, it gets no later ones, including revocations.
    /// - Parameter toleratesSilence: Whether a shard that does not respond is taken to have that level.
    func requireSupportedShards(toleratesSilence: Bool = false) async throws(OperationError) {
        guard let fleet = service.fleet() else { return }
        let clusters = await operations.askOthers(of: fleet, within: Self.describeMilliseconds) {
            DescribeCall(timeoutMilliseconds: $0)
        }
        for name in fleet.otherShardNames {
            try clusters[name]?.requireSupported("shard '\(name)'")
            guard clusters[name] == nil, !toleratesSilence else { continue }
            throw .unavailable("every shard must confirm that it supports this setting, but '\(name)' does not respond")
        }
    }

    /// Asks every address, so that a mistyped one does not enter the settings.
    private func profile(
        at addresses: [String], asking ask: (String) async throws(OperationError) -> ClusterProfile
    ) async throws(OperationError) -> ClusterProfile {
        var cluster = try await ask(addresses[0])
        for address in addresses.dropFirst() {
            let other = try await ask(address)
            guard other.identity == cluster.identity else {
                throw OperationError(
                    .conflict("\(addresses[0]) and \(address) belong to different clusters; list the nodes of one"))
            }
            if other.hasSharedKey == false { cluster.hasSharedKey = false }
        }
        return cluster
    }

    /// Throws if the cluster would serve its subtrees to anyone. A shared key is a node's flag, so no shard inherits it.
    func requireSharedKey(on cluster: ClusterProfile) throws(OperationError) {
        guard options.auth.sharedKeyHash != nil, service.keyRing().mode != .required, cluster.hasSharedKey == false
        else { return }
        throw OperationError(
            .conflict(
                "only --api-key-file protects this cluster, so the other one would serve its data without a key; "
                    + "start its nodes with that flag too, or first run `mneme keys create`"))
    }

    /// Adds the remedy to a cluster's refusal of a probe.
    private static func explained(_ error: OperationError) -> OperationError {
        let remedy = "give the key of an administrator of the new cluster (--shard-key-file)"
        switch error.reason {
        case .notAdmitted: return OperationError(.denied("the new cluster requires a key; \(remedy)"))
        case .denied(let text): return OperationError(.denied("\(text); \(remedy)"))
        case .service(.unavailable(let text)):
            return .unavailable(
                "nothing was changed, because \(text). Each address must be the HTTP port of a running node")
        default: return error
        }
    }

    // MARK: Checks of this cluster

    func authorizeAtRoot(_ caller: Caller) async throws(OperationError) {
        try await operations.authenticator.authorizeAdmin(caller)
        try fleetView.requireRoot(caller)
        try fleetView.requireListed()
    }

    /// Checks that this cluster can become a shard, and returns its identity.
    fileprivate func prepareToEnter(_ caller: Caller) async throws(OperationError) -> UInt64 {
        try await operations.authenticator.authorizeAdmin(caller)
        guard operations.peers == nil else {
            throw OperationError(
                .conflict("a shard cannot sync with federation peers; restart the cluster without --quorum-peers"))
        }
        let identity = service.clusterIdentity()
        guard identity != 0 else { throw .unavailable("the cluster has not chosen its identity yet; try again") }
        return identity
    }

    // MARK: Validation

    private static func validate(shardName name: String) throws(OperationError) {
        guard Shard.isName(name) else {
            throw .invalid(
                "a shard's name has 1 to \(Shard.nameBytesMax) lower-case letters, digits, '-' and '_', such as eu-1")
        }
    }

    /// Checks a shard's name, and returns its addresses as base URLs without duplicates.
    static func validated(_ name: String, _ addresses: [String]) throws(OperationError) -> [String] {
        try validate(shardName: name)
        guard (1...Shard.addressesMax).contains(addresses.count) else {
            throw .invalid("addresses must list 1 to \(Shard.addressesMax) URLs of the cluster's nodes")
        }
        var urls: [String] = []
        for (position, address) in addresses.map(WrittenText.trimmed).enumerated() {
            // One message covers every problem, and does not repeat an address that may hold a password.
            let parsed = try? HTTPURL(parsing: address.contains("://") ? address : "http://" + address)
            guard let parsed, parsed.target == "/", address.utf8.count < Shard.addressBytesMax - 8 else {
                throw .invalid("addresses[\(position)] must be the base URL of a node, such as http://10.0.0.5:9077")
            }
            let url = (parsed.isTLS ? "https://" : "http://") + parsed.authority
            if !urls.contains(url) { urls.append(url) }
        }
        return urls
    }
}
