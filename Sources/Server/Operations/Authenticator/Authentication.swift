// Authentication: resolves the API key, token or client certificate of a request to a `Caller`.
//
// The HTTP and MCP interfaces call `authenticate` once per request. Reads (`reauthenticate`) and the state machine
// check the key again against the state that they use. Permissions are checked by `Caller.authorize`.

/// The authentication settings in this node's local configuration.
public struct AuthOptions: Sendable {
    /// The SHA-256 of the single shared API key of v0.6.3. That key grants every permission under any agent id.
    public var sharedKeyHash: [UInt8]?
    /// Whether anybody may call without a key while the cluster requires none. Otherwise only the node's own user, root
    /// and the holders of client certificates may.
    public var allowsKeyless = false
    /// How long a shard accepts keys without hearing from the root of its fleet. Nil means for ever.
    public var keyStalenessSecondsMax: Int64?
    /// The IP addresses and certificate fingerprints of federation peers that may sync without a key.
    public var peerAddresses = Set<String>()
    public var peerFingerprints = Set<[UInt8]>()
    /// Whether other machines can call without a key or a client certificate, while the cluster requires no key.
    public var isExposed = false
    /// Returns whether an IP address belongs to this machine.
    public var isOwnAddress: @Sendable (String) -> Bool = { $0 == "::1" || $0.hasPrefix("127.") }

    public init() {}

    public static let warning = """
        anyone who can reach the HTTP port can read and write. To require authentication, run 'mneme keys create \
        --agent NAME --may admin --gradually' on this node's machine and, once all clients have keys, 'mneme keys \
        require'
        """

    static let keylessRefusal = """
        without an API key, this node serves only the user who runs it, and root. That user can create keys with \
        'mneme keys create', or open the node to everybody with 'mneme serve --allow-keyless'. For a store of your \
        own, run 'mneme connection use personal'
        """
}

/// The unverified API keys and client certificate that a request presents.
public struct PresentedCredentials: Sendable {
    /// The prefix of every secret that Mneme generates. While keys are optional, an unknown secret is ignored, because
    /// some clients always send a placeholder. An unknown secret with this prefix is rejected instead.
    public static let secretPrefix = "mneme_"

    public var secrets: [String] = []
    /// The one of `secrets` that was part of the URL.
    public var secretInURL: String?
    public var fingerprint: [UInt8]?
    public var subject: String?
    /// Whether the client is a process of the node's own user or of root.
    public var isOwnUser = true

    public init() {}

    /// Generates a secret from 256 random bits. It cannot be guessed, so a fast hash is sufficient for storing it.
    public static func generateSecret() -> String {
        secretPrefix + hexadecimal((0..<32).map { _ in UInt8.random(in: .min ... .max) })
    }

    var hasMnemeSecret: Bool { secrets.contains { $0.utf8.starts(with: Self.secretPrefix.utf8) } || hasToken }

    func certificatePermit(in ring: KeyRing) -> Permit? {
        fingerprint.flatMap { ring.permit(.certificate, hash: $0) }
            ?? subject.flatMap { ring.permit(.subject, hash: AccessKey.hash(subject: $0)) }
    }
}

extension Authenticator {
    /// Returns whether this node rejects callers without a key, according to its configuration and `ring`.
    func requiresAuthentication(_ ring: KeyRing) -> Bool {
        ring.mode == .required || options.auth.sharedKeyHash != nil
    }

    /// Returns whether this client may call without a key while none is required.
    private func admitsWithoutKey(_ credentials: PresentedCredentials) -> Bool {
        options.auth.allowsKeyless || credentials.isOwnUser || credentials.fingerprint != nil
    }

    /// Returns whether `credentials` cannot affect the caller's permissions, in which case `authenticate` need not be
    /// called.
    public func canSkipAuthentication(for credentials: PresentedCredentials) -> Bool {
        let ring = service.keyRing()
        return ring.mode == .open && !requiresAuthentication(ring) && !credentials.hasMnemeSecret
            && admitsWithoutKey(credentials)
    }

    /// Returns whether `authenticate` would accept `credentials` with the keys that this node has now. It does not wait
    /// and counts nothing.
    public func recognizes(_ credentials: PresentedCredentials) -> Bool {
        let ring = service.keyRing()
        let hashes = credentials.secrets.map { SHA256Digest.of(Array($0.utf8)) }
        if let shared = options.auth.sharedKeyHash, hashes.contains(where: { SHA256Digest.areEqual(shared, $0) }) {
            return true
        }
        var found = hashes.compactMap { ring.permit(.secret, hash: $0) }
        // The authentication of the request itself reports why a token is invalid.
        do { if found.isEmpty, try tokenPermit(credentials, in: ring) != nil { return true } } catch { return false }
        if found.isEmpty, !credentials.hasMnemeSecret, let permit = credentials.certificatePermit(in: ring) {
            found = [permit]
        }
        guard found.isEmpty else { return found.contains { $0.key.isActive(at: options.clockNanoseconds()) } }
        return !refusesUnknown(credentials, ring) && admitsWithoutKey(credentials)
    }

