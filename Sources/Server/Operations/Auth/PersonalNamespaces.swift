/// A caller's own namespace and those that it shares with others, as its grants show them.
public struct PersonalNamespaces: Sendable {
    /// The first namespace that the caller may write and that has its agent as a part, such as `people/sso:ada`.
    public let own: String?
    /// The patterns that the caller may read, except those that hold the personal namespaces of other people.
    public let shared: [String]
    private let permit: Permit?

    public init(of caller: Caller) {
        let key = caller.permit?.key
        func grants(_ role: Access) -> [Grant] {
            key?.grants.filter { NamespaceSet(role, by: [$0])?.isEmpty == false } ?? []
        }
        let writable = grants(.write).map(\.root).filter { "/\($0)/".contains("/\(key?.agentID ?? "")/") }
        let personal = writable + (key?.provider?.rules.compactMap(ClaimRule.personalPrefix) ?? [])
        permit = caller.permit
        own = writable.first
        shared = grants(.read).filter { grant in
            writable.contains(grant.root) || !grant.isSubtree
                || !personal.contains { $0.isBelow(namespace: grant.root) }
        }.map(\.pattern)
    }

    public func isShared(_ namespace: String) -> Bool {
        NamespaceSet(.read, by: shared.map { Grant(.read, in: $0) })?.contains(namespace) ?? true
    }

    public func mayWrite(_ namespace: String) -> Bool { permit?.may(.write, in: namespace) ?? true }
}
