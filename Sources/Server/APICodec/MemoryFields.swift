import JSON
import Operations

/// A whole memory as a caller sends it: import and sync.
///
/// A required field that is missing is an error. Even where defaults are filled in, a title, content, id or time is
/// never made up.
public enum MemoryFields {
    /// - Parameter fillsIn: what else a memory has gets its default where it is absent, as in a file that somebody made.
    ///   v0.6.3 refuses such a row, and what other stores push is held to that.
    /// - Throws: 422 with the path of the field.
    public static func memory(_ fields: BodyFields, fillsIn: Bool = false) throws(APIFailure) -> Memory {
        func required<Value>(_ value: Value?, _ key: String, or fallback: Value) throws(APIFailure) -> Value {
            guard let found = value ?? (fillsIn ? fallback : nil) else { throw fields.missing(key) }
            return found
        }
        let tier = try required(try fields.optionalTier("tier"), "tier", or: .mid)
        let tags = try required(try fields.optionalTexts("tags"), "tags", or: [])
        let priority = try required(try fields.optionalInteger32("priority"), "priority", or: 5)
        let confidence = try required(try fields.optionalDouble("confidence"), "confidence", or: 1)
        let accesses = try required(try fields.optionalInteger64("access_count"), "access_count", or: 0)
        let metadata = fields.present("metadata") ?? .object(JSONObject())
        // An empty field of a table is no time.
        func time(_ key: String) throws(APIFailure) -> String? {
            try fields.storedTime(key).flatMap { Validation.isBlank($0) ? nil : $0 }
        }
        return Memory(
            id: try fields.requiredText("id"), tier: tier, namespace: try fields.requiredText("namespace"),
            title: try fields.requiredText("title"), content: try fields.requiredText("content"), tags: tags,
            priority: priority, confidence: confidence,
            source: fillsIn ? try fields.text("source", default: "import") : try fields.requiredText("source"),
            accessCount: Int(accesses), createdAt: try fields.requiredStoredTime("created_at"),
            updatedAt: try fields.requiredStoredTime("updated_at"), lastAccessedAt: try time("last_accessed_at"),
            expiresAt: try time("expires_at"), metadata: metadata.text, version: 0)
    }
}
