/// Who asks, and on which terms. A surface makes it once for a request, and operations know nothing else about it.
public struct Caller: Sendable {
    /// What the caller has proven. Only `MemoryOperations.admit` raises it.
    enum Identity {
        case keyless, shared, peer
        case key(Permit)
    }

    var identity = Identity.keyless
    /// The IP address that it comes from; nil on this machine's own socket.
    public var address: String?
    /// It is there when its key has limits.
    public internal(set) var ticket: KeyTicket?
    /// The connection or session that waits for the answer.
    public var client: (any WaitingClient)?
    public var rights: Access
    /// The agent of its key, or else the name that it gave at the door, which nothing attests.
    public var name: String?
    /// The agent in whose name this one request is made. It goes before `name`.
    public var claim: String?
    /// The namespace position from which the caller looks. What is not visible from there does not exist for it.
    public var asAgent: String?
    public var consistency = Consistency.linearizable
    /// A write that is repeated with the same key gets its first outcome.
    public var idempotency: Idempotency?
    /// No wait goes beyond it. The timeouts of `OperationOptions` hold in any case.
    public var deadline: ContinuousClock.Instant?
    /// It is there when the request is traced.
    public var entries: EntryNotes?

    public init(rights: Access, name: String? = nil, client: (any WaitingClient)? = nil) {
        self.rights = rights
        self.name = name
        self.client = client
    }

    public func claiming(_ agentID: String?) -> Caller {
        var caller = self
        caller.claim = agentID
        return caller
    }

    /// - Parameter position: nil leaves `asAgent` as it is.
    public func looking(from position: String?) -> Caller {
        var caller = self
        caller.asAgent = position ?? asAgent
        return caller
    }

    /// The agent that the caller says it is, unless that is no valid id.
    var saidName: String? {
        permit?.key.agentID ?? (claim?.nonEmpty ?? name).flatMap { Validation.agentID($0) == nil ? $0 : nil }
    }

    var permit: Permit? { if case .key(let permit) = identity { permit } else { nil } }
    var isKeyless: Bool { if case .keyless = identity { true } else { false } }
    public var hasShownSecret: Bool { if case .shared = identity { true } else { permit?.key.proof == .secret } }
    /// nil: it may read all namespaces.
    var readable: NamespaceSet? { permit?.namespaces(for: .read) }

    func require(_ role: Access, in namespace: String) throws(OperationError) {
        if let objection = permit?.objection(to: role, in: namespace) { throw OperationError(.denied(by: objection)) }
    }

    /// A key acts in the name of its agent alone.
    func checkClaim() throws(OperationError) {
        guard let agent = permit?.key.agentID, let claim = claim?.nonEmpty, claim != agent else { return }
        throw OperationError(
            .denied("the key belongs to '\(agent)', and cannot act as '\(Validation.shortened(claim))'"))
    }

    public func require(_ access: Access) throws(OperationError) {
        if rights.isSuperset(of: access) { return }
        let place = access.isDisjoint(with: .clusterWide) ? "" : " in **"
        throw OperationError(
            .denied("the caller has no right to do this: it needs \(access.names.joined(separator: " and "))\(place)"))
    }

    /// For the further commands of one request, which must not be taken for repetitions of its first.
    var withoutIdempotency: Caller {
        var caller = self
        caller.idempotency = nil
        return caller
    }

    /// For what follows from a write, and has to be done although its client has left.
    var detached: Caller {
        var caller = Caller(rights: rights, name: name)
        (caller.identity, caller.address, caller.entries) = (identity, address, entries)
        return caller
    }

    func milliseconds(atMost limit: Int) -> Int {
        guard let deadline else { return limit }
        return Int(min(Double(limit), max(0, ContinuousClock.now.duration(to: deadline) / .milliseconds(1))))
    }
}

extension MemoryOperations {
    /// The claim, else the name, else an anonymous id. An empty text falls through; an invalid one never does.
    func agentID(of caller: Caller) throws(OperationError) -> String {
        try caller.checkClaim()
        if let claimed = caller.claim?.nonEmpty ?? caller.name?.nonEmpty {
            try check(Validation.agentID(claimed), of: "agent_id")
            return claimed
        }
        guard let idempotency = caller.idempotency else { return FreshID.anonymous(options.random()) }
        // A retry is the same request, so its answer has to name the same author as the row does.
        let digest = SHA256Digest.of(Array(idempotency.key.utf8) + idempotency.requestDigest)
        return FreshID.anonymous(digest.prefix(4).reduce(UInt64(0)) { $0 << 8 | UInt64($1) })
    }
}

extension String {
    var nonEmpty: String? { isEmpty ? nil : self }
    var nonBlank: String? { Validation.isBlank(self) ? nil : self }
}
