import JSON
import Operations

/// A line of JSON Lines as a memory. It needs only `content`.
///
/// An import finds a memory by its title. So a derived title depends on the text, tags, metadata and date, and on
/// nothing else. The id is random, because it outlasts an erasure and must not reveal the text.
package struct ImportedLine {
    /// Why the line cannot be imported.
    package private(set) var problems: [String] = []
    /// The memory in the form of an export. It lacks the id and the namespace, unless the line has them.
    package private(set) var row = JSONObject()
    /// Whether the line gives its own title or id.
    package private(set) var isNamed = false

    package init(_ line: JSONValue, author: String, now: String) {
        guard let object = line.objectValue else {
            problems = [#"expected an object, such as {"content": "…"}"#]
            return
        }
        // An empty text stands for an empty cell of a table.
        let given = object.members.filter { $0.value != .null && $0.value != "" }
        for member in given {
            do throws(APIFailure) {
                if let problem = try take(member.key, of: BodyFields(line)) { problems.append(problem) }
            } catch {
                problems.append(error.shapeReason)
            }
        }
        if !given.contains(where: { $0.key == "content" }) { problems.insert("content is missing or empty", at: 0) }
        if row["date"] != nil, row["created_at"] != nil { problems.append("give date or created_at, not both") }
        if let expiry = row["expires_at"]?.stringValue, Timestamp.parse(expiry) ?? .max <= Timestamp.parse(now) ?? 0 {
            problems.append("expires_at is in the past")
        }
        isNamed = row["title"] != nil || row["id"] != nil
        if problems.isEmpty { addDefaults(author: author, now: now) }
    }

    /// Copies a field into `row`, and returns its problem.
    private mutating func take(_ key: String, of fields: BodyFields) throws(APIFailure) -> String? {
        let value = fields.value(key) ?? .null
        row[key] = value
        switch key {
        case "content":
            let text = MemoryOperations.withoutBlankEnds(try fields.requiredText(key))
            row[key] = .string(text)
            return Validation.content(text)
        case "date", "created_at", "updated_at", "expires_at", "last_accessed_at":
            guard let time = WrittenTime(value.stringValue ?? value.text) else {
                return
                    "\(key) \(Validation.shortened(value.text)) is not a date, or is ambiguous: write YYYY-MM-DD"
            }
            row[key] = .string(time.text)
        case "tags":
            if value.stringValue?.hasPrefix("[") == true { return "tags is an array inside a text: write a,b instead" }
            let listed = value.stringValue?.split(separator: ",").map { WrittenText.trimmed(String($0)) }
            let tags = if let listed { listed.filter { !$0.isEmpty } } else { try fields.texts(key) }
            row[key] = .strings(tags)
            return Validation.tags(tags)
        case "metadata": return Validation.metadata(value)
        case "namespace": return Validation.namespace(try fields.requiredText(key))
        case "title": return Validation.title(try fields.requiredText(key))
        case "id": return Validation.id(try fields.requiredText(key))
        case "priority": return try fields.optionalInteger32(key).flatMap(Validation.priority)
        case "confidence": return try fields.optionalDouble(key).flatMap(Validation.confidence)
        case "tier": _ = try fields.optionalTier(key)
        case "source": _ = try fields.requiredText(key)
        case "access_count": _ = try fields.optionalUnsigned(key)
        default: return "unknown field '\(Validation.shortened(key))': move it into metadata, or remove it"
        }
        return nil
    }

    private mutating func addDefaults(author: String, now: String) {
        let date = row["date"] ?? row["created_at"] ?? row["updated_at"]
        var metadata = row["metadata"]?.objectValue ?? JSONObject()
        if row["title"] == nil {
            let title = DerivedTitle(of: row["content"]?.stringValue ?? "")
            let tags = row["tags"]?.arrayValue?.compactMap(\.stringValue) ?? []
            var details = FactDetails.hashed(metadata: metadata, tags: tags) ?? []
            for given in [date, metadata[MetadataKey.author]] { details += given?.encoded() ?? [] }
            row["title"] = .string(title.text + (details.isEmpty ? "" : FactDetails.titleSuffix(details)))
            metadata[MetadataKey.derivedTitle] = .string(title.hash)
        }
        metadata[MetadataKey.author] = metadata[MetadataKey.author] ?? .string(author)
        row["metadata"] = .object(metadata)
        row["date"] = nil
        row["created_at"] = date ?? .string(now)
        row["updated_at"] = row["updated_at"] ?? row["created_at"]
        row["tier"] = row["tier"] ?? "long"
    }
}
