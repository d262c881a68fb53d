/// Operations on cluster membership and leadership.
extension ClusterAdmin {
    /// Returns this node's local view of the membership.
    public func membership(_ caller: Caller) async -> MembershipView {
        await operations.cluster?.membership()
            ?? MembershipView(
                clusterName: "", nodeID: 0, term: 0, leaderID: nil, isJoint: false, nextFreeID: 1, featureLevel: 0,
                members: [])
    }

    /// Starts a membership change and waits until the cluster has finished it or `waitMilliseconds` has passed.
    public func change(
        _ plan: MembershipPlan, waitMilliseconds: Int, _ caller: Caller
    ) async throws(OperationError) -> MembershipOutcome {
        // A membership change is not a store command, so the state machine does not check the caller's key.
        do { try await operations.authenticator.reauthenticateAfterBarrier(caller) } catch {
            guard case .service(.unavailable(let cause)) = error.reason else { throw error }
            throw OperationError(.cluster(.unavailable("the membership cannot be changed: \(cause)")))
        }
        try caller.authorize(.admin)
        try await operations.requireResidency(ofNew: plan.add)
        let cluster = try authorizedCluster(for: caller)
        let wait = caller.milliseconds(atMost: waitMilliseconds)
        do { return try await cluster.change(plan, waitMilliseconds: wait) } catch {
            throw OperationError(.cluster(error))
        }
    }

    /// Transfers leadership and waits for the new leader.
    /// - Parameter target: The id of the new leader. Nil selects the best candidate.
    public func transferLeadership(
        to target: UInt64?, waitMilliseconds: Int, _ caller: Caller
    ) async throws(OperationError) -> TransferOutcome {
        // Skip the read barrier for callers without a key. They have nothing that could have been revoked, and a node
        // that cannot apply entries must still be able to transfer leadership.
        if caller.permit != nil { try await operations.authenticator.reauthenticateAfterBarrier(caller) }
        let cluster = try authorizedCluster(for: caller)
        let wait = caller.milliseconds(atMost: waitMilliseconds)
        do { return try await cluster.transfer(to: target, waitMilliseconds: wait) } catch {
            throw OperationError(.cluster(error))
        }
    }

    private func authorizedCluster(for caller: Caller) throws(OperationError) -> any ClusterService {
        try caller.authorize(.admin)
        guard let cluster = operations.cluster else {
            throw OperationError(.cluster(.unavailable("membership changes are not available on this node")))
        }
        return cluster
    }
}
