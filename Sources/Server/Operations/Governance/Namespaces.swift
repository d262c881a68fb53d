import JSON

/// Operations on namespaces, their tree, and their standards. A standard is the memory that holds a namespace's rules
/// and policy.
extension MemoryOperations {
    private static let taxonomyLimitDefault = 1_000
    private static let taxonomyLimitMax = 10_000

    /// Lists the namespaces with the number of live memories in each.
    public func namespaces(_ caller: Caller) async throws(OperationError) -> Stamped<[StoreStats.NamespaceCount]> {
        try await namespaceCounts(prefix: nil, caller)
    }

    func namespaceCounts(
        prefix: String?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[StoreStats.NamespaceCount]> {
        try await read(within: .subtree(prefix), caller) { (caller) throws(OperationError) in
            try await query("namespaces", caller) { (reader, now) throws(StoreError) in
                try reader.namespaceCounts(prefix: prefix, now: now.text)
            }
        } acrossShards: { () throws(OperationError) in
            try await merge(gather(NamespaceCountsCall(prefix: prefix), within: .subtree(prefix), caller)) {
                Array($0.joined()).largestFirst
            }
        }
    }

    /// Returns one page of the names of the namespaces that have live memories, in byte order.
    public func namespaceNames(
        after cursor: String, limit: Int, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        try await read(within: .subtree(nil), caller) { (caller) throws(OperationError) in
            try await query("namespace names", caller) { (reader, now) throws(StoreError) in
                try reader.namespaceNames(after: cursor, limit: limit, now: now.text)
            }
        } acrossShards: { () throws(OperationError) in
            try await gatherNames(NamespaceNamesCall(after: cursor, limit: limit, withStandard: false), caller)
        }
    }

    /// Returns the namespace tree with memory counts, optionally limited to the subtree at `prefix`.
    public func taxonomy(
        prefix: String?, depth: Int?, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Taxonomy> {
        var trimmed = WrittenText.trimmed(prefix ?? "")
        while trimmed.utf8.last == UInt8(ascii: "/") { trimmed.removeLast() }
        let root = trimmed.nonEmpty
        try check(root.flatMap(Validation.namespace), of: "namespace_prefix")
        let depth = min(depth ?? .max, Validation.namespaceSegmentsMax)
        let limit = min(max(1, limit ?? Self.taxonomyLimitDefault), Self.taxonomyLimitMax)
        return try await read(within: .subtree(root), caller) { (caller) throws(OperationError) in
            try await query("taxonomy", caller) { (reader, now) throws(StoreError) in
                try reader.taxonomy(prefix: root, depth: depth, limit: limit, now: now.text)
            }
        } acrossShards: { () throws(OperationError) in
            let counts = try await namespaceCounts(prefix: root, caller)
            return counts.with(Taxonomy(counts.value, prefix: root, depth: depth, limit: limit))
        }
    }

    /// Returns the standard of a namespace, or nil if it has none, and the subtree policies that also hold there.
    public func standard(
        of namespace: String, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(own: NamespaceStandard?, subtrees: [BoundPolicy])> {
        try check(Validation.namespace(namespace))
        return try await standardsQuery("standard", caller, isBrief: true) { (reader, _) throws(StoreError) in
            (try reader.standard(of: namespace), try reader.subtreePolicies(over: namespace))
        }
    }

    /// Returns the inheritance chain of a namespace, the standards set along it, and the subtree policies over it.
    public func inheritedStandards(
        of namespace: String, _ caller: Caller
    ) async throws(OperationError) -> Stamped<
        (chain: [String], standards: [NamespaceStandard], subtrees: [BoundPolicy])
    > {
        try check(Validation.namespace(namespace))
        return try await standardsQuery("standards", caller) { (reader, _) throws(StoreError) in
            let chain = try reader.standardChain(of: namespace)
            return (chain, try reader.standards(along: chain), try reader.subtreePolicies(over: namespace))
        }
    }

    /// Sets the standard of a namespace.
    /// - Parameters:
    ///   - memoryID: The memory to use as the standard. Nil creates a placeholder memory.
    ///   - governance: The policy to store in that memory's metadata.
    /// - Returns: The id of the standard's memory.
    public func setStandard(
        of namespace: String, memoryID: String?, parent: String?, governance: JSONValue?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<String> {
        try check(Validation.namespace(namespace))
        try check(memoryID.flatMap(Validation.id))
        try check(parent.flatMap(Validation.namespace))
        if let problem = service.fleet()?.map.problem(ofStandardFor: namespace) {
            throw OperationError(.conflict(problem))
        }
        try await requireHolder(of: IDSearch(.live, memoryID.map { [$0] } ?? []), writing: namespace, caller)
        let policy = try governance.map(Self.policy)
        let now = now()
        let command = StandardCommand(
            namespace: namespace, memoryID: memoryID, placeholderID: freshID(), parent: parent,
            policy: policy?.json.text, at: now.text)
        let committed = try await submit(.setStandard(command), caller, at: now)
        guard case .standardSet(let id, _) = committed.outcome else { throw refusal(committed) }
        return committed.with(id)
    }

    /// Clears the standard of a namespace and returns whether one was set.
    public func clearStandard(of namespace: String, _ caller: Caller) async throws(OperationError) -> Stamped<Bool> {
        try check(Validation.namespace(namespace))
        try fleetView.requireWriter(of: [namespace], caller)
        let cleared = try await submitCounting(
            .clearStandard(ClearStandardCommand(namespace: namespace)), caller, at: now())
        return cleared.with(cleared.value > 0)
    }

    static func policy(_ value: JSONValue) throws(OperationError) -> GovernancePolicy {
        let policy: GovernancePolicy
        do { policy = try GovernancePolicy(value) } catch { throw .invalid("invalid governance: \(error.reason)") }
        try check(policy.validationError, of: "governance")
        if let attested = value["attested"], attested.boolValue == nil {
            throw .invalid("invalid governance: attested must be true or false")
        }
        if case .agent(let id) = policy.approver { try check(Validation.agentID(id), of: "governance") }
        return policy
    }
}
