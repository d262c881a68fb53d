import JSON

/// The file of a note that `mneme mine` has stored. The console follows the same rule.
public enum NotePath {
    /// In a Git repository, the id of a note is `PROJECT//PATH`, and may end with the key of its checkout.
    private static let projectSeparator = "//"
    private static let checkoutSeparator = "#checkout-"

    /// Returns the path within the note's repository, which is the same for all readers, or else the absolute path.
    /// It begins with the repository's name unless the namespace has that name, since many have a `README.md`.
    public static func of(_ metadata: JSONObject, in namespace: String) -> String? {
        guard metadata[MetadataKey.minedFrom] == "mine-markdown", let id = metadata[MetadataKey.minedID]?.stringValue
        else { return nil }
        // Two checkouts have a note at this path, so only the absolute path tells them apart.
        if id.contains(checkoutSeparator) { return metadata[MetadataKey.minedPath]?.stringValue }
        guard let mark = id.firstRange(of: projectSeparator) else { return id.hasPrefix("/") ? id : nil }
        let path = String(id[mark.upperBound...])
        guard let repository = id[..<mark.lowerBound].split(separator: "/").last else { return path }
        let isNamed = namespace.lowercased().split(separator: "/").contains { $0 == repository.lowercased() }
        return isNamed ? path : repository + "/" + path
    }

    public static func adviceAfterRemoval(from path: String) -> String {
        "The text is from \(path.escapedLine), and returns with the next `mneme mine` unless you edit that file."
    }
}
