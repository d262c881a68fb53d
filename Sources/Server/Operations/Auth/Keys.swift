/// Making, listing and ending keys, and the audit of what was done with them.
public struct KeyInput: Sendable {
    /// nil: the node makes a secret. A client that makes its own can repeat the request, and never sends the secret.
    public var proof: (kind: AccessKey.Proof, hash: [UInt8])?
    public var lifeSeconds: Int64?

    public init() {}
}

public struct NewKey: Sendable {
    public var key: AccessKey
    /// It is shown this once.
    public var secret: String?
}

extension MemoryOperations {
    private static let keySecondsMax: Int64 = 100 * 365 * 86_400

    /// - Parameters:
    ///   - isGradual: a first key leaves the cluster open to callers without one.
    ///   - isRelayed: the request shows that a proxy or a browser has sent it for somebody else.
    public func createKey(
        for agent: String, grants: [Grant], limits: AccessKey.Limits, _ input: KeyInput, isGradual: Bool,
        isRelayed: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NewKey> {
        try await requireKeeper(caller)
        if caller.isKeyless, isRelayed || caller.address.map(options.door.isOwnAddress) == false {
            throw OperationError(
                .denied("the first key can only be made on the node's machine, and not through a proxy"))
        }
        try check(Validation.agentID(agent))
        if agent.hasPrefix("anonymous:") || agent.contains(":pid-") {
            throw .invalid("a key needs a lasting name, and '\(agent)' is that of one request or process")
        }
        guard (1...Grant.countMax).contains(grants.count) else {
            throw .invalid("a key has 1 to \(Grant.countMax) grants (got \(grants.count))")
        }
        for grant in grants {
            try check(Self.problem(of: grant), of: "grant in '\(Validation.shortened(grant.pattern))'")
        }
        var template = AccessKey(proof: .secret, hash: [], agentID: agent, grants: grants)
        template.limits = limits
        let made = try newKey(like: template, input, caller)
        return try await submit(.create(made.key, isGradual: isGradual), making: made, caller)
    }

    /// Replaces a key by one with the same agent, rights and limits, and unless told otherwise as long a life.
    /// - Parameter graceSeconds: how long both are valid.
    public func rotateKey(
        id: String, _ asked: KeyInput, graceSeconds: Int64, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NewKey> {
        let old = try await key(id, caller)
        guard (0...Self.keySecondsMax).contains(graceSeconds) else {
            throw .invalid("grace_secs must be 0 to \(Self.keySecondsMax)")
        }
        var input = asked
        if input.lifeSeconds == nil, old.endNanoseconds < .max {
            input.lifeSeconds = max(1, Timestamp.difference(old.endNanoseconds, old.createdNanoseconds) / 1_000_000_000)
        }
        let made = try newKey(like: old, input, caller)
        let end = graceSeconds == 0 ? nil : Timestamp.adding(seconds: graceSeconds, to: ttlStart(of: made.key))
        return try await submit(.rotate(old.id, to: made.key, oldEndNanoseconds: end), making: made, caller)
    }

    public func revokeKey(id: String, _ caller: Caller) async throws(OperationError) -> Stamped<Int> {
        let old = try await key(id, caller)
        return try await count(.key(.revoke(old.id)), caller, needs: .admin, at: now())
    }

    public func requireKeys(_ isRequired: Bool, _ caller: Caller) async throws(OperationError) -> Stamped<Int> {
        try await requireKeeper(caller)
        return try await count(.key(.require(isRequired)), caller, needs: .admin, at: now())
    }

    public func keys(_ caller: Caller) async throws(OperationError) -> [AccessKey] {
        try await requireKeeper(caller)
        return service.keyRing().keys
    }

    /// nil when the caller came without a key of the cluster's.
    public func ownKey(_ caller: Caller) async throws(OperationError) -> AccessKey? {
        try await barrier(caller.consistency, caller)
        try readmit(caller)
        return caller.permit.flatMap { service.keyRing().permits[$0.id]?.key }
    }

    public func state(of key: AccessKey) -> String {
        key.isRevoked ? "revoked" : key.isLive(at: now().nanoseconds) ? "valid" : "expired"
    }

    public func audit(_ asked: AuditQuery, _ caller: Caller) async throws(OperationError) -> Stamped<AuditPage> {
        let namespaces = caller.permit?.namespaces(for: .audit)
        try check(asked.namespace.flatMap(Validation.namespace))
        var audit = asked
        audit.limit = min(max(1, asked.limit), PageLimits.rowsMax)
        let page = try await query("audit", caller, needs: .audit) { [audit] (reader, _) throws(StoreError) in
            try reader.confined(to: namespaces).audit(audit)
        }
        guard isTrusted(caller) else { throw notAdmitted() }
        return page
    }

    /// While keys are optional, a caller without one keeps its memories, but not keys, audit and secrets.
    func isTrusted(_ caller: Caller) -> Bool { !caller.isKeyless || service.keyRing().mode == .open }

    func requireKeeper(_ caller: Caller) async throws(OperationError) {
        try caller.require(.admin)
        try await confirm(caller)
        guard isTrusted(caller) else { throw notAdmitted() }
    }

    private func key(_ id: String, _ caller: Caller) async throws(OperationError) -> AccessKey {
        try await requireKeeper(caller)
        // The text is not repeated, because it may be a secret that was given in place of its id.
        guard let bytes = [UInt8](hexadecimal: id, count: 8), let permit = service.keyRing().permits[KeyID(hash: bytes)]
        else {
            throw OperationError(.notFound("there is no key with this id; 'mneme keys list' shows the ids"))
        }
        return permit.key
    }

    private func newKey(like template: AccessKey, _ input: KeyInput, _ caller: Caller) throws(OperationError) -> NewKey
    {
        var made = NewKey(key: template)
        if let proof = input.proof {
            (made.key.proof, made.key.hash) = (proof.kind, proof.hash)
        } else {
            guard caller.idempotency == nil else {
                throw .invalid(
                    "a secret is never stored, so a request with an Idempotency-Key has to bring secret_sha256")
            }
            let secret = Proofs.freshSecret()
            (made.secret, made.key.proof, made.key.hash) = (secret, .secret, SHA256Digest.of(Array(secret.utf8)))
        }
        made.key.createdNanoseconds = now().nanoseconds
        made.key.endNanoseconds = .max
        made.key.isRevoked = false
        if let seconds = input.lifeSeconds {
            guard (1...Self.keySecondsMax).contains(seconds) else {
                throw .invalid("ttl_secs must be 1 to \(Self.keySecondsMax)")
            }
            made.key.endNanoseconds = Timestamp.adding(seconds: seconds, to: ttlStart(of: made.key))
        }
        return made
    }

    /// While a jump of the clock is unresolved, a TTL counted from the earlier time could lock the key's owner out.
    private func ttlStart(of key: AccessKey) -> Int64 {
        guard let clock = options.clockSynchronization, clock.disagreement() != nil else {
            return key.createdNanoseconds
        }
        return clock.ttlStartNanoseconds()
    }

    private func submit(
        _ command: KeyCommand, making made: NewKey, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NewKey> {
        let done = try await count(.key(command), caller, needs: .admin, at: now())
        // A repeated request is answered with the times of the first.
        return done.with(NewKey(key: service.keyRing().permits[made.key.id]?.key ?? made.key, secret: made.secret))
    }

    private static func problem(of grant: Grant) -> String? {
        if grant.roles.isEmpty { return "it has no role" }
        if grant.pattern == Grant.everywhere { return nil }
        if !grant.roles.isDisjoint(with: [.sync, .monitor]) {
            return "sync and monitor are about all namespaces, and go with ** only"
        }
        if grant.root.contains("*"), grant.pattern != "*" {
            return "write NAME for one namespace, NAME/** for all below it too, or **"
        }
        if grant.roles == .notify, !MessageRow.isInbox(grant.pattern) {
            return "notify goes with _messages/AGENT or _messages/**"
        }
        return Validation.namespace(grant.root)
    }
}
