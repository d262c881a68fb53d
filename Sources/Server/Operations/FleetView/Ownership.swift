// Finding the shard that serves a request. Each check does nothing outside a fleet.
//
// The checks only steer a request. Apply decides whether a write takes effect, and a read hides rows of other shards.

extension FleetView {
    /// How long the owner may work on a request of many steps, such as a large removal.
    static let manyStepsSeconds = 600

    /// The name of this shard, or nil outside a fleet.
    public var shardName: String? { service.fleet()?.shardName }

    /// Returns the newest map that this node has seen. It may be ahead of this shard's log.
    func fleetMap() -> FleetMap? { service.fleet().map(newestMap) }

    func newestMap(of fleet: FleetState) -> FleetMap { router.map(ifNewerThan: fleet.map.version) ?? fleet.map }

    /// Remembers another shard's map until this shard's log has caught up with it.
    func learn(_ map: FleetMap) {
        // A cluster that is not listed may later be taken in by another root, whose maps differ.
        if service.fleet().map(isListed) != false { router.learn(map) }
    }

    /// Throws unless this shard serves reads of the namespace.
    func requireOwner(of namespace: String, _ caller: Caller) throws(OperationError) {
        guard let fleet = service.fleet() else { return }
        let owner = newestMap(of: fleet).owner(of: namespace)
        guard owner == fleet.shardName else { throw .elsewhere(owner) }
        guard fleet.owns(namespace) else { throw OperationError(.moving) }
    }

    /// Throws unless this shard takes writes to all of the namespaces.
    /// - Parameter seconds: How much longer than for an ordinary write the owner may take.
    func requireWriter(
        of namespaces: @autoclosure () -> [String], taking seconds: Int = 0, _ caller: Caller
    ) throws(OperationError) {
        guard let fleet = service.fleet(), !caller.routing.hasKeptOutcome else { return }
        let namespaces = namespaces()
        let map = newestMap(of: fleet)
        let owners = Set(namespaces.map(map.owner))
        guard owners.count <= 1 else { throw .acrossShards(owners, caller) }
        if let owner = owners.first, owner != fleet.shardName { throw .elsewhere(owner, taking: seconds) }
        guard namespaces.allSatisfy({ fleet.ownership(of: $0) == .owned }) else { throw OperationError(.moving) }
    }

    /// Throws unless this shard takes writes to all of the records.
    func requireWriter(
        ofRecords selections: @autoclosure () -> [RecordSelection], _ caller: Caller
    ) throws(OperationError) {
        guard let fleet = service.fleet(), !caller.routing.hasKeptOutcome else { return }
        let selections = selections()
        let map = newestMap(of: fleet)
        let spaces = selections.filter { !$0.isPrefix }.map(\.space.namespace)
        let below = selections.filter(\.isPrefix).flatMap { caller.owners(within: ShardReach($0), in: map) }
        let owners = Set(spaces.map(map.owner) + below)
        guard owners.count <= 1 else { throw .acrossShards(owners, caller) }
        if let owner = owners.first, owner != fleet.shardName { throw .elsewhere(owner) }
        guard map.epoch(of: fleet.shardName) == fleet.epoch else { throw OperationError(.moving) }
        try requireWriter(of: spaces, caller)
    }

    /// Throws unless this shard is the root.
    func requireRoot(_ caller: Caller) throws(OperationError) {
        if let fleet = service.fleet(), !fleet.isRoot { throw .elsewhere(fleet.map.root) }
    }

