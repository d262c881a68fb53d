// Subtree rules, and the checks that keep a subtree within its regions.
//
// Members report their regions to their own shard, so these checks ask that shard and are not part of apply.

import JSON

/// Asks a shard for the region of each of its members.
struct RegionsCall: ShardCall {
    static let name = "regions"

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> [String?] {
        try await operations.barrier(.linearizable, caller)
        return await operations.memberRegions()
    }
}

extension MemoryOperations {
    /// Lists the subtree rules as this shard has them.
    public func subtreeRules(_ caller: Caller) async throws(OperationError) -> Stamped<[SubtreeRule]> {
        try await query("subtree rules", caller, needs: .admin) { (reader, _) throws(StoreError) in
            try reader.subtreeRules().all
        }
    }

    /// Changes the rule of a subtree. A value that is nil stays as it is.
    /// - Parameters:
    ///   - governance: The policy, or JSON null to remove it.
    ///   - regions: The only regions in which the subtree may be stored, or none to allow all.
    /// - Returns: The new rule, and whether the subtree had one before.
    public func setSubtreeRule(
        for pattern: String, governance: JSONValue?, regions: [String]?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(rule: SubtreeRule, existed: Bool)> {
        try fleetView.requireRoot(caller)
        try await authenticator.authorizeAdmin(caller)
        var command = SubtreeRuleCommand(SubtreeRule(prefix: try Self.prefix(of: pattern)))
        command.keepsPolicy = governance == nil
        command.keepsRegions = regions == nil
        if let governance, !governance.isNull {
            command.rule.policy = try Self.policy(governance)
            command.rule.author = caller.effectiveAgentID
        }
        command.rule.regions = try Self.regionNames(regions ?? [])
        let map = service.fleet()?.map
        command.mapVersion = map?.version ?? 0
        try await requirePlacement(within: command.rule, under: map)
        let committed = try await submit(.fleet(.subtreeRule(command)), caller, needs: .admin, at: now())
        guard case .counted(let count) = committed.outcome else { throw refusal(committed) }
        let rule = try await read("subtree rule", caller) { [command] (reader) throws(StoreError) in
            try reader.subtreeRules()[command.rule.prefix]
        }.value
        return committed.with((rule, count > 0))
    }

    private static func prefix(of pattern: String) throws(OperationError) -> String {
        if WrittenText.trimmed(pattern) == Grant.everywhere { return "" }
        let prefix: String
        do { prefix = try Subtree(pattern: pattern).prefix } catch {
            throw .invalid(
                "a rule is for ** or for a subtree such as org/finance/**, and not for _agents or _registers")
        }
        try check(Validation.namespace(prefix), of: "pattern")
        return prefix
    }

    private static func regionNames(_ sent: [String]) throws(OperationError) -> [String] {
        guard sent.count <= SubtreeRule.regionsMax else {
            throw .invalid("a subtree has at most \(SubtreeRule.regionsMax) regions")
        }
        let names = Set(sent.map(WrittenText.trimmed)).sorted()
        for name in names { try check(Validation.region(name), of: "region") }
        return names
    }

    // MARK: Residency

    /// The region of each member of this cluster, learners too. It is nil for one that has not reported any.
    func memberRegions() async -> [String?] { await service.status().members.map { $0.site?.region } }

    /// Throws if `map` gives a shard a part of a subtree that may not be stored where its members are.
    func requireResidency(on shard: String, under map: FleetMap) async throws(OperationError) {
        guard try await !residencyRules(on: shard, under: map).isEmpty else { return }
        try await requireResidency(of: ask(shard, RegionsCall(), as: .fleet), on: shard, under: map)
    }

    /// The same for members in these regions.
    func requireResidency(of regions: [String?], on shard: String, under map: FleetMap) async throws(OperationError) {
        for rule in try await residencyRules(on: shard, under: map) {
            try rule.require(regions, of: "shard '\(shard)' has a member", "choose a shard within those regions")
        }
    }

    /// Throws if this cluster stores, or is receiving, a subtree that may not be stored where a new member is.
    func requireResidency(ofNew members: [MembershipPlan.Addition]) async throws(OperationError) {
        guard !members.isEmpty else { return }
        for region in members.compactMap(\.region) { try check(Validation.region(region), of: "region") }
        let fleet = service.fleet()
        var map = fleet?.map
        if let move = fleet?.move, move.target == fleet?.shardName {
            map = map?.moving(move.subtree, to: move.target, move: move.number)
        }
        for rule in try await residencyRules(on: fleet?.shardName ?? "", under: map) {
            try rule.require(members.map(\.region), of: "the new member is", "add a node with one of those as --region")
        }
    }

    /// Throws if a part of the rule's subtree is stored outside its regions now.
    private func requirePlacement(within rule: SubtreeRule, under map: FleetMap?) async throws(OperationError) {
        guard !rule.regions.isEmpty else { return }
        let remedy = "start every member with one of those as --region"
        guard let map else { return try rule.require(await memberRegions(), of: "this cluster has a member", remedy) }
        for shard in rule.owners(in: map) {
            try rule.require(
                await ask(shard, RegionsCall(), as: .fleet), of: "its shard '\(shard)' has a member",
                "move the subtree first, or " + remedy)
        }
    }

    /// - Parameter map: Nil outside a fleet, where the cluster stores every subtree.
    private func residencyRules(on shard: String, under map: FleetMap?) async throws(OperationError) -> [SubtreeRule] {
        try await barrier(.linearizable, .fleet)
        return try await residencyRules().filter { rule in map.map { rule.owners(in: $0).contains(shard) } ?? true }
    }

    /// Returns the rules that name regions. A restored shard needs them too, because it may add members first.
    func residencyRules() async throws(OperationError) -> [SubtreeRule] {
        try await readEvenIfUnlisted("subtree rules") { (reader) throws(StoreError) in
            try reader.subtreeRules().all.filter { !$0.regions.isEmpty }
        }
    }
}

extension Validation {
    static func region(_ name: String) -> String? {
        if NodeSite.isName(name) { return nil }
        return "'\(shortened(name))' must have 1 to \(NodeSite.nameBytesMax) letters, digits, '-', '_' or '.'"
    }
}

extension SubtreeRule {
    /// Describes the first of the members' regions that this rule forbids, or returns nil if it allows all.
    func violation(by found: [String?], of subject: String, _ remedy: String) -> String? {
        guard let index = found.firstIndex(where: { !allows(region: $0) }) else { return nil }
        let place = found[index].map { "in '\($0)'" } ?? "without a region"
        return "'\(pattern)' may be stored only in \(regions.joined(separator: ", ")), "
            + "but \(subject) \(place); \(remedy)"
    }

    fileprivate func require(_ found: [String?], of subject: String, _ remedy: String) throws(OperationError) {
        if let text = violation(by: found, of: subject, remedy) { throw OperationError(.conflict(text)) }
    }
}
