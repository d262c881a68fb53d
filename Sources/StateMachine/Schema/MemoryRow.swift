import Glibc
import JSON

/// A decoded row of the `memories` table.
///
/// This type defines the column order of queries. Converting a row must never silently drop or repair a field.
package struct MemoryRow {
    package var row: Int64
    package var memory: Memory
    /// The tags as JSON text, exactly as they are stored and indexed for full-text search.
    var tagsText: String

    package static let columns = """
        row, id, tier, priority, confidence, \(AccessCounts.countSQL), version, created_at, updated_at, \
        \(AccessCounts.timeSQL), expires_at, source, namespace, title, tags, metadata, content
        """

    /// Reads the current row of a statement that selected `columns`.
    package init(_ statement: Statement) {
        row = statement.int64(0)
        tagsText = statement.text(14)
        memory = Memory(
            id: statement.text(1),
            tier: Tier(rawValue: UInt8(truncatingIfNeeded: statement.int64(2))) ?? .mid,
            namespace: statement.text(12), title: statement.text(13), content: statement.text(16),
            tags: TagsText.decode(tagsText), priority: Int(statement.int64(3)), confidence: statement.double(4),
            source: statement.text(11), accessCount: Int(statement.int64(5)), createdAt: statement.text(7),
            updatedAt: statement.text(8), lastAccessedAt: statement.optionalText(9),
            expiresAt: statement.optionalText(10), metadata: statement.text(15),
            version: UInt64(bitPattern: statement.int64(6)))
    }
}

/// Converts between a list of tags and the JSON array text that is stored and indexed.
package enum TagsText {
    static func encode(_ tags: [String]) -> String {
        tags.isEmpty ? "[]" : JSONValue.array(tags.map { .string($0) }).text
    }

    /// Returns no tags for malformed text, which this module never writes.
    package static func decode(_ text: String) -> [String] {
        if text.utf8.count <= 2 { return [] }
        do {
            return try JSONValue.parse(text).arrayValue?.compactMap { $0.stringValue } ?? []
        } catch {
            return []
        }
    }
}

extension String {
    /// Calls `body` with the UTF-8 bytes.
    package func withRawBytes<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        var text = self
        return text.withUTF8 { body(UnsafeRawBufferPointer($0)) }
    }

    /// Compares UTF-8 bytes, as SQLite does. Swift's `==` also treats canonically equivalent strings as equal.
    package func hasSameBytes(as other: String) -> Bool {
        guard utf8.count == other.utf8.count else { return false }
        var own = self
        var other = other
        return own.withUTF8 { own in
            other.withUTF8 { other in
                guard let left = own.baseAddress, let right = other.baseAddress else { return true }
                return memcmp(left, right, own.count) == 0
            }
        }
    }
}

extension Optional<String> {
    func hasSameBytes(as other: String?) -> Bool {
        switch (self, other) {
        case (nil, nil): true
        case (let left?, let right?): left.hasSameBytes(as: right)
        case (nil, _?), (_?, nil): false
        }
    }
}
