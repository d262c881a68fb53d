/// The claims of a signed token whose signature a node has verified.
///
/// They travel in the `Credential` of each command, so that apply checks them against the issuer's key at that index.
/// The signature stays out of the log, because whoever has it can use the token.
///
/// An issuer is a kind of key so that it shares the rotation, limits and audit log of keys. Revoking a single token
/// would need a row for each agent, and so would a token that owns a webhook. `exp` has no tolerance for clock skew,
/// because an issuer can add its own.
public struct Token: CommandBody {
    public var agentID: String
    /// The grants that the token asks for. It gets only what its issuer's key allows too.
    public var grants: [Grant]
    public var expiryNanoseconds: Int64

    public init(agentID: String, grants: [Grant], expiryNanoseconds: Int64) {
        self.agentID = agentID
        self.grants = grants
        self.expiryNanoseconds = expiryNanoseconds
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(agentID)
        writer.bodies(grants)
        writer.signed(expiryNanoseconds)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        agentID = try reader.text("agent", max: 256)
        grants = try reader.bodies("grants", countMax: Grant.countMax, as: Grant.self)
        expiryNanoseconds = try reader.signed("end")
    }
}

extension AccessKey {
    /// Whether this key is an issuer that may name the agent. Its `agentID` is one name, or a prefix followed by `*`.
    /// Without that limit, an issuer could read any agent's inbox and approve under any name.
    public func issues(for agent: String) -> Bool {
        guard kind.signsTokens else { return false }
        guard agentID.utf8.last == UInt8(ascii: "*") else { return agent.hasSameBytes(as: agentID) }
        return agent.utf8.starts(with: agentID.utf8.dropLast())
    }
}

extension Permit {
    /// Returns the permit of a token that this key has signed, or nil if this key is not an issuer for its agent.
    func narrowed(to token: Token) -> Permit? {
        guard key.issues(for: token.agentID) else { return nil }
        var own = key
        own.agentID = token.agentID
        own.expiryNanoseconds = min(key.expiryNanoseconds, token.expiryNanoseconds)
        own.grants = []
        // Grants for one pattern are merged, so that the result is no longer than both lists together.
        for shared in token.grants.flatMap({ asked in key.grants.compactMap(asked.intersection) }) {
            if let known = own.grants.firstIndex(where: { $0.pattern.hasSameBytes(as: shared.pattern) }) {
                own.grants[known].roles.formUnion(shared.roles)
            } else {
                own.grants.append(shared)
            }
        }
        return Permit(own, token: token)
    }
}

extension Grant {
    /// Returns what both grants allow, or nil if that is nothing. Two patterns are either nested or disjoint.
    fileprivate func intersection(_ other: Grant) -> Grant? {
        guard let inner = other.covers(self) ? self : covers(other) ? other : nil else { return nil }
        let shared = roles.implied.intersection(other.roles.implied)
        // Implied roles are not spelled out where one of the two grants says the same.
        let shortest = [roles, other.roles].first { $0.implied == shared } ?? shared
        return shared.isEmpty ? nil : Grant(shortest, in: inner.pattern)
    }

    private func covers(_ other: Grant) -> Bool {
        if pattern == Self.everywhere || other.pattern == Self.everywhere { return pattern == Self.everywhere }
        let outer = ComposedText.of(root)
        let inner = ComposedText.of(other.root)
        if inner.hasSameBytes(as: outer) { return isSubtree || !other.isSubtree }
        return isSubtree && inner.utf8.starts(with: (outer + "/").utf8)
    }
}

extension KeyRing {
    /// Returns the permit of a credential's key or token, which may have expired. An issuer has none without a token.
    public func permit(for credential: Credential) -> Permit? {
        guard case .key(let id) = credential.kind, let permit = permits[id] else { return nil }
        if let token = credential.token { return permit.narrowed(to: token) }
        return permit.key.kind.signsTokens ? nil : permit
    }
}
