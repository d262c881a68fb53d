import JSON
import MnemeStore
import TextFormats

/// Validates the fields of a memory, using the error messages of v0.6.3.
///
/// Validation never modifies a value and does not depend on its origin. For example, a title is measured without
/// surrounding whitespace, but that whitespace is not removed here.
public enum Validation {
    public static let titleCharactersMax = 512
    public static let contentBytesMax = 65_536
    public static let namespaceCharactersMax = 512
    public static let namespaceSegmentsMax = 8
    public static let sourceBytesMax = 64
    public static let tagsMax = 50
    public static let tagBytesMax = 128
    public static let metadataBytesMax = 65_536
    public static let metadataDepthMax = 32
    public static let idBytesMax = 128
    public static let agentIDBytesMax = 128
    public static let ttlSecondsMax: Int64 = 31_536_000
    /// The limit on the untrimmed size of a title, namespace or tag. Their other limits apply after trimming.
    public static let untrimmedBytesMax = 65_536

    public static let sources = [
        "user", "claude", "hook", "api", "cli", "import", "consolidation", "system", "chaos", "notify",
    ]
    public static let scopes = ["private", "team", "unit", "org", "collective"]

    // Each function returns an error message, or nil if the value is valid.

    /// Returns an error message if the title is empty, too long or otherwise invalid.
    public static func title(_ title: String) -> String? {
        let characters = trimmed(title).unicodeScalars.count
        if characters == 0 { return "title cannot be empty" }
        if characters > titleCharactersMax || title.utf8.count > untrimmedBytesMax {
            return "title exceeds max length of \(titleCharactersMax) characters"
        }
        if let found = WrittenText.controlCharacter(in: title) { return "title contains invalid characters: \(found)" }
        return nil
    }

    /// Returns an error message if the content is empty, too large or contains a forbidden control character.
    public static func content(_ content: String) -> String? {
        storedContent(content) ?? CombiningMarks.problem(inText: content, named: "content")
    }

    /// The same for a text that a store has. Earlier releases had no limit on its combining marks.
    static func storedContent(_ content: String) -> String? {
        if isBlank(content) { return "content cannot be empty" }
        if content.utf8.count > contentBytesMax { return "content exceeds max size of \(contentBytesMax) bytes" }
        if let found = WrittenText.controlCharacter(in: content) {
            return "content contains invalid characters: \(found)"
        }
        return nil
    }

    /// Returns an error message if the namespace is empty, too long or malformed.
    public static func namespace(_ namespace: String) -> String? {
        let text = trimmed(namespace)
        if text.isEmpty { return "namespace cannot be empty" }
        if text.unicodeScalars.count > namespaceCharactersMax || namespace.utf8.count > untrimmedBytesMax {
            return "namespace exceeds max length of \(namespaceCharactersMax) characters"
        }
        let forbidden = text.utf8.contains { $0 == UInt8(ascii: "\\") || $0 == UInt8(ascii: " ") }
        if forbidden || hasControl(text) {
            return "namespace cannot contain backslashes, spaces or control characters"
                + controlCharacterDetail(in: String(text))
        }
        if text.utf8.first == UInt8(ascii: "/") { return "namespace cannot start with '/'" }
        if text.utf8.last == UInt8(ascii: "/") { return "namespace cannot end with '/'" }
        let segments = text.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        for segment in segments {
            if segment.isEmpty { return "namespace cannot contain empty segments" }
            if segment.elementsEqual(".".utf8) || segment.elementsEqual("..".utf8) {
                return "namespace segments '.' and '..' are not allowed"
            }
        }
        if segments.count > namespaceSegmentsMax {
            return "namespace depth \(segments.count) exceeds max of \(namespaceSegmentsMax)"
        }
        return nil
    }

    /// Returns an error message unless `source` is a known source.
    public static func source(_ source: String) -> String? {
        if source.utf8.count <= sourceBytesMax, sources.contains(source) { return nil }
        return "invalid source '\(shortened(source))': must be one of \(sources.joined(separator: ", "))"
    }

    /// Returns an error message if there are more than `countMax` tags or one is invalid.
    public static func tags(_ tags: [String], countMax: Int = tagsMax) -> String? {
        if tags.count > countMax { return "too many tags (max \(countMax))" }
        for tag in tags {
            if isBlank(tag) { return "tags cannot contain empty strings" }
            if trimmed(tag).utf8.count > tagBytesMax || tag.utf8.count > untrimmedBytesMax {
                return "tag '\(shortened(tag))' exceeds max length of \(tagBytesMax) bytes"
            }
            if hasControl(tag) { return "tag contains invalid characters" + controlCharacterDetail(in: tag) }
        }
        return nil
    }

    /// Returns an error message unless the priority is between 1 and 10.
    public static func priority(_ priority: Int) -> String? {
        (1...10).contains(priority) ? nil : "priority must be between 1 and 10 (got \(priority))"
    }

    /// Returns an error message unless the confidence is between 0 and 1.
    public static func confidence(_ confidence: Double) -> String? {
        if confidence.isFinite, confidence >= 0, confidence <= 1 { return nil }
        var shown = JSONValue.double(confidence).text
        if shown.hasSuffix(".0") { shown.removeLast(2) }
        return "confidence must be between 0.0 and 1.0 (got \(shown))"
    }

