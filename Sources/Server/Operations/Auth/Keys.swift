// Creating, listing, rotating and revoking API keys, and reading the audit log.
/// The credential and TTL that a caller requests for a new key.
public struct KeyInput: Sendable {
    /// The hash of the key's secret or certificate, or an issuer's public key. If nil, the node generates a secret. A
    /// client that generates its own secret can retry the request, and never has to send the secret.
    public var proof: (kind: AccessKey.Kind, hash: [UInt8])?
    /// Takes the place of `proof`, and its rules take that of the grants.
    public var provider: IdentityProvider?
    public var ttlSeconds: Int64?

    public init() {}
}

/// A key that was just created or rotated.
public struct NewKey: Sendable {
    public var key: AccessKey
    /// The secret, if the node generated one. It is returned only once and is not stored.
    public var secret: String?
}

extension MemoryOperations {
    /// The longest life of a key.
    public static let keySecondsMax: Int64 = 100 * 365 * 86_400

    /// Creates an API key. Without a key of its own, a caller can do this only directly from the node's machine.
    /// - Parameters:
    ///   - isGradual: If this is the first key, callers without a key remain allowed.
    ///   - isRelayed: Whether the request's headers show that a proxy or a browser sent it on behalf of another party.
    public func createKey(
        for agent: String, grants: [Grant], limits: AccessKey.Limits, _ input: KeyInput, isGradual: Bool,
        isRelayed: Bool, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NewKey> {
        try fleetView.requireRoot(caller)
        try await authenticator.authorizeAdmin(caller)
        if caller.isKeyless, isRelayed || caller.address.map(options.auth.isOwnAddress) == false {
            let place = fleetView.shardName.map { "on a node of the root shard '\($0)'" } ?? "on the node's machine"
            throw OperationError(.denied("the first key can only be created \(place), and not through a proxy"))
        }
        // An issuer's agent may be a prefix followed by a star.
        let isPrefix = (input.proof?.kind == .issuer || input.provider != nil) && agent.hasSuffix("*")
        try check(Validation.permanentAgentID(isPrefix ? agent.dropLast() + "a" : agent))
        guard input.provider == nil || (grants.isEmpty && input.proof == nil) else {
            throw .invalid("a provider has rules instead of grants, and no secret, certificate or issuer_public_key")
        }
        let grants = try input.provider?.validatedGrants(for: agent) ?? grants
        try Grant.validate(grants)
        var template = AccessKey(kind: .secret, hash: [], agentID: agent, grants: grants)
        template.limits = limits
        let made = try newKey(like: template, input, caller)
        if let provider = input.provider {
            try authenticator.requireUnusedAgents(for: made.key)
            try await requireUsable(provider, caller)
        }
        return try await submit(.create(made.key, isGradual: isGradual), making: made, caller)
    }

    /// Replaces a key with a new one that has the same agent, grants and limits, and by default the same TTL.
    /// - Parameter graceSeconds: How long the old key remains valid alongside the new one.
    public func rotateKey(
        id: String, _ requested: KeyInput, graceSeconds: Int64, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NewKey> {
        let old = try await key(id, caller)
        guard (0...Self.keySecondsMax).contains(graceSeconds) else {
            throw .invalid("grace_secs must be 0 to \(Self.keySecondsMax)")
        }
        guard old.kind != .provider else {
            throw .invalid("a provider has no secret to rotate; to change it, create a new key and revoke this one")
        }
        guard (old.kind == .issuer) == (requested.proof?.kind == .issuer) else {
            throw .invalid(
                "an issuer can replace only an issuer, and only an issuer (issuer_public_key) can replace one")
        }
        var input = requested
        if input.ttlSeconds == nil, old.expiryNanoseconds < .max {
            input.ttlSeconds = max(
                1, Timestamp.difference(old.expiryNanoseconds, old.createdNanoseconds) / 1_000_000_000)
        }
        let made = try newKey(like: old, input, caller)
        let end = graceSeconds == 0 ? nil : Timestamp.adding(seconds: graceSeconds, to: ttlStart(of: made.key))
        return try await submit(.rotate(old.id, to: made.key, oldExpiryNanoseconds: end), making: made, caller)
    }

    /// Revokes an access key. Requires admin permission.
    public func revokeKey(id: String, _ caller: Caller) async throws(OperationError) -> Stamped<Int> {
        let old = try await key(id, caller)
        return try await submitCounting(.key(.revoke(old.id)), caller, needs: .admin, at: now())
    }

    /// Sets whether the cluster requires authentication. Requires admin permission.
    public func requireKeys(_ isRequired: Bool, _ caller: Caller) async throws(OperationError) -> Stamped<Int> {
        try fleetView.requireRoot(caller)
        try await authenticator.authorizeAdmin(caller)
        return try await submitCounting(.key(.require(isRequired)), caller, needs: .admin, at: now())
    }

    /// Lists the access keys in this node's key ring. Requires admin permission.
    public func keys(_ caller: Caller) async throws(OperationError) -> [AccessKey] {
        try await authenticator.authorizeAdmin(caller)
        return service.keyRing().keys
    }

    /// Returns the caller's own key, or nil if the caller did not authenticate with a cluster key.
    public func ownKey(_ caller: Caller) async throws(OperationError) -> AccessKey? {
        try await barrier(caller.consistency, caller)
        try authenticator.reauthenticate(caller)
        return service.keyRing().permit(for: authenticator.verifiedCredential(of: caller))?.key
    }

    /// Returns one page of the audit log, limited to the namespaces that the caller may audit.
    public func audit(_ requested: AuditQuery, _ caller: Caller) async throws(OperationError) -> Stamped<AuditPage> {
        let namespaces = caller.permit?.namespaces(for: .audit)
        try check(requested.namespace.flatMap(Validation.namespace))
        try caller.authorize(.audit)
        if let id = requested.id, requested.namespace == nil, caller.permissions.contains(.read) {
            try await requireHolder(of: IDSearch(.erasable, [id]), caller)
        } else if requested.namespace != nil || namespaces != nil {
            try fleetView.requireOnlyShard(within: .subtree(pattern: requested.namespace), for: .audit, caller)
        }
        var audit = requested
        audit.limit = min(max(1, requested.limit), PageLimits.rowsMax)
        let page = try await query("audit", caller, needs: .audit) { [audit] (reader, _) throws(StoreError) in
            try reader.restricted(to: namespaces).audit(audit)
        }
        guard authenticator.isTrusted(caller) else { throw authenticator.authenticationFailure() }
        return page
    }

    private func key(_ id: String, _ caller: Caller) async throws(OperationError) -> AccessKey {
        try fleetView.requireRoot(caller)
        try await authenticator.authorizeAdmin(caller)
        // The error does not echo the id, because the caller may have passed a secret by mistake.
        guard let bytes = [UInt8](hexadecimal: id, count: 8), let permit = service.keyRing().permits[KeyID(hash: bytes)]
        else {
            throw OperationError(.notFound("there is no key with this id; 'mneme keys list' shows the ids"))
        }
        return permit.key
    }

    private func newKey(like template: AccessKey, _ input: KeyInput, _ caller: Caller) throws(OperationError) -> NewKey
    {
        var made = NewKey(key: template)
        if let provider = input.provider {
            made.key.bind(to: provider, ttlSeconds: input.ttlSeconds)
        } else if let proof = input.proof {
            if proof.kind == .issuer, !Ed25519.isAcceptable(publicKey: proof.hash) {
                throw .invalid("issuer_public_key is not a usable Ed25519 key")
            }
            made.key.kind = proof.kind
            made.key.hash = proof.hash
        } else {
            guard caller.idempotency == nil else {
                throw .invalid(
                    "secret_sha256 is required with an Idempotency-Key, because a generated secret is never stored")
            }
            let secret = PresentedCredentials.generateSecret()
            made.secret = secret
            made.key.kind = .secret
            made.key.hash = SHA256Digest.of(Array(secret.utf8))
        }
        made.key.createdNanoseconds = now().nanoseconds
        made.key.expiryNanoseconds = .max
        made.key.isRevoked = false
        if let seconds = input.ttlSeconds {
            guard (1...Self.keySecondsMax).contains(seconds) else {
                throw .invalid("ttl_secs must be 1 to \(Self.keySecondsMax)")
            }
            made.key.expiryNanoseconds = Timestamp.adding(seconds: seconds, to: ttlStart(of: made.key))
        }
        return made
    }

    /// Returns the time from which a key's TTL is counted. After a jump of this node's clock, either the system time or
    /// the cluster time may be right. The later one is used, because the key could otherwise be expired from the start.
    private func ttlStart(of key: AccessKey) -> Int64 {
        guard let clock = options.clockSynchronization, clock.disagreement() != nil else {
            return key.createdNanoseconds
        }
        return clock.ttlStartNanoseconds()
    }

    private func submit(
        _ command: KeyCommand, making made: NewKey, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NewKey> {
        let done = try await submitCounting(.key(command), caller, needs: .admin, at: now())
        // Return the stored key, so that a retry gets the timestamps of the first attempt.
        return done.with(NewKey(key: service.keyRing().permits[made.key.id]?.key ?? made.key, secret: made.secret))
    }

    /// Throws unless every shard can store the provider, and this node can get its signing keys.
    func requireUsable(_ provider: IdentityProvider, _ caller: Caller) async throws(OperationError) {
        for rule in provider.rules where ClaimRule.hasCapitalOperator(rule) {
            caller.warnings?.add(
                "The rule '\(Validation.shortened(rule))' may match no user: only 'and' in lower case joins conditions."
            )
        }
        // The first provider has shown that every shard can store one.
        try await FleetCoordinator(self).requireSupportedShards(toleratesSilence: !service.keyRing().providers.isEmpty)
        guard provider.keySet == nil else { return }
        await authenticator.signingKeys.fetch(provider.issuer, on: .creation)?.value
        try check(
            authenticator.signingKeys.problem(of: provider.issuer).map {
                "cannot get the provider's signing keys: \($0)"
            })
    }
}

extension Validation {
    /// Checks a namespace, `NAME/**` or `**`.
    static func namespacePattern(_ pattern: String) -> String? {
        if pattern == Grant.everywhere { return nil }
        let root = Grant(.open, in: pattern).root
        if root.contains("*"), pattern != "*" {
            return "use NAME for one namespace, NAME/** to include its descendants, or ** for all"
        }
        return namespace(root)
    }
}
