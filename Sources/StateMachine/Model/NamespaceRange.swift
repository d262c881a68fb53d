/// One namespace, or a namespace and all below it. Names are compared byte by byte.
package struct NamespaceRange {
    package var root: String
    package var isSubtree: Bool

    package init(root: String, isSubtree: Bool = false) {
        self.root = root
        self.isSubtree = isSubtree
    }

    /// Returns the namespaces that both ranges contain. Two ranges are either nested or disjoint.
    func intersection(_ other: NamespaceRange) -> NamespaceRange? {
        if root.hasSameBytes(as: other.root) { return isSubtree ? other : self }
        if isSubtree, other.root.utf8.starts(with: (root + "/").utf8) { return other }
        return other.isSubtree && root.utf8.starts(with: (other.root + "/").utf8) ? self : nil
    }

    /// Returns the namespaces that both lists contain, where nil stands for all namespaces.
    package static func intersection(_ first: [NamespaceRange]?, _ second: [NamespaceRange]?) -> [NamespaceRange]? {
        guard let first, let second else { return first ?? second }
        return first.flatMap { range in second.compactMap { range.intersection($0) } }
    }
}
