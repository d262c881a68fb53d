// TOON, a table format for tool results that uses few tokens.

import JSON
import Operations

enum TOONTable: String {
    case compact = "toon_compact"
    case full = "toon"

    private var columns: [String] {
        switch self {
        case .compact: ["id", "title", "tier", "namespace", "priority", "score", "tags", "agent_id"]
        case .full:
            [
                "id", "title", "tier", "namespace", "priority", "confidence", "score", "access_count", "tags", "source",
                "created_at", "updated_at", "metadata",
            ]
        }
    }

    func text(of result: JSONValue) -> String {
        let keys = [
            "count", "mode", "tokens_used", "budget_tokens", "truncated", "next_offset", "hint", "warning",
            "missing_shards", "shards_skipped",
        ]
        let summary = keys.compactMap { key in result[key].map { "\(key):\(Self.cell($0))" } }
        var text = summary.isEmpty ? "" : summary.joined(separator: "|") + "\n"
        if let standards = result["standards"]?.arrayValue ?? result["standard"].map({ [$0] }) {
            text += Self.table("standards", ["id", "title", "content"], standards)
        }
        let found = (result["memories"] ?? result["results"])?.arrayValue ?? []
        let rows = found.map { $0.adding("path", ShownMemory($0).path.map(JSONValue.string)) }
        let optional = ["superseded_by", "snippet", "path"].filter { column in rows.contains { $0[column] != nil } }
        return text + Self.table("memories", columns + optional, rows)
    }

    private static func table(_ name: String, _ columns: [String], _ rows: [JSONValue]) -> String {
        var text = "\(name)[\(columns.joined(separator: "|"))]:\n"
        for stored in rows {
            let row = stored.adding("title", .string(ShownMemory(stored).title))
            text +=
                columns.map { cell($0 == "agent_id" ? row["metadata"]?[$0] : row[$0]) }.joined(separator: "|") + "\n"
        }
        return text
    }

    private static func cell(_ value: JSONValue?) -> String {
        switch value {
        case nil, .null: ""
        case .bool(let isSet): isSet ? "1" : "0"
        case .string(let text): escaped(text)
        case .array(let members): escaped(members.compactMap(\.stringValue).joined(separator: ","))
        case .object(let object): object.isEmpty ? "" : escaped(object.text)
        case let number?: number.text
        }
    }

    /// Escapes a cell byte by byte. A `|` followed by a combining mark is a different `Character`, but would still end
    /// the cell.
    private static func escaped(_ text: String) -> String {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.utf8.count + 8)
        for byte in text.utf8 {
            switch Unicode.Scalar(byte) {
            case "\\", "|", ":": bytes += [UInt8(ascii: "\\"), byte]
            case "\n": bytes += #"\n"#.utf8
            case "\r": bytes += #"\r"#.utf8
            default: bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
