// The form of a record in an export.
//
// A JSON value is exported as a string, `json`. Tools that read and rewrite the file would otherwise round its numbers
// and reorder its members, and released clients could not parse an export with a very deep value at all.

import APICodec
import JSON
import Operations

extension RecordFields {
    func exportedRecord() throws(APIFailure) -> StoredRecord {
        func time(_ name: String) throws(APIFailure) -> Int64? {
            try optional(name, "a time in RFC 3339 format") { $0.stringValue.flatMap(Timestamp.parse) }
        }
        try allow([
            "space", "key", "json", "bytes", "text", "vectors", "ttl_secs", "version", "created_at", "updated_at",
            "expires_at",
        ])
        if let json = try text("json"), !JSONValue.isOneValue(json) {
            throw failure("json", "must hold one JSON value")
        }
        guard let created = try time("created_at"), let updated = try time("updated_at") else {
            throw failure("created_at", "and updated_at are required")
        }
        if let problem = try CombiningMarks.problem(inText: text("text") ?? "", named: "the text of a record") {
            throw .badRequest(problem)
        }
        var valueBytes = 0
        let (space, key) = try name()
        let content = try content(&valueBytes, jsonName: "json")
        var record = StoredRecord(space, key, content, version: 0, at: updated)
        record.createdNanoseconds = created
        record.expiresNanoseconds = try time("expires_at") ?? record.expiresNanoseconds
        return record
    }
}
