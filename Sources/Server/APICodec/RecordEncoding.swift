import Foundation
import JSON
import Operations

/// Writes records and the results of steps. A JSON value is copied as it was stored, without being parsed.
extension JSONWriter {
    /// Writes a record. Without its content, it has `size` instead of the value and the text.
    /// - Parameter quotesValue: Whether a JSON value is written as a string, under the name `json`, and each vector as
    ///   base64.
    public mutating func record(_ record: StoredRecord, quotesValue: Bool = false) {
        beginObject()
        key("space")
        value(.strings(record.space.labels))
        key("key")
        string(record.key)
        if let content = record.value {
            key(!record.isJSON ? "bytes" : quotesValue ? "json" : "value")
            if !record.isJSON {
                base64(content)
            } else if quotesValue {
                string(String(decoding: content, as: UTF8.self))
            } else {
                raw(content)
            }
            key("text")
            string(record.text)
        } else {
            key("size")
            integer(record.valueBytes)
        }
        if let vectors = record.vectors {
            key("vectors")
            beginArray()
            for vector in vectors.all {
                if quotesValue { base64(VectorBytes.bytes(vector)) } else { numbers(vector) }
            }
            endArray()
        }
        key("version")
        integer(record.version)
        key("created_at")
        string(Timestamp.text(nanoseconds: record.createdNanoseconds))
        key("updated_at")
        string(Timestamp.text(nanoseconds: record.updatedNanoseconds))
        key("expires_at")
        string(record.expiresNanoseconds.map { Timestamp.text(nanoseconds: $0) })
        key("ttl_secs")
        value(record.ttlNanoseconds.map { .double(Double($0) / 1e9) } ?? .null)
        if let score = record.score {
            key("score")
            double(score)
        }
        endObject()
    }

    /// Writes the result of a step. That of a put takes its key from the step.
    public mutating func result(_ result: RecordResult, of step: RecordStep) {
        switch result {
        case .put(let version):
            let name: String? = if case .put(_, let key, _) = step.action { key } else { nil }
            value(["key": .nullable(name), "version": .integer(version)])
        case .appended(let key, let version): value(["key": .string(key), "version": .integer(version)])
        case .deleted(let count): value(["deleted": .count(count)])
        case .checked: value([:])
        case .skipped: value(["skipped": true])
        case .popped(let popped):
            beginObject()
            key("record")
            if let popped { record(popped) } else { null() }
            endObject()
        }
    }

    /// Writes the members of a page: its items under `name`, and its cursor.
    public mutating func members<Item>(
        of page: RecordPage<Item>, named name: StaticString, _ write: (inout JSONWriter, Item) -> Void
    ) {
        key(name)
        beginArray()
        for item in page.items { write(&self, item) }
        endArray()
        key("cursor")
        if let cursor = page.cursor { base64(cursor.bytes) } else { null() }
        guard let ranking = page.ranking else { return }
        key("mode")
        string(ranking.isHybrid ? "hybrid" : "keyword")
        key("pending_vectors")
        integer(ranking.pendingCount)
    }

    /// Writes the shortest numbers that give these floats again.
    private mutating func numbers(_ vector: [Float]) {
        raw(Array("[\(vector.lazy.map(\.description).joined(separator: ","))]".utf8))
    }

    mutating func base64(_ content: [UInt8]) {
        let quote = [UInt8(ascii: "\"")]
        raw(quote + [UInt8](Data(content).base64EncodedData()) + quote)
    }
}
