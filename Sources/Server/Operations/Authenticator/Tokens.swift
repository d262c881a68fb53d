// Signed tokens: JSON Web Tokens with which agents authenticate without a stored key each.

import JSON
import Synchronization

extension Token {
    static let refusalPrefix = "token refused: "
    /// The value that the optional claim `aud` must have or list.
    private static let audience: JSONValue = "mneme"
    /// How far an issuer's clock may be ahead for `nbf`. `exp` has no such tolerance, so a token never outlives it.
    private static let skewSeconds: Int64 = 60

    /// Reads the claims of a token whose signature is valid.
    init(claims: JSONObject, nowNanoseconds: Int64) throws(OperationError) {
        guard let agent = claims["sub"]?.stringValue else { throw .invalid("it needs the agent's id in sub") }
        let expiry = try Self.expiry(in: claims, nowNanoseconds: nowNanoseconds)
        guard let grants = claims["grants"]?.arrayValue, (1...Grant.countMax).contains(grants.count) else {
            throw .invalid("it needs a list of 1 to \(Grant.countMax) grants in grants")
        }
        if let named = claims["aud"], !(named.arrayValue ?? [named]).contains(Self.audience) {
            throw .invalid("its aud must be or list \(Self.audience.text)")
        }
        self.init(agentID: agent, grants: try grants.map(Grant.init(json:)), expiryNanoseconds: expiry)
        try validate()
    }

    /// Returns `exp`, and throws unless the token is valid now.
    static func expiry(in claims: JSONObject, nowNanoseconds: Int64) throws(OperationError) -> Int64 {
        guard let expiry = try time("exp", in: claims) else { throw .invalid("it needs an expiry in exp") }
        if let start = try time("nbf", in: claims), start > Timestamp.adding(seconds: skewSeconds, to: nowNanoseconds) {
            throw .invalid("it is not valid before \(Timestamp.text(nanoseconds: start))")
        }
        guard nowNanoseconds < expiry else { throw expired(at: expiry) }
        return expiry
    }

    fileprivate static func expired(at nanoseconds: Int64) -> OperationError {
        .invalid("it expired at \(Timestamp.text(nanoseconds: nanoseconds)); get a new one")
    }

    private func validate() throws(OperationError) {
        try check(Validation.permanentAgentID(agentID))
        try Grant.validate(grants)
    }

    /// Returns the text of this token, signed by an issuer.
    public func signed(with privateKey: [UInt8]) throws -> String {
        try validate()
        let claims: JSONValue = [
            "aud": Self.audience, "exp": .integer(expiryNanoseconds / 1_000_000_000),
            "grants": .array(grants.map(\.json)), "sub": .string(agentID),
        ]
        let issuer = KeyID(hash: try Ed25519.publicKey(of: privateKey))
        let text = try JSONWebToken.signing(claims, keyID: issuer.description, with: privateKey)
        guard text.utf8.count <= JSONWebToken.bytesMax else {
            throw OperationError.invalid("a token has at most \(JSONWebToken.bytesMax) bytes; use fewer grants")
        }
        return text
    }

    private static func time(_ name: String, in claims: JSONObject) throws(OperationError) -> Int64? {
        guard let value = claims[name] else { return nil }
        // The upper bound, in the year 2255, catches a time in milliseconds, which would never pass.
        guard let seconds = value.doubleValue, (0...9e9).contains(seconds) else {
            throw .invalid("its \(name) must be a number of seconds since 1970")
        }
        return Int64(seconds) * 1_000_000_000 + Int64(seconds.truncatingRemainder(dividingBy: 1) * 1e9)
    }
}

/// The most recently used tokens, by the hash of their text, because verifying a signature costs as much as a write.
final class VerifiedTokens: Sendable {
    static let generationMax = 4_096

    private let generations = Mutex((young: [[UInt8]: Credential](), old: [[UInt8]: Credential]()))

    var count: Int { generations.withLock { $0.young.count + $0.old.count } }

    /// Returns the credential of a known token, or else the result of `verify`, which is kept.
    func credential(
        of text: String, verify: () throws(OperationError) -> Credential?
    ) throws(OperationError) -> Credential? {
        let hash = SHA256Digest.of(Array(text.utf8))
        var found = generations.withLock { $0.young[hash] ?? $0.old[hash] }
        if found == nil { found = try verify() }
        guard let found else { return nil }
        generations.withLock {
            if $0.young.count >= Self.generationMax { $0 = ([:], $0.young) }
            $0.young[hash] = found
        }
        return found
    }
}

