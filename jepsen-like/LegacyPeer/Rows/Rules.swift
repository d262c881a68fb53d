import JSON

/// An error for a value that has the right type but fails validation.
struct RuleError: Error {
    var reason: String
    init(_ reason: String) { self.reason = reason }
}

/// The validation rules that v0.6.3 applies before it stores a value.
///
/// Values are checked against limits and character sets, but never modified.
enum Rules {
    static let sources: Set<String> = [
        "user", "claude", "hook", "api", "cli", "import", "consolidation", "system", "chaos", "notify",
    ]
    static let relations: Set<String> = ["related_to", "supersedes", "contradicts", "derived_from"]
    static let scopes: Set<String> = ["private", "team", "unit", "org", "collective"]

    /// Validates a memory received from a peer. An expiry in the past is allowed here.
    static func memory(_ memory: PeerMemory) throws(RuleError) {
        try id(memory.id)
        try title(memory.title)
        try content(memory.content)
        try namespace(memory.namespace)
        try source(memory.source)
        try tags(memory.tags)
        try priority(memory.priority)
        try confidence(memory.confidence)
        guard memory.accessCount >= 0 else { throw RuleError("access_count cannot be negative") }
        try time(memory.createdAt, "created_at")
        try time(memory.updatedAt, "updated_at")
        if let time = memory.lastAccessedAt { try Rules.time(time, "last_accessed_at") }
        if let time = memory.expiresAt { try Rules.time(time, "expires_at") }
        try metadata(memory.metadata)
    }

    static func id(_ id: String) throws(RuleError) {
        guard !isBlank(id) else { throw RuleError("id cannot be empty") }
        guard id.utf8.count <= 128 else { throw RuleError("id exceeds max length of 128 bytes") }
        guard !hasControl(id) else { throw RuleError("id contains invalid characters") }
    }

    static func title(_ title: String) throws(RuleError) {
        guard !isBlank(title) else { throw RuleError("title cannot be empty") }
        guard trimmed(title).count <= 512 else { throw RuleError("title exceeds max length of 512") }
        guard !hasControl(title) else { throw RuleError("title contains invalid characters") }
    }

    static func content(_ content: String) throws(RuleError) {
        guard !isBlank(content) else { throw RuleError("content cannot be empty") }
        guard content.utf8.count <= 65_536 else { throw RuleError("content exceeds max size of 65536") }
        guard !hasControl(content) else { throw RuleError("content contains invalid characters") }
    }

    static func namespace(_ namespace: String) throws(RuleError) {
        let scalars = trimmed(namespace)
        guard !scalars.isEmpty else { throw RuleError("namespace cannot be empty") }
        guard scalars.count <= 512 else { throw RuleError("namespace exceeds max length") }
        guard !scalars.contains(where: { $0 == "\\" || $0 == " " || isControl($0) }) else {
            throw RuleError("namespace cannot contain backslashes, spaces or control characters")
        }
        guard scalars.first != "/" else { throw RuleError("namespace cannot start with '/'") }
        guard scalars.last != "/" else { throw RuleError("namespace cannot end with '/'") }
        let segments = scalars.split(separator: "/", omittingEmptySubsequences: false)
        guard !segments.contains(where: \.isEmpty) else { throw RuleError("namespace cannot contain empty segments") }
        guard !segments.contains(where: { $0 == ["."] || $0 == [".", "."] }) else {
            throw RuleError("namespace segments '.' and '..' are not allowed")
        }
        guard segments.count <= 8 else { throw RuleError("namespace depth \(segments.count) exceeds max of 8") }
    }

    static func source(_ source: String) throws(RuleError) {
        guard sources.contains(source) else { throw RuleError("invalid source '\(source)'") }
    }

    static func tags(_ tags: [String]) throws(RuleError) {
        guard tags.count <= 50 else { throw RuleError("too many tags (max 50)") }
        for tag in tags {
            guard !isBlank(tag) else { throw RuleError("tags cannot contain empty strings") }
            guard String(String.UnicodeScalarView(trimmed(tag))).utf8.count <= 128 else {
                throw RuleError("tag exceeds max length of 128 bytes")
            }
            guard !hasControl(tag) else { throw RuleError("tag contains invalid characters") }
        }
    }

