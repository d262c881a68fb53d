/// The identity, permissions and options of one request.
///
/// An interface (HTTP or MCP) creates one `Caller` per request. It is the only request context that operations see.
public struct Caller: Sendable {
    /// The caller's verified identity. `Authenticator.authenticate` sets it.
    enum Identity {
        case keyless, shared, peer
        case key(Permit)
    }

    var identity = Identity.keyless
    /// The client's IP address, or nil for a connection on the local socket.
    public var address: String?
    /// The request's rate limit ticket. Set only if the caller's key has limits.
    public internal(set) var ticket: RateLimitTicket?
    /// The connection or session that is waiting for the response.
    public var client: (any WaitingClient)?
    public var permissions: Access
    /// The agent id of the caller's key. Without a key, this is the unverified name that the client sent.
    public var name: String?
    /// The agent id that this particular request claims to act as. It takes precedence over `name`.
    public var claim: String?
    /// The viewing namespace (`as_agent`). Memories that are not visible from it are treated as nonexistent.
    public var asAgent: String?
    public var consistency = Consistency.linearizable
    /// The idempotency key. A write that is retried with the same key returns its original outcome.
    public var idempotency: Idempotency?
    /// The leases that must be held for the writes of this request to take effect (`If-Lease`).
    public var leases: [LeaseCondition] = []
    /// The deadline for all waits of this request. The timeouts in `OperationOptions` apply as well.
    public var deadline: ContinuousClock.Instant?
    /// The longest that one step of this request waits for the cluster (`X-Max-Wait-Ms`). Unlike `deadline`, it does
    /// not end a request of many steps while those succeed.
    public var waitMillisecondsMax = Int.max
    /// Set while a larger write has its turn (`MemoryOperations.withTurn`).
    var turn: WriteTurn?
    var deferredAdmission: DeferredAdmission?
    /// Collects the log indexes that the request writes and reads. Set only if the request is traced.
    public var tracedIndexes: TracedIndexes?
    /// Set for a request whose interface can show warnings.
    public var warnings: RequestWarnings?
    public var routing = RequestRouting()
    /// Whether the request gets the rules of `/api/v2` where those of v0.6.3 differ. See `WriteIntent`.
    public var followsV2 = false

    public init(permissions: Access, name: String? = nil, client: (any WaitingClient)? = nil) {
        self.permissions = permissions
        self.name = name
        self.client = client
    }

    /// The caller of a fleet's own work, such as a move. It has every permission.
    public static var fleet: Caller {
        var caller = Caller(permissions: .all)
        caller.identity = .shared
        return caller
    }

    /// Returns a copy of the caller that claims to act as `agentID`.
    public func claiming(_ agentID: String?) -> Caller {
        var caller = self
        caller.claim = agentID
        return caller
    }

    /// Returns a copy of the caller with the given viewing namespace. Passing nil leaves `asAgent` unchanged.
    public func viewing(from namespace: String?) -> Caller {
        var caller = self
        caller.asAgent = namespace ?? asAgent
        return caller
    }

    /// The agent id of the caller's key, or else the id that the caller claims. Nil if the claimed id is missing or
    /// invalid.
    var effectiveAgentID: String? {
        permit?.key.agentID ?? (claim?.nonEmpty ?? name).flatMap { Validation.agentID($0) == nil ? $0 : nil }
    }

    /// Whether another node of the fleet sent the request. Such a request is never forwarded again.
    public var isForwarded: Bool { routing.senderMapVersion != nil }
    var permit: Permit? { if case .key(let permit) = identity { permit } else { nil } }
    var isKeyless: Bool { if case .keyless = identity { true } else { false } }
    public var hasPresentedSecret: Bool {
        if case .shared = identity { true } else { permit?.key.kind == .secret || permit?.token != nil }
    }
    /// The namespaces that the caller may read, or nil if it may read all of them.
    var readableNamespaces: NamespaceSet? { permit?.namespaces(for: .read) }

    /// Throws unless the caller's key grants `role` in `namespace`. Keyless callers, peers and users of the shared
    /// v0.6.3 key have no grants, and always pass.
    func authorize(_ role: Access, in namespace: String) throws(OperationError) {
        if let reason = permit?.denialReason(for: role, in: namespace) { throw OperationError(.denied(by: reason)) }
    }

    /// Throws if an id is too short an abbreviation of the ids that it matches.
    func checkPrefix(_ id: String, matching ids: [String]) throws(OperationError) {
        if followsV2, let problem = IDPrefix.problem(id, matching: ids) { throw .invalid(problem) }
    }

    /// Throws if the request claims an agent id other than that of its key.
    func checkClaim() throws(OperationError) {
        guard let agent = permit?.key.agentID, let claim = claim?.nonEmpty, claim != agent else { return }
        throw OperationError(
            .denied("the key belongs to '\(agent)' and cannot act as '\(Validation.shortened(claim))'"))
    }

    /// Throws unless the caller has all permissions in `access`. Namespace grants are checked separately.
    public func authorize(_ access: Access) throws(OperationError) {
        if permissions.isSuperset(of: access) { return }
        let scope = access.isDisjoint(with: .clusterWide) ? "" : " in **"
        throw OperationError(
            .denied("permission denied: this request needs \(access.names.joined(separator: " and "))\(scope)"))
    }

    /// A caller that skips the read barrier, for follow-up reads in one call. A node's state only moves forward, so
    /// they are at least as fresh as the first read.
    public var afterBarrier: Caller {
        var caller = self
        caller.consistency = .stale(ageMillisecondsMax: nil)
        return caller
    }

    /// A copy without the idempotency key, so that later commands of a request are not mistaken for retries of its
    /// first.
    var withoutIdempotency: Caller {
        var caller = self
        caller.idempotency = nil
        return caller
    }

    /// A copy without the client and the request options, for work that must finish even if the client disconnects.
    var detached: Caller {
        var caller = Caller(permissions: permissions, name: name)
        caller.identity = identity
        caller.address = address
        caller.tracedIndexes = tracedIndexes
        return caller
    }

    func milliseconds(atMost limit: Int) -> Int {
        guard let deadline else { return limit }
        return Int(min(Double(limit), max(0, ContinuousClock.now.duration(to: deadline) / .milliseconds(1))))
    }
}

extension MemoryOperations {
    /// Returns the author of a write: the claimed id, else the name, else an anonymous id. Empty values are skipped,
    /// but an invalid value is an error.
    func agentID(of caller: Caller) throws(OperationError) -> String {
        try caller.checkClaim()
        if let claimed = caller.claim?.nonEmpty ?? caller.name?.nonEmpty {
            try check(Validation.agentID(claimed), of: "agent_id")
            return claimed
        }
        guard let idempotency = caller.idempotency else { return IDGenerator.anonymous(options.random()) }
        // Derive the id from the idempotency key, so that the response to a retry names the same author as the stored
        // row.
        let digest = SHA256Digest.of(Array(idempotency.key.utf8) + idempotency.requestDigest)
        return IDGenerator.anonymous(digest.prefix(4).reduce(UInt64(0)) { $0 << 8 | UInt64($1) })
    }
}

extension String {
    var nonEmpty: String? { isEmpty ? nil : self }
    var nonBlank: String? { Validation.isBlank(self) ? nil : self }
}
