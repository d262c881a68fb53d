/// An API key: the hash that verifies it, its agent, and its grants. Only its expiry and revocation ever change.
public struct AccessKey: CommandBody {
    /// The kind of value that `hash` is the SHA-256 of. Raw values are stored.
    public enum Kind: UInt8, Sendable {
        case secret = 1
        case certificate = 2
        /// The common name of a certificate issued by the cluster's CA. It stays the same when the certificate is
        /// renewed.
        case subject = 3
        /// The signer of tokens, from feature level 12 on. `hash` is its Ed25519 public key itself.
        case issuer = 4
        /// The settings of an identity provider, from feature level 13 on.
        case provider = 5

        /// Whether callers present tokens, and never the key itself.
        public var signsTokens: Bool { self == .issuer || self == .provider }

        var featureLevel: UInt16 {
            switch self {
            case .secret, .certificate, .subject: FeatureLevel.accessKeys
            case .issuer: FeatureLevel.fleet
            case .provider: FeatureLevel.historyFixes
            }
        }
    }

    /// The key's rate limits, which each node enforces separately. Zero means unlimited.
    public struct Limits: Hashable, Sendable {
        public var requestsPerSecond = 0
        public var bytesPerSecond = 0
        public var waitingRequests = 0
        public init() {}
    }

    public var kind: Kind
    public var hash: [UInt8]
    public var agentID: String
    public var grants: [Grant]
    public var limits = Limits()
    public var createdNanoseconds: Int64 = 0
    /// The expiry time, or `Int64.max` if the key never expires.
    public var expiryNanoseconds = Int64.max
    public var isRevoked = false
    /// Set exactly if `kind` is `provider`.
    public internal(set) var provider: IdentityProvider?

    public init(kind: Kind, hash: [UInt8], agentID: String, grants: [Grant]) {
        self.kind = kind
        self.hash = hash
        self.agentID = agentID
        self.grants = grants
    }

    public var id: KeyID { KeyID(hash: hash) }
    /// A provider does not count, because it may be down, and its rules may match no user.
    public var administersCluster: Bool {
        kind != .provider && grants.contains { $0.roles.contains(.admin) && $0.pattern == Grant.everywhere }
    }

    /// Whether the key is neither revoked nor expired at this time, in nanoseconds since 1970.
    public func isActive(at nanoseconds: Int64) -> Bool { !isRevoked && nanoseconds < expiryNanoseconds }

    package func write(to writer: inout ByteWriter) {
        writer.byte(kind.rawValue)
        writer.blob(hash)
        writer.text(agentID)
        writer.bodies(grants)
        for limit in [limits.requestsPerSecond, limits.bytesPerSecond, limits.waitingRequests] {
            writer.signed(Int64(limit))
        }
        writer.signed(createdNanoseconds)
        writer.signed(expiryNanoseconds)
        writer.byte(isRevoked ? 1 : 0)
        provider?.write(to: &writer)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        guard let known = Kind(rawValue: try reader.byte("proof")) else { throw reader.failure("proof: unknown") }
        kind = known
        hash = try reader.blob("hash", max: SHA256Digest.byteCount)
        agentID = try reader.text("agent", max: 256)
        grants = try reader.bodies("grants", countMax: Grant.countMax, as: Grant.self)
        limits.requestsPerSecond = try reader.integer("requests")
        limits.bytesPerSecond = try reader.integer("bytes")
        limits.waitingRequests = try reader.integer("waiting requests")
        createdNanoseconds = try reader.signed("creation")
        expiryNanoseconds = try reader.signed("end")
        isRevoked = try reader.bool("revoked")
        if kind == .provider { provider = try IdentityProvider(from: &reader) }
    }
}

/// The public id of a key: the first eight bytes of its hash. A leaked secret therefore identifies the key to revoke.
public struct KeyID: Hashable, Sendable, CustomStringConvertible {
    let number: Int64

    init(number: Int64) { self.number = number }
    public init(hash: [UInt8]) { number = hash.prefix(8).reduce(Int64(0)) { $0 << 8 | Int64($1) } }

    public var description: String { withUnsafeBytes(of: number.bigEndian) { hexadecimal($0) } }
}

/// How a command's caller authenticated. The receiving node records it, and apply checks it against the keys at the
/// command's log index.
public struct Credential: CommandBody {
    /// The authentication method.
    public enum Kind: Hashable, Sendable {
        case keyless
        /// The single shared API key from the node's configuration, as in ai-memory v0.6.3.
        case shared
        /// A federation peer that is listed in the node's configuration.
        case peer
        case key(KeyID)

        public var name: String {
            if case .key(let id) = self {
                id.description
            } else {
                self == .keyless ? "none" : self == .shared ? "shared" : "peer"
            }
        }
    }

    public var kind: Kind
    public var address: String?
    /// The caller's token, if `kind` is the key of its issuer.
    public var token: Token?
    /// Whether the root of the fleet knew the caller as a registered agent, or nil if it was not asked.
    public var isRegistered: Bool?
    /// The same for the author of the request that the caller approves.
    public var isRequesterRegistered: Bool?

    var featureLevel: UInt16 {
        if isRequesterRegistered != nil { return FeatureLevel.historyFixes }
        return token == nil && isRegistered == nil ? FeatureLevel.accessKeys : FeatureLevel.fleet
    }

    public init(_ kind: Kind, address: String? = nil) {
        self.kind = kind
        self.address = address
    }

    /// The encoding in which shards exchange it.
    public var bytes: [UInt8] { encoded }

    public init(bytes: [UInt8]) throws(CodecError) { try self.init(decoding: bytes) }

    package func write(to writer: inout ByteWriter) {
        if let isRequesterRegistered { writer.byte(isRequesterRegistered ? 7 : 8) }
        if let isRegistered { writer.byte(isRegistered ? 5 : 6) }
        switch kind {
        case .keyless: writer.byte(0)
        case .shared: writer.byte(1)
        case .peer: writer.byte(2)
        case .key(let id):
            writer.byte(token == nil ? 3 : 4)
            writer.signed(id.number)
            token?.write(to: &writer)
        }
        writer.optionalText(address)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        var tag = try reader.byte("credential")
        if tag == 7 || tag == 8 {
            isRequesterRegistered = tag == 7
            tag = try reader.byte("credential")
        }
        if tag == 5 || tag == 6 {
            isRegistered = tag == 5
            tag = try reader.byte("credential")
        }
        switch tag {
        case 0: kind = .keyless
        case 1: kind = .shared
        case 2: kind = .peer
        case 3, 4: kind = .key(KeyID(number: try reader.signed("key")))
        default: throw reader.failure("credential: unknown")
        }
        if tag == 4 { token = try Token(from: &reader) }
        address = try reader.optionalText("address")
    }
}
