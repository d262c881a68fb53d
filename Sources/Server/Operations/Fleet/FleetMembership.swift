// Founding a fleet, adding a shard, and replacing one with its restored backup. Each can be repeated after a crash.

import MnemeHTTPClient

/// Makes an empty cluster a shard. It serves nothing until the root has listed it.
struct JoinCall: ShardCall {
    static let name = "join"
    static let isOpenToAdministrators = true

    var state: WireBytes
    var fleetRequiresKeys: Bool

    /// - Returns: The cluster's identity.
    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> UInt64 {
        let identity = try await operations.prepareToEnter(caller)
        if operations.service.keyRing().mode == .required, !fleetRequiresKeys {
            throw OperationError(
                .conflict(
                    "the cluster requires keys, and would stop that in a fleet that does not; "
                        + "create the fleet's first key with `mneme keys create`, and add the cluster again"))
        }
        let state: FleetState
        do { state = try FleetState(bytes: self.state.bytes) } catch {
            throw .unavailable("this cluster cannot read the state of the fleet (\(error)); upgrade it")
        }
        _ = try await operations.submitCounting(
            .fleet(.enter(EnterFleetCommand(state))), caller, needs: .admin, at: operations.now())
        return identity
    }
}

/// Asks which cluster answers for a shard, and what it knows. A cluster that is not listed answers too.
struct DescribeCall: ShardCall {
    struct Reply: Codable {
        var identity: UInt64
        var settingsVersion: UInt64
        var map: FleetMap
        var regions: [String?]
    }

    static let name = "describe"
    var timeoutMilliseconds: Int?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Reply {
        try await operations.barrier(.linearizable, caller)
        let fleet = try operations.requireFleet()
        return Reply(
            identity: operations.service.clusterIdentity(), settingsVersion: fleet.settingsVersion, map: fleet.map,
            regions: await operations.memberRegions())
    }
}

/// Has the cluster that answers for the root take the root's place.
struct ReplaceRootCall: ShardCall {
    static let name = "replace-root"

    var addresses: [String]
    var timeoutMilliseconds: Int? { 30_000 }

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<[String]> {
        try await operations.becomeRoot(at: addresses, caller)
    }
}

/// What `GET /fleet/v1/status` reports, as this shard knows it.
public struct FleetOverview: Sendable {
    /// Nil outside a fleet.
    public var state: FleetState?
    /// The move that the root runs, or on another shard, the move that it takes part in.
    public var move: LocalMove?
    public var warnings: [String] = []
    /// The regions of each shard whose nodes have reported them.
    public var regions: [String: [String]] = [:]
}

extension MemoryOperations {
    private static let describeMilliseconds = 2_000

    /// Describes the fleet without asking another shard.
    public func fleetOverview(_ caller: Caller) async throws(OperationError) -> FleetOverview {
        try await authorizeAdmin(caller)
        guard let fleet = service.fleet() else { return FleetOverview() }
        var overview = FleetOverview(state: fleet, move: fleet.move)
        guard isListed(in: fleet) else {
            overview.warnings = [Self.unlistedText(fleet)]
            return overview
        }
        describeSites(in: &overview)
        if fleet.isRoot, overview.move == nil {
            overview.move = try await read("move", caller) { (reader) throws(StoreError) in
                try reader.runningMove()?.plan
            }.value
        }
        return overview
    }

    /// Makes this cluster, with all its data, the root of a new fleet.
    public func foundFleet(
        as name: String, at given: [String], _ caller: Caller
    ) async throws(OperationError) -> Stamped<Int> {
        let addresses = try Self.validated(name, given)
        let identity = try await prepareToEnter(caller)
        let root = Shard(name: name, number: 1, identity: identity, addresses: addresses)
        if let fleet = service.fleet(), fleet.isRoot, fleet.ownShard == root { return Stamped(value: 0) }
        let state = FleetState(
            id: options.random(), secret: SHA256Digest.of(Array(Credentials.generateSecret().utf8)), shardName: name,
            shards: [root], map: FleetMap(root: name), settingsVersion: 1)
        return try await submitCounting(.fleet(.enter(EnterFleetCommand(state))), caller, needs: .admin, at: now())
    }

    /// Makes an empty cluster a shard. It then has the fleet's keys instead of its own.
    /// - Parameter key: An administrator's key of that cluster, if it requires one.
    public func addShard(
        _ name: String, at given: [String], key: String?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Int> {
        let addresses = try Self.validated(name, given)
        guard key?.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) != false else {
            throw .invalid("key must consist of visible ASCII characters")
        }
        let fleet = try await authorizeAtRoot(caller)
        let identity: UInt64
        if let known = fleet.shard(named: name) {
            // An earlier attempt may have come this far, and the cluster may have the fleet's keys already.
            guard known.addresses == addresses else { throw OperationError(.conflict(Shard.takenText(name))) }
            identity = try await ask(name, DescribeCall(), as: .fleet, at: addresses).identity
        } else {
            let state = FleetState(
                id: fleet.id, secret: fleet.secret, shardName: name, shards: fleet.ownShard.map { [$0] } ?? [],
                map: fleet.map)
            let call = JoinCall(
                state: WireBytes(state.bytes), fleetRequiresKeys: requiresAuthentication(service.keyRing()))
            do { identity = try await ask(clusterAt: addresses, call, key: key) } catch { throw Self.explained(error) }
        }
        return try await list(name, identity, addresses, isReplacement: false, caller)
    }

