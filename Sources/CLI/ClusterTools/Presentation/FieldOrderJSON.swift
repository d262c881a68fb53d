import Client
import JSON

/// Formats a memory as indented JSON with its fields in the order of v0.6.3, as `get` prints it.
public enum FieldOrderJSON {
    package static let order = [
        "id", "tier", "namespace", "title", "content", "tags", "priority", "confidence", "source", "access_count",
        "created_at", "updated_at", "last_accessed_at", "expires_at", "metadata",
    ]

    /// Formats `memory`. Unknown fields follow the known ones in bytewise order.
    public static func text(_ memory: MemoryRecord) -> String {
        let others = memory.fields.members.map(\.key).filter { !order.contains($0) }
        let lines = (order + others).compactMap { key -> String? in
            guard let value = memory.fields[key] else { return nil }
            return "  \(JSONValue.string(key).text): " + value.pretty.replacing("\n", with: "\n  ")
        }
        return "{\n" + lines.joined(separator: ",\n") + "\n}"
    }
}
