/// Who asks, and on which terms. A surface makes it once for a request, and operations know nothing else about it.

/// What a caller may do, or what a route needs.
public struct Access: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8
    public init(rawValue: UInt8) { self.rawValue = rawValue }

    /// Everybody may ask how a node is.
    public static let open: Access = []
    public static let read = Access(rawValue: 1)
    public static let write = Access(rawValue: 2)
    /// Deciding what waits for approval.
    public static let approve = Access(rawValue: 4)
    /// Changing the cluster, and looking into its workings.
    public static let admin = Access(rawValue: 8)
    public static let all: Access = [.read, .write, .approve, .admin]
}

public struct Caller: Sendable {
    /// The connection or session that waits for the answer.
    public var client: (any WaitingClient)?
    public var rights: Access
    /// The name that the caller gave at the door. Nothing attests it.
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

    public func require(_ access: Access) throws(OperationError) {
        guard rights.isSuperset(of: access) else { throw OperationError(.denied("the caller has no right to do this")) }
    }

    /// For the further commands of one request, which must not be taken for repetitions of its first.
    var withoutIdempotency: Caller {
        var caller = self
        caller.idempotency = nil
        return caller
    }

    /// For what follows from a write, and has to be done although its client has left.
    var detached: Caller { Caller(rights: rights, name: name) }

    func milliseconds(atMost limit: Int) -> Int {
        guard let deadline else { return limit }
        return Int(min(Double(limit), max(0, ContinuousClock.now.duration(to: deadline) / .milliseconds(1))))
    }
}

extension MemoryOperations {
    /// The claim, else the name, else an anonymous id. An empty text falls through; an invalid one never does.
    func agentID(of caller: Caller) throws(OperationError) -> String {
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
