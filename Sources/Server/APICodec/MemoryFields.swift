import JSON
import Operations

/// Decodes a complete memory row, as sent in an import or a sync push.
///
/// A missing required field is an error. The title, content, id and timestamps never get defaults.
///
/// Title and namespace identify the row in its own store, so they are not trimmed. Only an import trims the namespace,
/// since no request could name it otherwise.
public enum MemoryFields {
    /// - Parameter isImported: Whether other absent fields get defaults, as hand-written import files need. Sync
    ///   pushes pass false, because v0.6.3 rejects such rows.
    /// - Throws: A 422 failure with the path of the field.
    public static func memory(_ fields: BodyFields, isImported: Bool = false) throws(APIFailure) -> Memory {
        func required<Value>(_ value: Value?, _ key: String, or fallback: Value) throws(APIFailure) -> Value {
            guard let found = value ?? (isImported ? fallback : nil) else { throw fields.missing(key) }
            return found
        }
        let tier = try required(try fields.optionalTier("tier"), "tier", or: .mid)
        let tags = try required(try fields.optionalTexts("tags"), "tags", or: [])
        let priority = try required(try fields.optionalInteger32("priority"), "priority", or: 5)
        let confidence = try required(try fields.optionalDouble("confidence"), "confidence", or: 1)
        let accesses = try required(try fields.optionalInteger64("access_count"), "access_count", or: 0)
        let metadata = fields.present("metadata") ?? .object(JSONObject())
        // Treat an empty string, such as an empty table cell, as no time.
        func time(_ key: String) throws(APIFailure) -> String? {
            try fields.storedTime(key).flatMap { Validation.isBlank($0) ? nil : $0 }
        }
        func untrimmed(_ key: String) throws(APIFailure) -> String {
            let trimmed = try fields.requiredText(key)
            return fields.value(key)?.stringValue ?? trimmed
        }
        return Memory(
            id: try fields.requiredText("id"), tier: tier,
            namespace: try isImported ? fields.requiredText("namespace") : untrimmed("namespace"),
            title: try untrimmed("title"), content: try fields.requiredText("content"), tags: tags,
            priority: priority, confidence: confidence,
            source: isImported ? try fields.text("source", default: "import") : try fields.requiredText("source"),
            accessCount: Int(accesses), createdAt: try fields.requiredStoredTime("created_at"),
            updatedAt: try fields.requiredStoredTime("updated_at"), lastAccessedAt: try time("last_accessed_at"),
            expiresAt: try time("expires_at"), metadata: metadata.text, version: 0)
    }
}
