import JSON

/// The fields of a memory's metadata that queries can filter on.
package struct MetadataFields: Hashable {
    /// `agent_id`, as text; nil when absent or null.
    package var agentID: String?
    /// `scope`, as text; `private` when absent or null.
    package var scope: String

    init(metadata: String) {
        if let author = Self.soleAuthor(metadata) {
            agentID = author
            scope = "private"
            return
        }
        let object = MetadataFields.object(metadata)
        agentID = object?[MetadataKey.author].flatMap(MetadataFields.comparable)
        scope = object?[MetadataKey.scope].flatMap(MetadataFields.comparable) ?? "private"
    }

    /// Reads the usual metadata, which is only an `agent_id` in printable ASCII without escapes. Each node reads a
    /// write's metadata several times, and this avoids building an object.
    private static func soleAuthor(_ metadata: String) -> String? {
        var metadata = metadata
        return metadata.withUTF8 { bytes in
            let opening = #"{"agent_id":""#.utf8
            guard bytes.starts(with: opening) else { return nil }
            let name = bytes[opening.count...].prefix { byte in
                (0x20..<0x7F).contains(byte) && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "\\")
            }
            return bytes[name.endIndex...].elementsEqual(#""}"#.utf8) ? String(decoding: name, as: UTF8.self) : nil
        }
    }

    /// Parses metadata as a JSON object. Returns nil if it is empty or malformed.
    package static func object(_ metadata: String) -> JSONObject? {
        if metadata.utf8.count <= 2 { return nil }
        do {
            return try JSONValue.parse(metadata).objectValue
        } catch {
            return nil
        }
    }

    /// Returns the text that SQL would use when comparing this JSON value with a string.
    private static func comparable(_ value: JSONValue) -> String? {
        switch value {
        case .null: nil
        case .string(let text): text
        case .bool(let flag): flag ? "1" : "0"
        case .integer, .unsigned, .double, .array, .object: value.text
        }
    }

    /// Returns the incoming metadata with the existing `agent_id`, because the author is immutable once stored.
    static func keepingAgent(of existing: String, in incoming: String) -> String {
        guard let agent = object(existing)?[MetadataKey.author], !agent.isNull else { return incoming }
        var merged = object(incoming) ?? JSONObject()
        if let same = merged[MetadataKey.author], same.text.hasSameBytes(as: agent.text) { return incoming }
        merged[MetadataKey.author] = agent
        return JSONValue.object(merged).text
    }

    /// Returns the incoming metadata with the existing `governance` policy, unless it has that key itself. A policy
    /// must be removed explicitly, not as a side effect of storing the memory again.
    static func keepingPolicy(of existing: String, in incoming: String) -> String {
        guard let policy = object(existing)?[MetadataKey.governance], !policy.isNull else { return incoming }
        var merged = object(incoming) ?? JSONObject()
        guard merged[MetadataKey.governance] == nil else { return incoming }
        merged[MetadataKey.governance] = policy
        return JSONValue.object(merged).text
    }
}