extension Authenticator {
    /// Returns the permit of the first token whose issuer is in `ring`. Any other token may be meant for a proxy.
    /// - Throws: An authentication failure that says what is wrong with that token.
    func tokenPermit(_ credentials: PresentedCredentials, in ring: KeyRing) throws(OperationError) -> Permit? {
        let providers = providerTokens(ring)
        for text in credentials.secrets {
            do throws(OperationError) {
                // With the version in its name, a result is not found again after a change of rules or signing keys.
                let credential = try verifiedTokens.credential(of: "\(providers.version) \(text)") {
                    () throws(OperationError) in
                    guard let sent = JSONWebToken(text) else { return nil }
                    return try providers.knowsIssuer(of: sent) ? providers.credential(of: sent) : verify(sent, in: ring)
                }
                guard let credential else { continue }
                let permit = try activePermit(for: credential, in: ring)
                guard permit.key.kind != .provider || text != credentials.secretInURL else {
                    throw .invalid("it must be sent in a header, because proxies log URLs")
                }
                return permit
            } catch {
                guard case .invalid(let problem) = error.reason else { throw error }
                throw OperationError(.notAdmitted, cause: .refused(.notAdmitted, detail: Token.refusalPrefix + problem))
            }
        }
        return nil
    }

    /// Like `tokenPermit(_:in:)`, but does not refuse a provider's token for signing keys or rules that are outdated.
    func tokenPermit(
        _ credentials: PresentedCredentials, in ring: KeyRing, _ caller: Caller
    ) async throws(OperationError) -> Permit? {
        do { return try tokenPermit(credentials, in: ring) } catch {
            let tokens = credentials.secrets.compactMap(JSONWebToken.init)
            guard let sent = tokens.first(where: providerTokens(ring).knowsIssuer) else { throw error }
            do throws(OperationError) {
                try authCounters.recordWrongKey(from: caller.address)
                if !caller.consistency.isStale { try await barrier(.linearizable, caller) }
            } catch {
                options.logger.debug("a token is checked without catching up with the leader: \(error)")
            }
            if let issuer = providerTokens(service.keyRing()).issuerToFetch(for: sent) {
                await signingKeys.fetch(issuer, on: .unknownKey)?.value
            }
            return try tokenPermit(credentials, in: service.keyRing())
        }
    }

    private func providerTokens(_ ring: KeyRing) -> ProviderTokens {
        ProviderTokens(ring, signingKeys, nowNanoseconds: options.clockNanoseconds())
    }

    private func verify(_ sent: JSONWebToken, in ring: KeyRing) throws(OperationError) -> Credential? {
        func findIssuer(_ name: JSONValue?) -> Permit? {
            guard let id = name?.stringValue.flatMap({ [UInt8](hexadecimal: $0, count: 8) }) else { return nil }
            return ring.permits[KeyID(hash: id)].flatMap { $0.key.kind == .issuer ? $0 : nil }
        }
        // Libraries that work with JSON Web Keys may put an id of their own into `kid`.
        guard let issuer = findIssuer(sent.header["kid"]) ?? findIssuer(sent.claims["iss"])
        else { return nil }
        let problem: String?
        do { problem = try sent.signatureProblem(by: issuer.key.hash) } catch {
            throw OperationError(.failed(error.description))
        }
        try check(problem)
        if let claimed = sent.claims["iss"], findIssuer(claimed)?.id != issuer.id {
            throw .invalid(
                "its iss must be the id of its issuer's key, \(issuer.id), or be left out; "
                    + "to accept another, use 'mneme keys create --provider'")
        }
        var credential = Credential(.key(issuer.id))
        let token = try Token(claims: sent.claims, nowNanoseconds: options.clockNanoseconds())
        guard issuer.key.issues(for: token.agentID) else {
            throw .invalid("its issuer signs for '\(issuer.key.agentID)', but its sub is '\(token.agentID)'")
        }
        credential.token = token
        return credential
    }

    private func activePermit(for credential: Credential, in ring: KeyRing) throws(OperationError) -> Permit {
        let now = options.clockNanoseconds()
        if let end = credential.token?.expiryNanoseconds, end <= now { throw Token.expired(at: end) }
        guard let permit = ring.permit(for: credential), permit.key.isActive(at: now) else {
            throw .invalid("its issuer's key \(credential.kind.name) has expired or was revoked")
        }
        return permit
    }
}

extension PresentedCredentials {
    /// Whether a secret has the form of a token for Mneme. The signature is not checked.
    var hasToken: Bool { secrets.contains { JSONWebToken($0)?.claims["grants"] != nil } }

    /// Whether a secret is a JSON Web Token, or begins as one does.
    var hasJWT: Bool { secrets.contains { $0.hasPrefix("eyJ") || JSONWebToken($0) != nil } }

    /// The explanation for a refused token whose issuer is unknown, or an empty text if there is no token.
    var unknownTokenText: String {
        guard hasJWT else { return "" }
        let issuer = secrets.compactMap { JSONWebToken($0)?.claims["iss"] }.first
        return Token.refusalPrefix + (issuer == nil ? "" : "its issuer (iss) \(issuer.excerpt) is unknown; ")
            + "it must be a JWT of at most \(JSONWebToken.bytesMax) bytes "
            + "whose kid or iss names an issuer or a provider in 'mneme keys list'"
    }
}
