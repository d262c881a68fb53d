import JSON
import TextFormats

/// Cleans the memories that the `mine` command of v0.6.3 stored without validation, and that a node would refuse.
enum LegacyRow {
    /// - Returns: A line for the import's report, or nil if the row is unchanged.
    static func clean(_ row: inout JSONValue) -> String? {
        guard var object = row.objectValue, let id = object["id"]?.stringValue else { return nil }
        var changes: [String] = []
        for key in ["title", "content"] {
            guard let text = object[key]?.stringValue, WrittenText.controlCharacter(in: text) != nil else { continue }
            object[key] = .string(TerminalOutput.withoutControls(text))
            changes.append("control characters were removed from its \(key)")
        }
        if let namespace = object["namespace"]?.stringValue, namespace.utf8.contains(UInt8(ascii: " ")) {
            let joined = namespace.split(separator: " ").joined(separator: "-")
            object["namespace"] = .string(joined)
            changes.append("its namespace '\(namespace)' is now '\(joined)'")
        }
        guard !changes.isEmpty else { return nil }
        row = .object(object)
        return "cleaned '\(object["title"]?.stringValue ?? "")' (\(id)): \(changes.joined(separator: "; "))"
    }
}

extension ImportSource {
    /// Whether the row is a memory of a database, or a mined one in an export. Other invalid rows are reported as errors.
    func mayBeUnvalidated(_ row: JSONValue) -> Bool {
        row["source"]?.stringValue.map { self is DatabaseImportSource || $0.hasPrefix("mine-") } ?? false
    }
}