    static func priority(_ priority: Int) throws(RuleError) {
        guard (1...10).contains(priority) else {
            throw RuleError("priority must be between 1 and 10 (got \(priority))")
        }
    }

    static func confidence(_ confidence: Double) throws(RuleError) {
        guard (0.0...1.0).contains(confidence) else {
            throw RuleError("confidence must be between 0.0 and 1.0 (got \(confidence))")
        }
    }

    static func time(_ text: String, _ field: String) throws(RuleError) {
        guard TimeText.seconds(text) != nil else { throw RuleError("\(field) is not valid RFC3339: '\(text)'") }
    }

    static func metadata(_ metadata: JSONValue) throws(RuleError) {
        guard case .object = metadata else { throw RuleError("metadata must be a JSON object") }
        guard metadata.text.utf8.count <= 65_536 else { throw RuleError("metadata exceeds max size of 65536") }
        guard depth(metadata) <= 32 else { throw RuleError("metadata nesting depth exceeds limit of 32") }
    }

    static func agentID(_ id: String) throws(RuleError) {
        guard !id.isEmpty else { throw RuleError("agent_id cannot be empty") }
        guard id.utf8.count <= 128 else { throw RuleError("agent_id exceeds max length") }
        for scalar in id.unicodeScalars where !isAgentScalar(scalar) {
            throw RuleError("agent_id contains invalid character '\(scalar)'")
        }
    }

    static func agentType(_ type: String) throws(RuleError) {
        guard !type.isEmpty else { throw RuleError("agent_type cannot be empty") }
        let name = type.hasPrefix("ai:") ? type.unicodeScalars.dropFirst(3) : Substring().unicodeScalars
        let isModel = !name.isEmpty && name.allSatisfy { isAgentScalar($0) && !":@/".unicodeScalars.contains($0) }
        guard type.utf8.count <= 64, type == "human" || type == "system" || isModel else {
            throw RuleError("invalid agent_type '\(type)'")
        }
    }

    static func link(source: String, target: String, relation: String) throws(RuleError) {
        try id(source)
        try id(target)
        guard !isBlank(relation) else { throw RuleError("relation cannot be empty") }
        guard relations.contains(relation) else { throw RuleError("invalid relation '\(relation)'") }
        guard source != target else { throw RuleError("cannot link a memory to itself") }
    }

    // MARK: characters

    /// Whether a scalar is a forbidden control character. Line feeds and tabs are allowed, but carriage returns are
    /// not.
    private static func isControl(_ scalar: Unicode.Scalar) -> Bool {
        scalar != "\n" && scalar != "\t" && scalar.properties.generalCategory == .control
    }
    private static func hasControl(_ text: String) -> Bool { text.unicodeScalars.contains(where: isControl) }

    private static func isBlank(_ text: String) -> Bool {
        text.unicodeScalars.allSatisfy(\.properties.isWhitespace)
    }

    /// Trims whitespace and returns Unicode scalars, because length limits count scalars rather than grapheme clusters.
    private static func trimmed(_ text: String) -> ArraySlice<Unicode.Scalar> {
        let scalars = Array(text.unicodeScalars)
        guard let first = scalars.firstIndex(where: { !$0.properties.isWhitespace }),
            let last = scalars.lastIndex(where: { !$0.properties.isWhitespace })
        else { return [] }
        return scalars[first...last]
    }

    private static func isAgentScalar(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "A"..."Z", "a"..."z", "0"..."9", "_", "-", ":", "@", ".", "/": true
        default: false
        }
    }

    /// The nesting depth: 0 for a scalar, and 1 for an object that contains only scalars.
    private static func depth(_ value: JSONValue) -> Int {
        switch value {
        case .array(let elements): 1 + (elements.map(depth).max() ?? 0)
        case .object(let object): 1 + (object.members.map { depth($0.value) }.max() ?? 0)
        case .null, .bool, .integer, .unsigned, .double, .string: 0
        }
    }
}
