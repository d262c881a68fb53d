import JSON

/// A value in EDN, the notation in which Jepsen stores its histories.
///
/// It covers the values that histories use and converts them to JSON.
enum EDNValue: Hashable, Sendable {
    case null
    case bool(Bool)
    case integer(Int64)
    /// Only values above `Int64.max`.
    case unsigned(UInt64)
    case double(Double)
    /// A string, a character, or a number that fits none of the numeric cases.
    case string(String)
    /// A keyword, without its leading colon.
    case keyword(String)
    case symbol(String)
    /// A vector or a list. Histories do not distinguish the two.
    case sequence([EDNValue])
    case set([EDNValue])
    case map([Pair])

    struct Pair: Hashable, Sendable {
        var key: EDNValue
        var value: EDNValue
    }

    /// Looks up a keyword in a map; nil if it is absent or this value is not a map.
    subscript(keyword: String) -> EDNValue? {
        guard case .map(let pairs) = self else { return nil }
        return pairs.first { $0.key == .keyword(keyword) }?.value
    }

    /// The JSON equivalent. Keywords and symbols become strings, and sets become arrays. Map keys of other types become
    /// their JSON text.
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

    /// The text of a string, keyword or symbol, or the JSON text of any other value.
    var name: String {
        let json = json
        return json.stringValue ?? json.text
    }
}