    /// Gives a shard's place to a cluster that was restored from its backup, or gives the shard new addresses.
    /// - Returns: Warnings, which name what the cluster lacks.
    public func replaceShard(
        _ name: String, at given: [String], _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        let addresses = try Self.validated(name, given)
        try await authorizeAdmin(caller)
        if try name == requireFleet().map.root {
            var replaced = try await ask(name, ReplaceRootCall(addresses: addresses), as: caller, at: addresses)
            replaced.stamp?.appliedIndex = try await barrier(.linearizable, caller).appliedIndex
            return replaced
        }
        guard let former = try await authorizeAtRoot(caller).shard(named: name) else {
            throw OperationError(.notFound("the fleet has no shard '\(name)'; `mneme fleet status` lists the shards"))
        }
        let restored = try await ask(name, DescribeCall(), as: .fleet, at: addresses)
        if restored.identity != former.identity { try await settleMove(beforeReplacing: name) }
        let map = try requireFleet().map
        guard restored.map.version <= map.version else {
            throw OperationError(
                .conflict(
                    "this cluster knows move \(restored.map.version), which the root lacks; "
                        + "restore the root from a backup that is as new, or from the same `mneme fleet backup`"))
        }
        try await requireResidency(of: restored.regions, on: name, under: map)
        return try await list(name, restored.identity, addresses, isReplacement: true, caller)
            .with(Self.losses(of: name, since: restored.map, now: map))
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
            let known = await askOthers(of: fleet, within: Self.describeMilliseconds) {
                DescribeCall(timeoutMilliseconds: $0)
            }
            if let map = known.values.map(\.map).max(by: { $0.version < $1.version }), map.version > fleet.map.version {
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

    private func list(
        _ name: String, _ identity: UInt64, _ addresses: [String], isReplacement: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Int> {
        let shard = Shard(name: name, number: 0, identity: identity, addresses: addresses)
        return try await submitCounting(
            .fleet(.listShard(ListShardCommand(shard, isReplacement: isReplacement))), caller, needs: .admin, at: now())
    }

    // MARK: Checks

    /// Whether this cluster is the one that the fleet lists for its shard.
    func isListed(in fleet: FleetState) -> Bool { fleet.ownShard?.identity == service.clusterIdentity() }

    /// Throws if this cluster has a shard's data without being that shard, as after a restore.
    func requireListed() throws(OperationError) {
        if let fleet = service.fleet(), !isListed(in: fleet) { throw .unavailable(Self.unlistedText(fleet)) }
    }

    private static func unlistedText(_ fleet: FleetState) -> String {
        guard fleet.ownShard != nil else {
            return "this cluster has not finished joining its fleet; if that lasts, repeat `mneme fleet add`"
        }
        return "this cluster is a restored or a former copy of shard '\(fleet.shardName)', and serves nothing; "
            + "to make it that shard, stop the other copy and run `mneme fleet replace \(fleet.shardName) URLS`"
    }

    fileprivate func requireFleet() throws(OperationError) -> FleetState {
        guard let fleet = service.fleet() else { throw OperationError(.conflict(FleetState.absenceText)) }
        return fleet
    }

    private func authorizeAtRoot(_ caller: Caller) async throws(OperationError) -> FleetState {
        try await authorizeAdmin(caller)
        try requireRoot(caller)
        try requireListed()
        return try requireFleet()
    }

    /// Checks that this cluster can become a shard, and returns its identity.
    fileprivate func prepareToEnter(_ caller: Caller) async throws(OperationError) -> UInt64 {
        try await authorizeAdmin(caller)
        try await requireLevel(FeatureLevel.fleet, for: "a fleet", caller)
        guard peers == nil else {
            throw OperationError(
                .conflict("a shard cannot sync with federation peers; restart the cluster without --quorum-peers"))
        }
        let identity = service.clusterIdentity()
        guard identity != 0 else { throw .unavailable("the cluster has not chosen its identity yet; try again") }
        return identity
    }

    /// Adds the remedy to a cluster's refusal of the call to join.
    private static func explained(_ error: OperationError) -> OperationError {
        let remedy = "give the key of an administrator of the new cluster (--shard-key-file)"
        switch error.reason {
        case .notAdmitted: return OperationError(.denied("the new cluster requires a key; \(remedy)"))
        case .denied(let text): return OperationError(.denied("\(text); \(remedy)"))
        case .service(.unavailable(let text)):
            return .unavailable("\(text). A new shard must be a running cluster of feature level \(FeatureLevel.fleet)")
        default: return error
        }
    }

    /// Checks a shard's name, and returns its addresses as base URLs without duplicates.
    private static func validated(_ name: String, _ addresses: [String]) throws(OperationError) -> [String] {
        guard Shard.isName(name) else {
            throw .invalid(
                "a shard's name has 1 to \(Shard.nameBytesMax) lower-case letters, digits, '-' and '_', such as eu-1")
        }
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
