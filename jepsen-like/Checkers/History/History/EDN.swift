import JSON

/// A value in EDN, the notation in which Jepsen keeps its histories.
///
/// It covers the values that histories use, and their JSON equivalents.
enum EDNValue: Hashable, Sendable {
    case null
    case bool(Bool)
    case integer(Int64)
    /// Only values above `Int64.max`.
    case unsigned(UInt64)
    case double(Double)
    /// Also characters, and numbers that fit neither of the above.
    case string(String)
    /// Without its colon.
    case keyword(String)
    case symbol(String)
    /// A vector or a list: histories mean the same by both.
    case sequence([EDNValue])
    case set([EDNValue])
    case map([Pair])

    struct Pair: Hashable, Sendable {
        var key: EDNValue
        var value: EDNValue
    }

    /// The value of a map under a keyword.
    subscript(keyword: String) -> EDNValue? {
        guard case .map(let pairs) = self else { return nil }
        return pairs.first { $0.key == .keyword(keyword) }?.value
    }

    /// Keywords and symbols become strings, sets arrays. Keys that are no names become their JSON text.
    var json: JSONValue {
        switch self {
        case .null: .null
        case .bool(let flag): .bool(flag)
        case .integer(let number): .integer(number)
        case .unsigned(let number): .unsigned(number)
        case .double(let number): .double(number)
        case .string(let text), .keyword(let text), .symbol(let text): .string(text)
        case .sequence(let elements), .set(let elements): .array(elements.map(\.json))
        case .map(let pairs): .object(JSONObject(pairs.map { ($0.key.name, $0.value.json) }))
        }
    }

    /// A name as it is, anything else as JSON text.
    var name: String {
        let json = json
        return json.stringValue ?? json.text
    }
}
