// Checking the settings of identity providers, and keeping and reporting their signing keys.

import JSON
import MnemeHTTPClient

/// What this node has of a provider whose signing keys it fetches.
public struct ProviderStatus: Sendable {
    public var issuer: String
    public var signingKeyCount: Int
    /// Why the last fetch failed.
    public var problem: String?
}

extension IdentityProvider {
    /// The signing keys that are part of the settings, or nil if they are fetched.
    public var storedKeys: [JSONWebKey]? {
        guard let keySet else { return nil }
        // Without keys, every token of this provider is refused.
        do { return JSONWebKey.keys(in: try JSONValue.parse(keySet)) ?? [] } catch { return [] }
    }

    /// The URL of the agent tools, if `resource` is the general URL of MCP. One key serves both.
    public var agentResource: String? {
        resource?.wholeMatch(of: #/(.+[^/]/mcp)/?/#).map { $0.output.1 + "/agent" }
    }

    /// Checks the settings, and returns grants that include all that their rules can give.
    func validatedGrants(for agents: String) throws(OperationError) -> [Grant] {
        guard agents.hasSuffix("*"), agents != "*" else {
            throw .invalid("the agent of a provider must be a prefix followed by *, such as 'sso:*'")
        }
        guard (1...Grant.countMax).contains(rules.count), scopes.count <= Grant.countMax else {
            throw .invalid("a provider has 1 to \(Grant.countMax) rules, and at most as many scopes")
        }
        let texts: [String] =
            [issuer, audience, audienceClaim, agentClaim, resource].compactMap { $0 } + rules + scopes
        guard texts.allSatisfy({ (1...Self.textBytesMax).contains($0.utf8.count) }) else {
            throw .invalid("each setting of a provider must have 1 to \(Self.textBytesMax) bytes")
        }
        try check(addressProblem)
        guard storedKeys?.isEmpty != true, keySet?.utf8.count ?? 0 <= Self.keySetBytesMax else {
            throw .invalid(
                "jwks must be a JSON Web Key Set of at most \(Self.keySetBytesMax) bytes "
                    + "with a public key for \(JSONWebKey.usableKinds)")
        }
        let parsed = try rules.map(ClaimRule.init(parsing:))
        guard !parsed.contains(where: \.hasStrayQuote) else {
            throw .invalid(
                "a quoted value in a rule is one text between straight quotes, as in groups=\"Domain Users\"")
        }
        try Grant.validate(parsed.map { $0.grant(for: "AGENT") })
        return parsed.map(\.widestGrant)
    }

    private var addressProblem: String? {
        func url(_ text: String) -> HTTPURL? { text.contains { "?#".contains($0) } ? nil : ProviderDiscovery.url(text) }
        guard let server = url(issuer), server.isTLS || server.endpoint.isLoopback else {
            return "the provider must be an https URL without query or fragment; http is allowed only on loopback"
        }
        guard let resource else {
            return scopes.isEmpty
                ? nil : "scopes are only advertised, with a resource; to require one, put it in a rule"
        }
        guard url(resource) != nil else { return "the resource must be an http(s) URL without query or fragment" }
        return scopes.allSatisfy(ProviderDiscovery.isQuotable)
            ? nil : "a scope must be visible ASCII without spaces, quotes or backslashes"
    }
}

extension Authenticator {
    /// Returns the active keys that take the same tokens as a provider's key, including itself. The first decides.
    public func keysForSameTokens(as key: AccessKey) -> [KeyID] {
        guard let settings = key.provider else { return [] }
        return service.keyRing().activeProviders(at: options.clockNanoseconds())
            .filter { $0.settings.takesSameTokens(as: settings) }.map(\.key.id)
    }

    /// Newest first.
    public var activeProviders: [IdentityProvider] {
        service.keyRing().activeProviders(at: options.clockNanoseconds()).map(\.settings)
    }

    private var fetchedIssuers: Set<String> { Set(activeProviders.filter { $0.keySet == nil }.map(\.issuer)) }

    /// Starts to fetch the signing keys that are missing or due, and returns those fetches.
    @discardableResult
    public func refreshSigningKeys() -> [Task<Void, Never>] { signingKeys.refresh(fetchedIssuers) }

    var providerStatus: [ProviderStatus] {
        let sets = signingKeys.sets
        return fetchedIssuers.sorted().map {
            ProviderStatus(issuer: $0, signingKeyCount: sets[$0]?.keys.count ?? 0, problem: signingKeys.problem(of: $0))
        }
    }

    /// Throws if a user of a new provider could act as the agent of another key, and so read its inbox. Agents that the
    /// issuer could name before are exempt, because a user may have been given a key as well.
    func requireUnusedAgents(for key: AccessKey) throws(OperationError) {
        let ring = service.keyRing()
        let earlier = ring.providers.filter { $0.settings.issuer == key.provider?.issuer }
        for other in ring.keys
        where !other.kind.signsTokens && key.issues(for: other.agentID)
            && other.isActive(at: options.clockNanoseconds())
            && !earlier.contains(where: { $0.key.issues(for: other.agentID) })
        {
            throw OperationError(
                .conflict(
                    "the agents '\(key.agentID)' include '\(other.agentID)' of key \(other.id), so a user of the provider "
                        + "could act as that agent; choose another prefix, or revoke that key"))
        }
    }
}