    /// Returns whether credentials that match no key are refused, instead of being ignored.
    private func refusesUnknown(_ credentials: PresentedCredentials, _ ring: KeyRing) -> Bool {
        requiresAuthentication(ring) || (ring.mode != .open && credentials.hasMnemeSecret)
            || (credentials.hasJWT && !ring.activeProviders(at: options.clockNanoseconds()).isEmpty)
    }

    /// Verifies a request's credentials, and returns the caller with its identity and permissions set.
    ///
    /// If a key is unknown but may have just been created, this node catches up with the leader and checks it again.
    /// - Parameters:
    ///   - unverified: The caller as it would be if authentication were not required.
    ///   - credentials: The keys and the certificate that the request presented.
    ///   - access: The permissions that the request will need.
    /// - Throws: An authentication failure (HTTP 401), a refusal of the user or the agent id (403), or a rate limit (429).
    public func authenticate(
        _ unverified: Caller, with credentials: PresentedCredentials, for access: Access
    ) async throws(OperationError) -> Caller {
        var ring = service.keyRing()
        if let known = try await identify(unverified, with: credentials, for: access, ring) { return known }
        // The key may have just been created through another node.
        let mayBeNew =
            credentials.hasMnemeSecret
            || (ring.mode == .required && (!credentials.secrets.isEmpty || credentials.fingerprint != nil))
            || (credentials.hasJWT
                && (ring.mode != .open || requiresAuthentication(ring) || !admitsWithoutKey(credentials)))
        let isRefused = refusesUnknown(credentials, ring)
        if isRefused, mayBeNew || !credentials.secrets.isEmpty {
            try authCounters.recordWrongKey(from: unverified.address)
        }
        if mayBeNew, !unverified.consistency.isStale, isRefused || access != .monitor {
            try await barrier(.linearizable, unverified)
            ring = service.keyRing()
            if let known = try await identify(unverified, with: credentials, for: access, ring) { return known }
        }
        if refusesUnknown(credentials, ring) {
            var failure = authenticationFailure()
            failure.cause = .refused(.notAdmitted, detail: credentials.unknownTokenText)
            tokenRefusals.record(
                failure, from: unverified.address, at: options.clockNanoseconds(), logger: options.logger)
            throw failure
        }
        guard admitsWithoutKey(credentials) else {
            authCounters.recordRefusal()
            throw OperationError(.denied(AuthOptions.keylessRefusal))
        }
        if ring.mode == .optional { authCounters.recordKeyless(unverified, at: options.clockNanoseconds()) }
        return unverified
    }

    /// Looks up the credentials in `ring`. Returns nil if none is known, and throws if they are revoked or expired.
    private func identify(
        _ unverified: Caller, with credentials: PresentedCredentials, for access: Access, _ ring: KeyRing
    ) async throws(OperationError) -> Caller? {
        var caller = unverified
        var found = [Permit]()
        for secret in credentials.secrets {
            let hash = SHA256Digest.of(Array(secret.utf8))
            if let shared = options.auth.sharedKeyHash, SHA256Digest.areEqual(shared, hash) {
                caller.identity = .shared
                return caller
            }
            if let permit = ring.permit(.secret, hash: hash) { found.append(permit) }
        }
        do {
            if found.isEmpty, let permit = try await tokenPermit(credentials, in: ring, caller) { found = [permit] }
        } catch {
            tokenRefusals.record(error, from: caller.address, at: options.clockNanoseconds(), logger: options.logger)
            authCounters.recordRefusal()
            throw error
        }
        // A request that sends a key acts as that key's agent. It never falls back to the connection's address or
        // certificate.
        if found.isEmpty, !credentials.hasMnemeSecret {
            if access == .sync, isPeer(unverified.address, credentials.fingerprint) {
                caller.identity = .peer
                caller.permissions = .sync
                return caller
            }
            if let permit = credentials.certificatePermit(in: ring) { found = [permit] }
        }
        guard !found.isEmpty else { return nil }
        let now = options.clockNanoseconds()
        guard let permit = found.first(where: { $0.key.isActive(at: now) }) else { throw authenticationFailure() }
        // Monitoring goes on, because it shows the cause.
        if access != .monitor { try fleetView.requireFreshKeys() }
        caller.identity = .key(permit)
        caller.permissions = unverified.permissions.intersection(permit.permissions)
        // In a sync request the name is not a claim of authorship. It only selects the record of how far the sender has
        // synced.
        if access != .sync {
            // The CLI and `mneme mcp` generate a name for each process. The key's agent id replaces such a name.
            if let name = unverified.name, name != permit.key.agentID, !name.contains(":pid-") {
                try caller.claiming(name).checkClaim()
            }
            caller.name = permit.key.agentID
        }
        caller.ticket = try rateLimiter.ticket(for: permit)
        return caller
    }

