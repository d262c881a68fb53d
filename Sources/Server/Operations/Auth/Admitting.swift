// Who is let in, and as whom. A surface asks once for a request; reads and apply ask again for the state that they use.

/// What a node's own configuration says about callers.
public struct DoorOptions: Sendable {
    /// The SHA-256 of the single key of v0.6.3. Whoever has that key may do everything, under any name.
    public var sharedKeyHash: [UInt8]?
    /// Nobody is served without a key, whatever the cluster says.
    public var requiresKeys = false
    /// The IP addresses and certificate fingerprints of stores that may sync without a key.
    public var peerAddresses = Set<String>()
    public var peerFingerprints = Set<[UInt8]>()
    /// Other machines reach the port, and need no certificate for it.
    public var isExposed = false
    /// Whether an IP address is one of this machine's.
    public var isOwnAddress: @Sendable (String) -> Bool = { $0 == "::1" || $0.hasPrefix("127.") }

    public init() {}

    public static let warning = """
        everybody who reaches the HTTP port may read and write. To close it, run on this node's machine \
        'mneme keys create --agent NAME --may admin --gradually' and, once all clients have keys, 'mneme keys require'
        """
}

/// What a request brings to prove who sends it.
public struct Proofs: Sendable {
    /// Keys that this product makes begin so, and are never taken for the noise of a client that needs none.
    public static let secretPrefix = "mneme_"

    public var secrets: [String] = []
    public var fingerprint: [UInt8]?
    public var subject: String?

    public init() {}

    /// 256 bits from the system's generator cannot be guessed, so a fast hash is enough to store them.
    public static func freshSecret() -> String {
        secretPrefix + hexadecimal((0..<32).map { _ in UInt8.random(in: .min ... .max) })
    }

    var hasOwnSecret: Bool { secrets.contains { $0.utf8.starts(with: Self.secretPrefix.utf8) } }
}

extension MemoryOperations {
    /// Whether a caller without a key is refused, as far as this node knows.
    func isClosed(_ ring: KeyRing) -> Bool {
        ring.mode == .required || options.door.requiresKeys || options.door.sharedKeyHash != nil
    }

    /// Whether no proof could change what a caller may do, so that a surface need not call `admit`.
    public func isOpen(to proofs: Proofs) -> Bool {
        let ring = service.keyRing()
        return ring.mode == .open && !isClosed(ring) && !proofs.hasOwnSecret
    }

    /// - Parameters:
    ///   - asking: the caller as it would be on an open node.
    ///   - access: what the request is going to need.
    public func admit(_ asking: Caller, by proofs: Proofs, for access: Access) async throws(OperationError) -> Caller {
        var ring = service.keyRing()
        if let known = try identified(asking, by: proofs, for: access, ring) { return known }
        // The key may have been made a moment ago through another node.
        let mayBeNew =
            proofs.hasOwnSecret || (ring.mode == .required && (!proofs.secrets.isEmpty || proofs.fingerprint != nil))
        let isRefused = isClosed(ring) || (mayBeNew && ring.mode != .open)
        if isRefused, mayBeNew || !proofs.secrets.isEmpty { try doorCounts.noteWrongKey(from: asking.address) }
        if mayBeNew, !asking.consistency.isStale, isRefused || access != .monitor {
            try await barrier(.linearizable, asking)
            ring = service.keyRing()
            if let known = try identified(asking, by: proofs, for: access, ring) { return known }
        }
        if isClosed(ring) || (proofs.hasOwnSecret && ring.mode != .open) { throw notAdmitted() }
        if ring.mode == .optional { doorCounts.noteKeyless(asking, at: now().nanoseconds) }
        return asking
    }

