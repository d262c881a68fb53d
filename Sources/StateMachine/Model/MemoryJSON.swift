import JSON

/// Converts a memory to the JSON object of the ai-memory v0.6.3 API.
///
/// The JSON tree built here is used for stored payloads. Read responses are serialized without building a tree, and
/// both must produce the same JSON.
extension Memory {
    public var jsonObject: JSONObject {
        var object = JSONObject([
            ("access_count", .integer(Int64(accessCount))), ("confidence", .double(confidence)),
            ("content", .string(content)), ("created_at", .string(createdAt)), ("id", .string(id)),
            ("metadata", Memory.object(metadata)), ("namespace", .string(namespace)),
            ("priority", .integer(Int64(priority))), ("source", .string(source)),
            ("tags", .array(tags.map { .string($0) })), ("tier", .string(tier.name)), ("title", .string(title)),
            ("updated_at", .string(updatedAt)),
        ])
        if let attestedBy { object["attested"] = .string(attestedBy) }
        if let expiresAt { object["expires_at"] = .string(expiresAt) }
        if let lastAccessedAt { object["last_accessed_at"] = .string(lastAccessedAt) }
        return object
    }

    /// The parsed metadata, or an empty object if the metadata is not a JSON object.
    public var metadataObject: JSONObject { Memory.object(metadata).objectValue ?? JSONObject() }

    /// Whether `mine` imported the text from a note or a conversation.
    public var isMined: Bool { metadataObject[MetadataKey.minedFrom] != nil }

    /// When the text was last stated. For a mined text, that is its own date and not that of the import.
    public var statedAt: String { Self.statedAt(created: createdAt, updated: updatedAt, metadata: metadataObject) }

    /// Like `statedAt`, for the fields of a response.
    public static func statedAt(created: String, updated: String, metadata: JSONObject) -> String {
        guard metadata[MetadataKey.minedFrom] == nil else { return created }
        guard let kept = metadata[MetadataKey.stated], kept["at"]?.stringValue == updated else { return updated }
        return kept["stated_at"]?.stringValue ?? updated
    }

    /// Returns the date of a stored time in a time zone. Midnight in UTC stays, because it stands for a date alone.
    public static func date(of time: String, utcOffsetMinutes: Int) -> String {
        guard let nanoseconds = Timestamp.parse(time), nanoseconds % (86_400 * 1_000_000_000) != 0 else {
            return String(time.prefix(10))
        }
        let local = Timestamp.adding(seconds: Int64(utcOffsetMinutes % (24 * 60)) * 60, to: nanoseconds)
        return String(Timestamp.text(nanoseconds: local).prefix(10))
    }

    /// Keeps the date of a remembered text that has not changed, which would otherwise seem to replace newer facts.
    mutating func keepDate(of old: Memory) {
        guard content.hasSameBytes(as: old.content) else { return }
        var fields = metadataObject
        guard fields[MetadataKey.derivedTitle] != nil else { return }
        fields[MetadataKey.stated] = ["at": .string(updatedAt), "stated_at": .string(old.statedAt)]
        metadata = fields.text
    }

    /// Removes the text of a note's present title. The hash stays, because it tells `mine` that a user chose the title.
    mutating func removeMinedTitle() {
        var fields = metadataObject
        guard let titles = fields[MetadataKey.minedTitle]?.objectValue else { return }
        fields[MetadataKey.minedTitle] = .object(JSONObject(titles.members.map { ($0.key, .null) }))
        metadata = fields.text
    }

    private static func object(_ text: String) -> JSONValue {
        do {
            let value = try JSONValue.parse(text)
            return value.objectValue == nil ? .object(JSONObject()) : value
        } catch {
            return .object(JSONObject())
        }
    }
}