    /// Throws unless this is the only shard within both a reach and the caller's grants of a role. The key's inbox counts
    /// only if nothing else is in reach.
    func requireOnlyShard(
        within reach: ShardReach = .subtree(nil), for role: Access = .read, _ caller: Caller
    ) throws(OperationError) {
        guard let fleet = service.fleet(), var shards = owners(within: reach, caller) else { return }
        let granted = reach.limited(to: caller.granted(role)).owners(in: newestMap(of: fleet))
        if caller.routing.confinedShard == nil, !granted.isEmpty { shards = granted }
        let isWrite = role == .write
        guard shards.count <= 1 else { throw OperationError(.severalShards(shards)) }
        if let only = shards.first, only != fleet.shardName {
            throw .elsewhere(only, taking: isWrite ? Self.manyStepsSeconds : 0)
        }
        // A write would pass over frozen rows, and a shard that is behind its own move would miss those that arrive.
        let isBehind = newestMap(of: fleet).epoch(of: fleet.shardName) != fleet.epoch
        if isBehind || (isWrite && fleet.move?.phase == .frozen) { throw OperationError(.moving) }
    }

    /// Says that an answer leaves out other shards, unless the caller has chosen this one.
    /// - Parameter ownersOnly: Whether only the owners of what the caller may read have a part of the answer.
    public func oneShardWarning(ownersOnly: Bool = false, _ caller: Caller) -> String? {
        guard let fleet = service.fleet(), caller.routing.confinedShard == nil else { return nil }
        let all = ownersOnly ? owners(within: .subtree(nil), caller) ?? [] : fleet.shards.map(\.name)
        let others = all.filter { $0 != fleet.shardName }
        if others.isEmpty { return nil }
        return "this covers only the shard \(fleet.shardName); repeat the request for "
            + "\(others.joined(separator: ", ")) with the header X-Mneme-Shard"
    }

    /// Throws unless this shard serves a request whose namespace is optional.
    func requireOwner(ofOptional namespace: String?, toWrite: Bool = false, _ caller: Caller) throws(OperationError) {
        guard let namespace else { return try requireOnlyShard(for: toWrite ? .write : .read, caller) }
        guard toWrite else { return try requireOwner(of: namespace, caller) }
        try requireWriter(of: [namespace], taking: Self.manyStepsSeconds, caller)
    }

    /// Throws if the first lease that guards a write belongs to another shard, whose log this one cannot consult.
    func requireOwnLease(_ caller: Caller) throws(OperationError) {
        guard let lease = caller.leases.first, let fleet = service.fleet(), !fleet.owns(lease.name) else { return }
        if caller.routing.hasKeptOutcome { return }
        try requireSameEpoch(caller)
        throw .acrossShards([fleet.shardName, fleet.map.owner(of: lease.name)], caller)
    }

    /// Throws in a fleet, for the protocol that exchanges whole stores.
    func refuseSyncInFleet() throws(OperationError) {
        guard service.fleet() != nil else { return }
        throw OperationError(
            .conflict(
                "a fleet does not sync with v0.6.3, because sync matches titles over a whole store; "
                    + "use export and import, or sync with a cluster that is not in a fleet"))
    }

    /// Whether this shard has given or taken a subtree, or this node has learned of its fleet, since the request was
    /// routed.
    func hasMoved(during caller: Caller) -> Bool {
        caller.routing.isRouted && caller.routing.routedEpoch != service.fleet()?.epoch
    }

    func requireSameEpoch(_ caller: Caller) throws(OperationError) {
        if hasMoved(during: caller) { throw OperationError(.moving) }
    }

    /// Throws if a write did nothing because it met a move, or rows of another shard.
    func checkOwnership(of outcome: Outcome, _ caller: Caller) throws(OperationError) {
        if case .refused(.frozen, _) = outcome { throw OperationError(.moving) }
        if outcome.foundNothing { try requireSameEpoch(caller) }
        // The move that divided the write may have taken the outcome of an earlier attempt with it.
        if case .refused(.fleetConflict, _) = outcome { try requireSameEpoch(caller) }
        guard case .refused(.elsewhere, let owner) = outcome else { return }
        guard caller.routing.routedEpoch != nil, let shardName else { throw .elsewhere(owner) }
        try requireSameEpoch(caller)
        // Apply may have found the other shard's namespace in a hidden row, which goes when the move ends.
        if service.fleet()?.hidesRows == true { throw OperationError(.moving) }
        throw .acrossShards([shardName, owner], caller)
    }

