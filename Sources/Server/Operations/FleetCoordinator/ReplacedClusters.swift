// Finding out and recording that a cluster has been replaced as a shard. `ShardIdentity.swift` has the rule.

/// Does nothing, so that two clusters compare their settings through its envelope. It needs no leader.
struct MembershipCall: ShardCall {
    static let name = "membership"
    var timeoutMilliseconds: Int? = 1_000

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> NoReply {
        await FleetCoordinator(operations).recordReplacement()
        return NoReply()
    }
}

extension FleetCoordinator {
    /// How many shards a starting node asks.
    private static let witnessesMax = 16

    /// Asks other shards whether they still list this cluster. A node does so before it serves.
    public func confirmMembership() async {
        if let fleet = service.fleet(), fleetView.isListed(in: fleet) {
            _ = await operations.collectReplies(
                from: Array(fleet.otherShardNames.prefix(Self.witnessesMax)), within: 1_000
            ) {
                MembershipCall(timeoutMilliseconds: $0)
            }
        }
    }

    /// Commits what this node has been told, so that it holds on all nodes and after a restart.
    public func recordReplacement() async {
        let version = fleetView.replacementNotice.version.load(ordering: .relaxed)
        guard version > 0, let fleet = service.fleet(),
            version > max(fleet.settingsVersion, fleet.recovery.replacedVersion(of: service.clusterIdentity()))
        else { return }
        do { try await commit(.recovery(.replaced(identity: service.clusterIdentity(), version: version))) } catch {
            options.logger.debug("the replacement of this cluster is not recorded yet: \(error)")
        }
    }

    /// Lets a copy of this root know that the original stops serving when it is replaced. Only a fleet that was
    /// founded below feature level 13 lacks that record.
    func recordRootUpgrade() async {
        guard let fleet = service.fleet(), !fleet.recovery.isRootUpgraded, fleetView.isListed(in: fleet) else { return }
        let others = await operations.askOthers(of: fleet, within: Self.describeMilliseconds) {
            DescribeCall(timeoutMilliseconds: $0)
        }
        guard fleet.otherShardNames.allSatisfy({ others[$0]?.isSupported == true }) else { return }
        do { try await commit(.recovery(.rootUpgraded)) } catch {
            options.logger.debug("the upgrade of this root is not recorded yet: \(error)")
        }
    }
}
