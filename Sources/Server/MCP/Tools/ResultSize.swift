// The size limit of a list result in JSON. Clients refuse a result of more than about 25,000 tokens entirely.

import JSON

extension JSONValue {
    private static let resultBytesMax = 100_000
    /// A list of rows up to this size is only as large as its `limit` asks for, and is left complete.
    private static let smallRowBytes = 1_500
    private static let keptCharactersMin = 200
    private static let rowKeys = ["memories", "results", "archived", "messages"]
    private static let cutHint: JSONValue =
        "long texts were cut to keep the result small; read one with memory_get, or pass full_content: true"

    /// Returns this list result within the size limit. It cuts the longest texts first, and then omits the last rows.
    /// Both are marked.
    var withinSizeLimit: JSONValue {
        guard let key = Self.rowKeys.first(where: { self[$0] != nil }), let whole = self[key]?.arrayValue,
            let largest = whole.map({ $0.encoded().count }).max(), largest > Self.smallRowBytes
        else { return self }
        var result = self
        var rows = whole
        var kept = largest
        while result.pretty.utf8.count > Self.resultBytesMax {
            if kept > Self.keptCharactersMin {
                kept = max(kept * 3 / 4, Self.keptCharactersMin)
                rows = whole.map { $0.cuttingText(to: kept) }
                if rows != whole { result = result.adding("hint", Self.cutHint) }
            } else if rows.count > 1 {
                rows.removeLast(max(1, rows.count / 8))
                result = result.adding("count", .count(rows.count)).adding("truncated", true)
            } else {
                break
            }
            result = result.adding(key, .array(rows))
        }
        return result
    }

    /// The size of the rows of a list without pages, as compact JSON. Indented, they take about twice as much.
    private static let unpagedBytesMax = 1 << 20

    /// Converts the first rows of a list that has no pages, as many as fit in a result.
    static func leading<Row>(_ rows: [Row], _ convert: (Row) -> JSONValue) -> [JSONValue] {
        var kept = [JSONValue]()
        var bytes = 0
        for row in rows {
            let value = convert(row)
            bytes += value.encoded().count
            guard bytes <= unpagedBytesMax else { break }
            kept.append(value)
        }
        return kept
    }

    /// Adds `truncated`, and the total under `key`, if the result has fewer rows than the total.
    func markingCut(to count: Int, of total: Int, as key: String) -> JSONValue {
        count < total ? adding(key, .count(total)).adding("truncated", true) : self
    }

    /// Cuts the content of a memory, or the payload of a message.
    private func cuttingText(to count: Int) -> JSONValue {
        let key = self["content"] == nil ? "payload" : "content"
        guard let scalars = self[key]?.stringValue?.unicodeScalars,
            let end = scalars.index(scalars.startIndex, offsetBy: count, limitedBy: scalars.endIndex),
            end < scalars.endIndex
        else { return self }
        return adding(key, .string(String(scalars[..<end]) + "…")).adding(key + "_truncated", true)
    }
}
