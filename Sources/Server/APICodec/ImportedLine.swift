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
    /// The fields that went into the metadata.
    package private(set) var otherNames: [String] = []

    private static let fields = [
        "content", "date", "created_at", "updated_at", "expires_at", "last_accessed_at", "tags", "metadata",
        "namespace",
        "title", "id", "priority", "confidence", "tier", "source", "access_count",
    ]
    /// Fields whose purpose would be lost in the metadata, with what to do instead.
    private static let refusals = [
        "user_id": "give each user a namespace, such as users/ann, or move it into metadata",
        "ttl_secs": "give expires_at instead", "pin": "give priority 10 instead",
    ]
    private static let namesByLetters = Dictionary(
        uniqueKeysWithValues: (fields + refusals.keys).map { (letters($0), $0) })

    /// `Created At` and `createdAt` both stand for `created_at`.
    private static func letters(_ name: String) -> String {
        name.lowercased().filter { !$0.isWhitespace && !"_-".contains($0) }
    }

    package init(_ line: JSONValue, author: String, now: String) {
        guard let object = line.objectValue else {
            problems = [#"expected an object, such as {"content": "…"}"#]
            return
        }
        var given = JSONObject()
        var others = JSONObject()
        // An empty text stands for an empty cell of a table.
        for member in object.members where member.value != .null && member.value != "" {
            let name = Self.fields.contains(member.key) ? member.key : Self.namesByLetters[Self.letters(member.key)]
            if let name, Self.refusals[name] == nil {
                if given[name] != nil { problems.append("\(name) is given twice, in different spellings") }
                given[name] = member.value
            } else if let advice = name.flatMap({ Self.refusals[$0] }) {
                problems.append("unknown field '\(Validation.shortened(member.key))': \(advice)")
            } else {
                others[member.key] = member.value
            }
        }
        addToMetadata(others, of: &given)
        given = ImportedFields.normalized(.object(given)).objectValue ?? given
        if case .integer(let number)? = given["id"] { given["id"] = .string("\(number)") }
        for member in given.members {
            do throws(APIFailure) {
                if let problem = try take(member.key, of: BodyFields(.object(given))) { problems.append(problem) }
            } catch {
                problems.append(error.shapeReason)
            }
        }
        if given["content"] == nil { problems.insert("content is missing or empty", at: 0) }
        if row["date"] != nil, row["created_at"] != nil { problems.append("give date or created_at, not both") }
        if let expiry = row["expires_at"]?.stringValue, Timestamp.parse(expiry) ?? .max <= Timestamp.parse(now) ?? 0 {
            problems.append("expires_at is in the past")
        }
        isNamed = row["title"] != nil || row["id"] != nil
        if problems.isEmpty { addDefaults(author: author, now: now) }
    }

    private mutating func addToMetadata(_ others: JSONObject, of given: inout JSONObject) {
        for member in others.members {
            let metadata = given["metadata"] ?? [:]
            let name = Validation.shortened(member.key)
            if !MetadataKey.isDetail(member.key, value: member.value) {
                problems.append("unknown field '\(name)': it has a meaning in metadata, so move it there or rename it")
            } else if metadata[member.key] ?? member.value != member.value {
                problems.append("'\(name)' is in metadata too, with another value")
            } else {
                given["metadata"] = metadata.adding(member.key, member.value)
                otherNames.append(member.key)
            }
        }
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
            guard let time = WrittenTime(Self.yearFirst(value.stringValue ?? value.text)) else {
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
        default: break
        }
        return nil
    }

    /// Reorders a spreadsheet's date, unless it has two readings: `23.05.2024`, `23/05/2024` or `5/23/2024`.
    private static func yearFirst(_ text: String) -> String {
        // Regular expressions are slow, and most dates begin with their year.
        guard !text.prefix(4).allSatisfy(\.isNumber),
            let date = text.wholeMatch(of: #/(\d\d?)([./])(\d\d?)\2(\d{4})(\D.*|)/#),
            let first = Int(date.1), let second = Int(date.3)
        else { return text }
        if date.2 == "." || first > 12 { return "\(date.4)-\(second)-\(first)\(date.5)" }
        return second > 12 || first == second ? "\(date.4)-\(first)-\(second)\(date.5)" : text
    }

    private mutating func addDefaults(author: String, now: String) {
        let date = row["date"] ?? row["created_at"] ?? row["updated_at"]
        var metadata = row["metadata"]?.objectValue ?? JSONObject()
        if row["title"] == nil {
            let title = DerivedTitle(of: row["content"]?.stringValue ?? "")
            let tags = row["tags"]?.arrayValue?.compactMap(\.stringValue) ?? []
            let others = [date, metadata[MetadataKey.author]].compactMap(\.self)
            row["title"] = .string(title.text + FactDetails.titleSuffix(metadata: metadata, tags: tags, and: others))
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