    /// Validates an expiry time.
    /// - Parameters:
    ///   - text: A value from `BodyFields.storedTime`.
    ///   - nowNanoseconds: Earlier times are rejected. Nil allows times in the past.
    public static func expiresAt(_ text: String, nowNanoseconds: Int64?) -> String? {
        if let reason = timestamp(text, "expires_at") { return reason }
        if let nowNanoseconds, let instant = Timestamp.parse(text), instant < nowNanoseconds {
            return "expires_at is in the past"
        }
        return nil
    }

    /// Returns an error message unless the TTL is positive and at most one year.
    public static func ttlSeconds(_ seconds: Int64) -> String? {
        if seconds <= 0 { return "ttl_secs must be positive" }
        if seconds > ttlSecondsMax { return "ttl_secs exceeds maximum of 1 year" }
        return nil
    }

    /// Returns an error message unless `value` is a JSON object within the size and depth limits.
    public static func metadata(_ value: JSONValue, bytesMax: Int = metadataBytesMax) -> String? {
        guard case .object(let object) = value else { return "metadata must be a JSON object" }
        if object.isEmpty { return nil }
        let text = object.text
        if text.utf8.count > bytesMax {
            return "metadata exceeds max size of \(bytesMax) bytes"
        }
        if depth(value, limit: metadataDepthMax + 1) > metadataDepthMax {
            return "metadata nesting depth exceeds limit of \(metadataDepthMax)"
        }
        return CombiningMarks.problem(inText: text, named: "metadata")
    }

    /// Returns an error message if the ID is empty, too long or contains control characters.
    public static func id(_ id: String) -> String? {
        if isBlank(id) { return "id cannot be empty" }
        if id.utf8.count > idBytesMax { return "id exceeds max length of \(idBytesMax) bytes" }
        if hasControl(id) { return "id contains invalid characters" }
        return nil
    }

    /// Returns an error message if the agent ID is empty, too long or contains a forbidden character.
    public static func agentID(_ id: String) -> String? {
        if id.isEmpty { return "agent_id cannot be empty" }
        if id.utf8.count > agentIDBytesMax { return "agent_id exceeds max length of \(agentIDBytesMax) bytes" }
        for scalar in id.unicodeScalars {
            let allowed: Bool =
                switch scalar {
                case "A"..."Z", "a"..."z", "0"..."9", "_", "-", ":", "@", ".", "/": true
                default: false
                }
            if !allowed { return "agent_id contains invalid character '\(scalar)'" }
        }
        return nil
    }

    /// Returns an error message unless `scope` is a known visibility scope.
    public static func scope(_ scope: String) -> String? {
        if scopes.contains(scope) { return nil }
        return "invalid scope '\(shortened(scope))': must be one of \(scopes.joined(separator: ", "))"
    }

    // MARK: Text helpers

    /// Whether `text` is empty or contains only Unicode whitespace.
    public static func isBlank(_ text: String) -> Bool { text.unicodeScalars.allSatisfy { $0.properties.isWhitespace } }

    /// Returns `text` without leading and trailing whitespace.
    public static func trimmed(_ text: String) -> Substring { Substring(WrittenText.trimmed(text)) }

    /// Returns a message suffix that names the first control character and its position, or an empty string.
    private static func controlCharacterDetail(in name: String) -> String {
        WrittenText.controlCharacter(in: name).map { ": \($0)" } ?? ""
    }

    /// Returns whether a name contains a control character other than line feed or tab. These are Unicode category Cc:
    /// U+0000…1F and U+007F…9F, where U+0080…9F is C2 80…9F in UTF-8.
    public static func hasControl(_ text: some StringProtocol) -> Bool {
        text.utf8.withContiguousStorageIfAvailable { hasControl(bytes: $0) } ?? hasControl(bytes: Array(text.utf8))
    }

    private static func hasControl(bytes: some Collection<UInt8>) -> Bool {
        var previous: UInt8 = 0
        for byte in bytes {
            if byte < 0x20 && byte != 0x0A && byte != 0x09 { return true }
            if byte == 0x7F { return true }
            if previous == 0xC2 && byte >= 0x80 && byte <= 0x9F { return true }
            previous = byte
        }
        return false
    }

    /// Truncates client input to 128 characters, for quoting in an error message.
    public static func shortened(_ text: String) -> String {
        if text.unicodeScalars.count <= 128 { return text }
        return String(String.UnicodeScalarView(text.unicodeScalars.prefix(128))) + "…"
    }

    /// Returns the nesting depth, up to `limit`. A scalar has depth 0 and a flat container has depth 1.
    private static func depth(_ value: JSONValue, limit: Int) -> Int {
        guard limit > 0 else { return 0 }
        switch value {
        case .array(let elements):
            return 1 + (elements.lazy.map { depth($0, limit: limit - 1) }.max() ?? 0)
        case .object(let object):
            return 1 + (object.members.lazy.map { depth($0.value, limit: limit - 1) }.max() ?? 0)
        case .null, .bool, .integer, .unsigned, .double, .string:
            return 0
        }
    }
}
