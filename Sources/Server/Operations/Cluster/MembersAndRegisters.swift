/// Who belongs to the cluster and who leads it, and registers: small values with compare-and-set.
extension MemoryOperations {
    private static let registerKeyBytesMax = 512
    private static let registerValueBytesMax = 65_536

    /// The members as this node knows them.
    public func membership(_ caller: Caller) async -> MembershipView {
        await cluster?.membership()
            ?? MembershipView(
                clusterName: "", nodeID: 0, term: 0, leaderID: nil, isJoint: false, nextFreeID: 1, featureLevel: 0,
                members: [])
    }

    /// Makes the change and waits until the cluster has finished it, or the time is over.
    public func change(
        _ plan: MembershipPlan, waitMilliseconds: Int, _ caller: Caller
    ) async throws(OperationError) -> MembershipOutcome {
        // A change of members is no command of the store, so apply does not judge its key.
        do { try await confirm(caller) } catch {
            guard case .service(.unavailable(let cause)) = error.reason else { throw error }
            throw OperationError(.cluster(.unavailable("no majority answered, so nothing can be changed: \(cause)")))
        }
        let cluster = try administered(by: caller)
        let wait = caller.milliseconds(atMost: waitMilliseconds)
        do { return try await cluster.change(plan, waitMilliseconds: wait) } catch {
            throw OperationError(.cluster(error))
        }
    }

    /// - Parameter target: nil takes whoever is fittest.
    public func transferLeadership(
        to target: UInt64?, waitMilliseconds: Int, _ caller: Caller
    ) async throws(OperationError) -> TransferOutcome {
        // Only a key can have been revoked, and an open node that cannot apply still has to be able to hand over.
        if caller.permit != nil { try await confirm(caller) }
        let cluster = try administered(by: caller)
        let wait = caller.milliseconds(atMost: waitMilliseconds)
        do { return try await cluster.transfer(to: target, waitMilliseconds: wait) } catch {
            throw OperationError(.cluster(error))
        }
    }

    private func administered(by caller: Caller) throws(OperationError) -> any ClusterService {
        try caller.require(.admin)
        guard let cluster else {
            throw OperationError(.cluster(.unavailable("this node has no cluster whose members could be changed")))
        }
        return cluster
    }

    // MARK: Registers

    public func register(
        _ key: String, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(version: UInt64, value: [UInt8])> {
        try Self.checkRegister(key: key, valueBytes: 0)
        if caller.readable != nil { try caller.require(.read, in: Permit.namespace(ofRegister: key)) }
        let found = try await query("register", caller, isBrief: true) { (reader, _) throws(StoreError) in
            try reader.register(key)
        }
        guard let row = found.value else { throw .notFound(at: found.stamp) }
        return found.with(row)
    }

    /// - Parameter expectedVersion: 0 asks that the register is absent; nil asks nothing.
    /// - Returns: whether it was set, and the version that it has now.
    public func setRegister(
        _ key: String, to value: [UInt8], expectedVersion: UInt64?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(isSet: Bool, version: UInt64)> {
        try Self.checkRegister(key: key, valueBytes: value.count)
        let command = SetRegisterCommand(key: key, value: value, expectedVersion: expectedVersion)
        let committed = try await submit(.setRegister(command), caller, at: now())
        switch committed.outcome {
        case .registerSet(let version): return committed.with((true, version))
        case .registerConflict(let version, _): return committed.with((false, version))
        default: throw refusal(committed)
        }
    }

    /// A surface calls this itself for a value that was too large to be kept.
    public static func checkRegister(key: String, valueBytes: Int) throws(OperationError) {
        guard (1...registerKeyBytesMax).contains(key.utf8.count) else {
            throw .invalid("register key must be 1 to \(registerKeyBytesMax) bytes")
        }
        guard valueBytes <= registerValueBytesMax else {
            throw OperationError(.tooLarge("register value exceeds \(registerValueBytesMax) bytes"))
        }
    }
}
