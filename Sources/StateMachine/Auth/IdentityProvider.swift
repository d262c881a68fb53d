/// The settings with which nodes turn the tokens of an OpenID Connect provider into a `Token`. Apply only stores them.
public struct IdentityProvider: CommandBody {
    public static let textBytesMax = 2_048
    public static let keySetBytesMax = 65_536
    /// Precedes `audienceClaim`, at a place where the settings without one have 0 or 1.
    private static let audienceClaimTag: UInt8 = 2

    /// The value of `iss`.
    public var issuer: String
    /// The value that `aud` must have or list.
    public var audience: String
    /// The claim that is used in place of `aud`, from feature level 14 on.
    public var audienceClaim: String?
    /// The rules that give grants, as they were written.
    public var rules: [String]
    public var agentClaim = "sub"
    /// The URL and the scopes that are advertised to clients.
    public var resource: String?
    public var scopes: [String] = []
    /// The signing keys as JSON. If nil, each node fetches them.
    public var keySet: String?

    public init(issuer: String, audience: String, rules: [String]) {
        self.issuer = issuer
        self.audience = audience
        self.rules = rules
    }

    var featureLevel: UInt16 { audienceClaim == nil ? FeatureLevel.historyFixes : FeatureLevel.facts }

    /// Whether both take the same tokens, so that only the newer one is used.
    public func takesSameTokens(as other: IdentityProvider?) -> Bool {
        issuer == other?.issuer && audience == other?.audience && audienceClaim == other?.audienceClaim
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(issuer)
        writer.text(audience)
        writer.texts(rules)
        writer.text(agentClaim)
        writer.optionalText(resource)
        writer.texts(scopes)
        if let audienceClaim {
            writer.byte(Self.audienceClaimTag)
            writer.text(audienceClaim)
        }
        writer.optionalText(keySet)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        issuer = try reader.text("issuer", max: Self.textBytesMax)
        audience = try reader.text("audience", max: Self.textBytesMax)
        rules = try reader.texts("rules", countMax: Grant.countMax, bytesMax: Self.textBytesMax)
        agentClaim = try reader.text("agent claim", max: Self.textBytesMax)
        resource = try reader.bool("resource") ? try reader.text("resource", max: Self.textBytesMax) : nil
        scopes = try reader.texts("scopes", countMax: Grant.countMax, bytesMax: Self.textBytesMax)
        var ahead = reader
        if try ahead.byte("key set") == Self.audienceClaimTag {
            reader = ahead
            audienceClaim = try reader.text("audience claim", max: Self.textBytesMax)
        }
        keySet = try reader.bool("key set") ? try reader.text("key set", max: Self.keySetBytesMax) : nil
    }
}

/// A key of the kind `provider`, with its settings.
public struct ProviderKey: Sendable {
    public let key: AccessKey
    public let settings: IdentityProvider
}

extension AccessKey {
    /// Makes this the key of a provider. Its hash covers all that was requested, so any change gives another id.
    public mutating func bind(to provider: IdentityProvider, ttlSeconds: Int64?) {
        var requested = AccessKey(kind: .provider, hash: [], agentID: agentID, grants: grants)
        requested.provider = provider
        requested.limits = limits
        requested.expiryNanoseconds = ttlSeconds ?? 0
        kind = .provider
        hash = SHA256Digest.of(requested.encoded)
        self.provider = provider
    }
}

extension KeyRing {
    /// The providers that are neither revoked nor expired, newest first.
    public func activeProviders(at nanoseconds: Int64) -> [ProviderKey] {
        providers.filter { $0.key.isActive(at: nanoseconds) }
    }

    /// Returns why a new key cannot be used beside the providers, or a new provider beside the issuers.
    func providerConflict(with key: AccessKey, at nanoseconds: Int64) -> String? {
        guard key.kind.signsTokens else { return nil }
        let active = activeProviders(at: nanoseconds)
        for other in key.provider == nil ? active.map(\.key) : keys
        where other.kind.signsTokens && other.isActive(at: nanoseconds)
            && other.provider?.issuer != key.provider?.issuer
            && (other.issues(for: key.agentID) || key.issues(for: other.agentID))
        {
            return "the agents '\(key.agentID)' overlap '\(other.agentID)' of key \(other.id), which has another issuer"
        }
        let alike = active.filter { $0.settings.takesSameTokens(as: key.provider) }
        guard alike.dropFirst().contains(where: { $0.key.id == key.id }) else { return nil }
        return "key \(key.id) has these settings, but the newer key \(alike[0].key.id) decides: revoke that one"
    }
}
