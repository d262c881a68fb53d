// What a node reports about its fleet, without asking another shard.

/// A fleet as this shard knows it.
public struct FleetOverview: Sendable {
    /// Nil outside a fleet.
    public var state: FleetState?
    /// The shards at their present addresses, each with the regions that its nodes have reported.
    public var shards: [(shard: Shard, regions: [String])] = []
    /// The move that the root runs, or on another shard, the move that it takes part in.
    public var move: LocalMove?
    public var warnings: [String] = []
}

extension FleetCoordinator {
    /// Names a policy that holds in only a part of its subtree. It needs no leader, and the node serves all the same.
    public func policyProblem() async -> String? {
        var context = ReadContext(name: "policies")
        context.skipsOpenTransaction = true
        context.isSmall = true
        do throws(ServiceError) {
            return try await service.read(context, in: nil) { reader throws(StoreError) in
                try reader.spanningPolicyProblem()
            }
        } catch {
            options.logger.debug("the policies of this shard were not checked: \(error)")
            return nil
        }
    }

    public func fleetOverview(_ caller: Caller) async throws(OperationError) -> FleetOverview {
        try await operations.authenticator.authorizeAdmin(caller)
        guard let fleet = service.fleet() else { return FleetOverview() }
        var overview = FleetOverview(state: fleet, move: fleet.move)
        if let problem = fleetView.unlistedProblem(fleet) {
            overview.shards = fleet.shards.map { ($0, []) }
            overview.warnings = [problem]
            return overview
        }
        if let problem = fleetView.recoveryProblem(fleet) { overview.warnings.append(problem) }
        let rules = try await operations.residencyRules().map { (rule: $0, owners: Set($0.owners(in: fleet.map))) }
        for var shard in fleet.shards {
            if shard.isVacant {
                overview.warnings.append(
                    "the new cluster of shard \(shard.name) waits for a move to end; start or replace its target")
            }
            let sites = operations.gossip?.sites(of: shard) ?? Sites()
            let urls = sites.nodes.compactMap(\.url)
            if !urls.isEmpty, urls.count == sites.nodes.count { shard.addresses = urls }
            overview.shards.append((shard, sites.regions))
            if let warning = sites.zoneWarning { overview.warnings.append("shard \(shard.name): \(warning)") }
            overview.warnings += rules.filter { $0.owners.contains(shard.name) }.compactMap {
                $0.rule.violation(
                    by: sites.nodes.map(\.region), of: "shard '\(shard.name)' has a member",
                    "correct its --region, or replace it")
            }
        }
        if fleet.isRoot, overview.move == nil {
            overview.move = try await operations.read("move", caller) { (reader) throws(StoreError) in
                try reader.runningMove()?.plan
            }.value
        }
        return overview
    }
}
