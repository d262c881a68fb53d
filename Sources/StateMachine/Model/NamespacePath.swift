/// Treats namespaces as slash-separated paths.
///
/// Paths are never normalized: `a//b` stays as the caller wrote it.
package enum NamespacePath {
    /// Limits the work for hostile input. Validation already rejects paths this deep.
    static let ancestorsMax = 64

    /// Returns the path and its ancestors: `a/b/c` gives `a/b/c`, `a/b` and `a`. An empty path gives none.
    package static func ancestors(_ path: String) -> [String] {
        var result: [String] = []
        var rest = path[...]
        while !rest.isEmpty && result.count < ancestorsMax {
            result.append(String(rest))
            guard let slash = rest.utf8.lastIndex(of: UInt8(ascii: "/")) else { break }
            rest = rest[..<slash]
        }
        return result
    }

    /// Returns the patterns of the subtrees that contain the path, innermost first: `a/b` gives `a/b/**`, `a/**` and
    /// `**`. Each appears in every Unicode spelling, and a path that is itself a pattern is left out.
    package static func subtrees(around path: String) -> [String] {
        let patterns = ancestors(path).flatMap { ComposedText.variants(of: $0 + "/**") } + [Grant.everywhere]
        return patterns.filter { !$0.hasSameBytes(as: path) }
    }

    /// Whether a path matches `**`, `team/**` or the name of one namespace.
    static func matches(_ path: String, pattern: String) -> Bool {
        guard pattern.hasSuffix("**") else { return pattern.hasSameBytes(as: path) }
        return NamespaceSet(.read, by: [Grant(.read, in: pattern)])?.contains(path) ?? true
    }

    /// Number of non-empty segments.
    package static func depth(_ path: String) -> Int {
        var depth = 0
        var inSegment = false
        for byte in path.utf8 {
            if byte == UInt8(ascii: "/") {
                inSegment = false
            } else if !inSegment {
                inSegment = true
                depth += 1
            }
        }
        return depth
    }

    package static func isHierarchical(_ path: String) -> Bool { path.utf8.contains(UInt8(ascii: "/")) }
}
