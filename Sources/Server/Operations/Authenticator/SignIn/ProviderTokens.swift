import JSON

/// Verifies the tokens of identity providers with the settings and signing keys of one moment.
struct ProviderTokens {
    private let all: [ProviderKey]
    private let active: [ProviderKey]
    private let sets: [String: SigningKeyCache.KeySet]
    private let nowNanoseconds: Int64

    init(_ ring: KeyRing, _ cache: SigningKeyCache, nowNanoseconds: Int64) {
        all = ring.providers
        active = ring.activeProviders(at: nowNanoseconds)
        sets = active.isEmpty ? [:] : cache.sets
        self.nowNanoseconds = nowNanoseconds
    }

    /// A text without spaces that changes whenever a verified token could get another result.
    var version: String { active.map { "\($0.key.id):\(sets[$0.settings.issuer]?.version ?? 0)," }.joined() }

    /// Whether the token's issuer has a key, which may have ended.
    func knowsIssuer(of token: JSONWebToken) -> Bool { all.contains { $0.isIssuer(of: token) } }

    /// Returns the issuer whose present signing keys might verify a token that those of this node do not.
    func issuerToFetch(for token: JSONWebToken) -> String? {
        guard token.headerProblem == nil, let settings = provider(of: token)?.settings, settings.keySet == nil,
            token.signatureProblem(byOneOf: sets[settings.issuer]?.keys ?? []) != nil
        else { return nil }
        return settings.issuer
    }

    /// Verifies a token whose issuer is known.
    /// - Throws: `invalid` for a bad token, `denied` if no rule matches, and `unavailable` without signing keys.
    func credential(of sent: JSONWebToken) throws(OperationError) -> Credential {
        let claims = sent.claims
        guard let provider = provider(of: sent) else {
            let settings = active.filter { $0.isIssuer(of: sent) }.map(\.settings)
            let expected = settings.map { "\"\($0.audience)\"" }
            let name = settings.first?.audienceClaim ?? "aud"
            let found = ClaimRule.claim(name, in: claims).excerpt
            throw .invalid(
                expected.isEmpty
                    ? "the key of its issuer \(claims["iss"].excerpt) has expired or was revoked"
                    : "its audience (\(name)) is \(found), not \(expected.joined(separator: " or "))")
        }
        try check(sent.headerProblem)
        try check(sent.signatureProblem(byOneOf: signingKeys(of: provider.settings)))
        let expiry = try Token.expiry(in: claims, nowNanoseconds: nowNanoseconds)
        let agent = try provider.agent(in: claims)
        let rules = try provider.settings.rules.map(ClaimRule.init(parsing:))
        let grants = rules.filter { $0.matches(claims) }.map { $0.grant(for: agent) }
        guard !grants.isEmpty else {
            let found = Set(rules.flatMap(\.conditions).map(\.claim)).sorted().map {
                "\($0)=\(Validation.shortened(JSONValue.strings(ClaimRule.values(of: $0, in: claims)).text))"
            }
            let text = "no rule of key \(provider.key.id) matches '\(agent)', who has \(found.joined(separator: ", "))"
            throw OperationError(.denied(Token.refusalPrefix + text))
        }
        try Grant.validate(grants)
        var credential = Credential(.key(provider.key.id))
        credential.token = Token(agentID: agent, grants: grants, expiryNanoseconds: expiry)
        return credential
    }

    private func provider(of token: JSONWebToken) -> ProviderKey? {
        func newest(for audience: (IdentityProvider) -> String?) -> ProviderKey? {
            active.first { provider in
                guard provider.isIssuer(of: token), let wanted = audience(provider.settings) else { return false }
                let claim = ClaimRule.claim(provider.settings.audienceClaim ?? "aud", in: token.claims) ?? .null
                return (claim.arrayValue ?? [claim]).contains {
                    $0.stringValue?.utf8.elementsEqual(wanted.utf8) == true
                }
            }
        }
        if let named = newest(for: \.audience) { return named }
        // A token for the URL of the agent tools counts as one for the general URL.
        let general = newest { $0.audience == $0.resource ? $0.agentResource : nil }
        return active.first { $0.settings.takesSameTokens(as: general?.settings) }
    }

    private func signingKeys(of settings: IdentityProvider) throws(OperationError) -> [JSONWebKey] {
        if let keys = settings.storedKeys ?? sets[settings.issuer]?.keys { return keys }
        throw .unavailable("this node cannot get the signing keys of \(settings.issuer); 'mneme doctor' says why")
    }
}

extension ProviderKey {
    private static let plainBytes = Set("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789:@.-".utf8)

    fileprivate func isIssuer(of token: JSONWebToken) -> Bool {
        token.claims["iss"]?.stringValue?.utf8.elementsEqual(settings.issuer.utf8) == true
    }

    /// Escapes all other bytes of the name, including `_` and `/`, so that no two names are equal or nested.
    fileprivate func agent(in claims: JSONObject) throws(OperationError) -> String {
        guard let name = ClaimRule.claim(settings.agentClaim, in: claims)?.stringValue, !name.isEmpty else {
            throw .invalid("it needs the agent's name in \(settings.agentClaim)")
        }
        var agent = String(key.agentID.dropLast())
        for byte in name.utf8 {
            agent += Self.plainBytes.contains(byte) ? String(UnicodeScalar(byte)) : "_" + hexadecimal([byte])
        }
        try check(Validation.permanentAgentID(agent), of: settings.agentClaim)
        return agent
    }
}

extension JSONValue? {
    /// A value from outside, shortened and escaped for a message.
    var excerpt: String { map { Validation.shortened($0.text) } ?? "missing" }
}