    public var isInFleet: Bool { service.fleet() != nil }

    /// Returns the shards that own what the caller may read within the reach, or nil outside a fleet.
    func owners(within reach: ShardReach, _ caller: Caller) -> [String]? {
        fleetMap().map { caller.owners(within: reach, in: $0) }
    }

    func requireFleet() throws(OperationError) -> FleetState {
        guard let fleet = service.fleet() else { throw OperationError(.conflict(FleetState.absenceText)) }
        return fleet
    }

    /// Returns this node's map if the node that sent the request has an older one.
    func map(newerThanThatOf caller: Caller) -> FleetMap? {
        guard let version = caller.routing.senderMapVersion, let fleet = service.fleet(), isListed(in: fleet) else {
            return nil
        }
        let map = newestMap(of: fleet)
        return map.version > version ? map : nil
    }

    func requireConfinedShard(_ caller: Caller) throws(OperationError) {
        guard let shard = caller.routing.confinedShard, let fleet = service.fleet(), shard != fleet.shardName else {
            return
        }
        guard fleet.shard(named: shard) != nil else {
            throw .invalid(
                "X-Mneme-Shard names '\(Validation.shortened(shard))', which is not a shard of this fleet; "
                    + "'mneme fleet status' lists the shards")
        }
        throw .elsewhere(shard, taking: Self.manyStepsSeconds)
    }

    /// Throws if a move has divided a prefix of records since the request was routed. Apply removes only this shard's
    /// part of a prefix, so the request must not report that all is gone.
    func requireUndivided(_ selections: @autoclosure () -> [RecordSelection], _ caller: Caller) throws(OperationError) {
        guard hasMoved(during: caller) || caller.routing.hasKeptOutcome else { return }
        for selection in selections() where (owners(within: ShardReach(selection), caller) ?? []).count > 1 {
            let reason =
                "a part of the prefix moved to another shard during this request, and may have kept its records; "
                + "repeat the request for each shard with the header X-Mneme-Shard"
            throw OperationError(.service(.outcomeUnknown(reason: reason)))
        }
    }
}

/// Where to look for the outcome of an earlier attempt. Routing cannot see a key or an agent id in a request's body.
struct PossibleRetry: Codable, Sendable {
    var shards: Set<String>
    var key: String
    var claim: String?
}

extension OperationError {
    /// Whether the refused write may have succeeded before a move, which routing finds out.
    public var mayBeRetry: Bool { possibleRetry != nil }

    /// The refusal of a write that would need a transaction across logs.
    static func acrossShards(_ shards: Set<String>, _ caller: Caller) -> OperationError {
        let names = shards.sorted().map { "'\($0)'" }.joined(separator: " and ")
        var error = OperationError(
            .conflict(
                "this write involves the shards \(names), but one write can use only one shard, so this attempt "
                    + "wrote nothing; split it, or bring the namespaces together with 'mneme fleet move'"))
        error.possibleRetry = caller.idempotency.map { PossibleRetry(shards: shards, key: $0.key, claim: caller.claim) }
        return error
    }

    /// The message for `Reason.severalShards`.
    /// - Parameter offersHeader: False for a model, which cannot send one.
    public static func text(severalShards shards: [String], offersHeader: Bool) -> String {
        "this request is served by one shard at a time, and reaches \(shards.joined(separator: ", ")); "
            + "name a namespace" + (offersHeader ? ", or repeat it for each shard with the header X-Mneme-Shard" : "")
    }

    /// The message for a request that is still refused by `Reason.moving` or `Reason.elsewhere` when its time is up.
    public static let movingText =
        "the namespace is being moved to another shard, so nothing was written; try again in a moment"

    /// Whether the request must run again, here or on another shard.
    public var needsRouting: Bool {
        switch reason {
        case .elsewhere, .moving: true
        default: false
        }
    }
}