    private func isPeer(_ address: String?, _ fingerprint: [UInt8]?) -> Bool {
        if let fingerprint, options.auth.peerFingerprints.contains(fingerprint) { return true }
        return address.map(options.auth.peerAddresses.contains) ?? false
    }

    /// Checks the caller against this node's latest keys, and throws if it would no longer be authenticated.
    func reauthenticate(_ caller: Caller) throws(OperationError) {
        guard isAuthenticated(caller) else { throw authenticationFailure() }
        if caller.permit != nil { try fleetView.requireFreshKeys() }
    }

    func isAuthenticated(_ caller: Caller) -> Bool {
        switch caller.identity {
        case .keyless: return service.keyRing().mode != .required
        case .shared, .peer: return true
        case .key(let permit):
            guard let current = service.keyRing().permits[permit.id]?.key else { return false }
            let now = options.clockNanoseconds()
            return current.isActive(at: now) && permit.key.isActive(at: now)
                && current.createdNanoseconds == permit.key.createdNanoseconds
        }
    }

    /// Waits on a linearizable read barrier, then reauthenticates the caller. Used for requests whose key the state
    /// machine does not check.
    func reauthenticateAfterBarrier(_ caller: Caller) async throws(OperationError) {
        try await barrier(.linearizable, caller)
        try reauthenticate(caller)
    }

    /// Returns whether the command must carry a `Credential`. In a cluster without keys, client commands omit it.
    func needsCredential(_ command: Command, _ caller: Caller) -> Bool {
        !caller.isKeyless || command.isProposedByNodes || service.keyRing().mode != .open
    }

    func recallCaller(_ caller: Caller) -> RecallCaller {
        let isOpen = caller.isKeyless && service.keyRing().mode == .open
        return RecallCaller(agentID: caller.effectiveAgentID, credential: isOpen ? nil : verifiedCredential(of: caller))
    }

    func verifiedCredential(of caller: Caller) -> Credential {
        switch caller.identity {
        case .key(let permit):
            var credential = Credential(.key(permit.id), address: caller.address)
            credential.token = permit.token
            return credential
        case .shared: return Credential(.shared, address: caller.address)
        case .peer: return Credential(.peer, address: caller.address)
        case .keyless:
            return Credential(.keyless, address: service.keyRing().mode == .open ? nil : caller.address)
        }
    }

    /// Counts a failed authentication and returns the error for it.
    func authenticationFailure() -> OperationError {
        authCounters.recordRefusal()
        return OperationError(.notAdmitted)
    }

    /// Returns whether the caller may access keys, the audit log and webhook secrets. While keys are optional, a
    /// keyless caller can still access memories, but not these.
    func isTrusted(_ caller: Caller) -> Bool { !caller.isKeyless || service.keyRing().mode == .open }

    /// Throws unless the caller is a trusted administrator according to the cluster's latest state.
    func authorizeAdmin(_ caller: Caller) async throws(OperationError) {
        try caller.authorize(.admin)
        try await reauthenticateAfterBarrier(caller)
        guard isTrusted(caller) else { throw authenticationFailure() }
    }

    /// Returns "revoked", "expired" or "valid" for the key at the current time.
    public func state(of key: AccessKey) -> String {
        key.isRevoked ? "revoked" : key.isActive(at: options.clockNanoseconds()) ? "valid" : "expired"
    }

    func identity(of credential: Credential, _ caller: Caller) async throws(OperationError) -> Caller.Identity {
        switch credential.kind {
        case .shared: return .shared
        case .peer: return .peer
        case .keyless:
            if service.keyRing().mode == .required { try await barrier(caller.consistency, caller) }
            if requiresAuthentication(service.keyRing()) { throw authenticationFailure() }
            return .keyless
        case .key:
            try fleetView.requireFreshKeys()
            if service.keyRing().permit(for: credential) == nil { try await barrier(.linearizable, caller) }
            guard let permit = service.keyRing().permit(for: credential) else {
                throw .unavailable(
                    "shard '\(fleetView.shardName ?? "")' has not received this key from the root yet; try again")
            }
            guard permit.key.isActive(at: options.clockNanoseconds()) else { throw authenticationFailure() }
            return .key(permit)
        }
    }
}

extension AccessKey {
    /// Returns the hash under which a key that is bound to a certificate subject is stored.
    public static func hash(subject: String) -> [UInt8] { SHA256Digest.of(Array("subject\n\(subject)".utf8)) }
}
