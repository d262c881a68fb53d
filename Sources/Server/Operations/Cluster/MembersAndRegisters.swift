/// Operations on cluster membership and leadership, and on registers (small values with compare-and-set).
extension MemoryOperations {
    private static let registerKeyBytesMax = 512
    private static let registerValueBytesMax = 65_536

    /// Returns this node's local view of the membership.
    public func membership(_ caller: Caller) async -> MembershipView {
        await cluster?.membership()
            ?? MembershipView(
                clusterName: "", nodeID: 0, term: 0, leaderID: nil, isJoint: false, nextFreeID: 1, featureLevel: 0,
                members: [])
    }

    /// Starts a membership change and waits until the cluster has finished it or `waitMilliseconds` has passed.
    public func change(
        _ plan: MembershipPlan, waitMilliseconds: Int, _ caller: Caller
    ) async throws(OperationError) -> MembershipOutcome {
        // A membership change is not a store command, so the state machine does not check the caller's key.
        do { try await reauthenticateAfterBarrier(caller) } catch {
            guard case .service(.unavailable(let cause)) = error.reason else { throw error }
            throw OperationError(.cluster(.unavailable("the membership cannot be changed: \(cause)")))
        }
        try caller.authorize(.admin)
        try await requireResidency(ofNew: plan.add)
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
        if caller.permit != nil { try await reauthenticateAfterBarrier(caller) }
        let cluster = try authorizedCluster(for: caller)
        let wait = caller.milliseconds(atMost: waitMilliseconds)
        do { return try await cluster.transfer(to: target, waitMilliseconds: wait) } catch {
            throw OperationError(.cluster(error))
        }
    }

    private func authorizedCluster(for caller: Caller) throws(OperationError) -> any ClusterService {
        try caller.authorize(.admin)
        guard let cluster else {
            throw OperationError(.cluster(.unavailable("membership changes are not available on this node")))
        }
        return cluster
    }

    // MARK: Registers

    /// Reads a register's value and version.
    public func register(
        _ key: String, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(version: UInt64, value: [UInt8])> {
        try Self.checkRegister(key: key, valueBytes: 0)
        try requireRoot(caller)
        if caller.readableNamespaces != nil { try caller.authorize(.read, in: Permit.namespace(ofRegister: key)) }
        let found = try await query("register", caller, isBrief: true) { (reader, _) throws(StoreError) in
            try reader.register(key)
        }
        guard let row = found.value else { throw .notFound(at: found.stamp) }
        return found.with(row)
    }

    /// Sets a register, optionally with compare-and-set.
    /// - Parameter expectedVersion: The required current version. Zero requires that the register is absent. Nil sets
    ///   it unconditionally.
    /// - Returns: Whether the register was set, and its current version.
    public func setRegister(
        _ key: String, to value: [UInt8], expectedVersion: UInt64?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(isSet: Bool, version: UInt64)> {
        try Self.checkRegister(key: key, valueBytes: value.count)
        try requireRoot(caller)
        let command = SetRegisterCommand(key: key, value: value, expectedVersion: expectedVersion)
        let committed = try await submit(.setRegister(command), caller, at: now())
        switch committed.outcome {
        case .registerSet(let version): return committed.with((true, version))
        case .registerConflict(let version, _): return committed.with((false, version))
        default: throw refusal(committed)
        }
    }

    /// Validates the size of a register key and value. The HTTP route calls this directly when a body was too large to
    /// buffer.
    public static func checkRegister(key: String, valueBytes: Int) throws(OperationError) {
        guard (1...registerKeyBytesMax).contains(key.utf8.count) else {
            throw .invalid("register key must be 1 to \(registerKeyBytesMax) bytes")
        }
        guard valueBytes <= registerValueBytesMax else {
            throw OperationError(.tooLarge("register value exceeds \(registerValueBytesMax) bytes"))
        }
    }
}