    private func identified(
        _ asking: Caller, by proofs: Proofs, for access: Access, _ ring: KeyRing
    ) throws(OperationError) -> Caller? {
        var caller = asking
        var found = [Permit]()
        for secret in proofs.secrets {
            let hash = SHA256Digest.of(Array(secret.utf8))
            if let shared = options.door.sharedKeyHash, SHA256Digest.areEqual(shared, hash) {
                caller.identity = .shared
                return caller
            }
            if let permit = ring.permit(.secret, hash: hash) { found.append(permit) }
        }
        // Who sends a key means to be its agent, and never falls back on the rights of the connection.
        if found.isEmpty, !proofs.hasOwnSecret {
            if access == .sync, isPeer(asking.address, proofs.fingerprint) {
                caller.identity = .peer
                caller.rights = .sync
                return caller
            }
            let byFingerprint = proofs.fingerprint.flatMap { ring.permit(.certificate, hash: $0) }
            if let permit = byFingerprint
                ?? proofs.subject.flatMap({ ring.permit(.subject, hash: AccessKey.hash(subject: $0)) })
            {
                found = [permit]
            }
        }
        guard !found.isEmpty else { return nil }
        let now = now().nanoseconds
        guard let permit = found.first(where: { $0.key.isLive(at: now) }) else { throw notAdmitted() }
        (caller.identity, caller.rights) = (.key(permit), asking.rights.intersection(permit.rights))
        // In a sync the name says whose clock is asked for, and is nobody's signature.
        if access != .sync {
            // The command line and `mneme mcp` make up a name for each process, which a key replaces.
            if let name = asking.name, name != permit.key.agentID, !name.contains(":pid-") {
                try caller.claiming(name).checkClaim()
            }
            caller.name = permit.key.agentID
        }
        caller.ticket = try keyMeters.ticket(for: permit)
        return caller
    }

    private func isPeer(_ address: String?, _ fingerprint: [UInt8]?) -> Bool {
        if let fingerprint, options.door.peerFingerprints.contains(fingerprint) { return true }
        return address.map(options.door.peerAddresses.contains) ?? false
    }

    /// Throws unless the newest state of this node still lets the caller in.
    func readmit(_ caller: Caller) throws(OperationError) {
        switch caller.identity {
        case .keyless: if service.keyRing().mode == .required { throw notAdmitted() }
        case .shared, .peer: break
        case .key(let permit):
            guard let current = service.keyRing().permits[permit.id], current.key.isLive(at: now().nanoseconds),
                current.key.createdNanoseconds == permit.key.createdNanoseconds
            else { throw notAdmitted() }
        }
    }

    /// For what apply cannot judge: this node catches up, and judges by itself.
    func confirm(_ caller: Caller) async throws(OperationError) {
        try await barrier(.linearizable, caller)
        try readmit(caller)
    }

    /// An open cluster writes its commands as it did before there were keys.
    func needsCredential(_ command: Command, _ caller: Caller) -> Bool {
        !caller.isKeyless || command.isProposedByNodes || service.keyRing().mode != .open
    }

    func credential(of caller: Caller) async throws(OperationError) -> Credential? {
        if caller.permit == nil, try await !hasLevel(FeatureLevel.keys, caller) { return nil }
        return provenCredential(of: caller)
    }

    func recaller(_ caller: Caller) -> Recaller {
        guard service.featureLevel() >= FeatureLevel.integrity else { return Recaller() }
        let isOpen = caller.isKeyless && service.keyRing().mode == .open
        return Recaller(agentID: caller.saidName, credential: isOpen ? nil : provenCredential(of: caller))
    }

    private func provenCredential(of caller: Caller) -> Credential {
        switch caller.identity {
        case .key(let permit): return Credential(.key(permit.id), address: caller.address)
        case .shared: return Credential(.shared, address: caller.address)
        case .peer: return Credential(.peer, address: caller.address)
        case .keyless:
            return Credential(.keyless, address: service.keyRing().mode == .open ? nil : caller.address)
        }
    }

    func notAdmitted() -> OperationError {
        doorCounts.noteRefusal()
        return OperationError(.notAdmitted)
    }
}

extension AccessKey {
    public static func hash(subject: String) -> [UInt8] { SHA256Digest.of(Array("subject\n\(subject)".utf8)) }
}
