// An import below feature level 13 can set a standard whose pattern spans shards, although it binds only its own shard.
// The root copies such a policy into a subtree rule, which all shards enforce.

extension FleetCoordinator {
    /// It replaces no policy of a rule, and leaves a silent shard to the next call.
    func adoptSpanningPolicies() async {
        guard let fleet = service.fleet(), fleet.isRoot, fleet.recovery.unmerged.isEmpty else { return }
        let divided = fleet.map.dividedSubtrees
        let calls = Dictionary(grouping: divided.map(\.pattern), by: fleet.map.owner).mapValues(StandardsCall.init)
        var sender = Caller.fleet
        sender.routing.skipsDownShards = true
        sender.waitMillisecondsMax = MemoryOperations.lookupMilliseconds
        var standards: [String: StoredStandard] = [:]
        for part in await operations.askEach(calls, as: { [sender] _ in sender }) {
            guard case .success(let reply) = part.reply else { continue }
            for found in reply { standards[found.namespace] = found.binding }
        }
        for rule in divided.compactMap({ $0.adopting(standards[$0.pattern]) }) {
            do { try await addPolicy(of: rule) } catch {
                options.logger.warning("the policy of '\(rule.pattern)' may hold on only one shard: \(error)")
            }
        }
    }

    private func addPolicy(of rule: SubtreeRule) async throws(OperationError) {
        guard try await operations.subtreeRules(.fleet).value.first(where: { $0.prefix == rule.prefix })?.policy == nil
        else {
            return
        }
        var command = SubtreeRuleCommand(rule)
        command.keepsRegions = true
        _ = try await operations.submitCounting(
            .fleet(.subtreeRule(command)), .fleet, needs: .admin, at: operations.now())
        options.logger.notice("the standard of '\(rule.pattern)' spans shards, so its policy is now a subtree rule too")
    }
}
