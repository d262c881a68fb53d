/// A caller's own namespace and those that it shares with others, as its grants show them.
public struct PersonalNamespaces: Sendable {
    /// The first namespace that the caller may write and that has its agent as a part, such as `people/sso:ada`, or else
    /// its only writable subtree. That must have a parent, because `users` is read with the namespace of every user.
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
        let only = grants(.write).count == 1 ? grants(.write).first : nil
        own = writable.first ?? only.flatMap { NamespacePath.isHierarchical($0.root) ? $0.root : nil }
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
