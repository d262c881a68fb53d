/// A JSON value.
///
/// Numbers without a fraction or exponent stay integers if they fit in 64 bits. Object keys are compared bytewise. The
/// type does not depend on Foundation.
public enum JSONValue: Hashable, Sendable {
    case null
    case bool(Bool)
    case integer(Int64)
    /// This case holds only values above `Int64.max`.
    case unsigned(UInt64)
    /// Always finite when it comes from the parser.
    case double(Double)
    case string(String)
    case array([JSONValue])
    case object(JSONObject)
}

extension JSONValue {
    /// The value as an `Int`, if it is an integer that fits.
    public var integerValue: Int? {
        guard case .integer(let value) = self else { return nil }
        return Int(exactly: value)
    }
    /// The value as a `Double`, or nil if it is not a number. Integers are converted.
    public var doubleValue: Double? {
        switch self {
        case .integer(let value): Double(value)
        case .unsigned(let value): Double(value)
        case .double(let value): value
        case .null, .bool, .string, .array, .object: nil
        }
    }
    public var stringValue: String? {
        guard case .string(let value) = self else { return nil }
        return value
    }
    public var boolValue: Bool? {
        guard case .bool(let value) = self else { return nil }
        return value
    }
    public var arrayValue: [JSONValue]? {
        guard case .array(let value) = self else { return nil }
        return value
    }
    public var objectValue: JSONObject? {
        guard case .object(let value) = self else { return nil }
        return value
    }
    public var isNull: Bool { self == .null }

    /// The member of an object; nil for other values and absent keys.
    public subscript(key: String) -> JSONValue? { objectValue?[key] }

    /// The name of this kind of value, for error messages.
    public var kindName: String {
        switch self {
        case .null: "null"
        case .bool: "boolean"
        case .integer, .unsigned: "integer"
        case .double: "floating point"
        case .string: "string"
        case .array: "sequence"
        case .object: "map"
        }
    }
}

// Not `ExpressibleByNilLiteral`: `value == nil` would then compare with JSON null instead of testing for absence.
extension JSONValue: ExpressibleByBooleanLiteral, ExpressibleByIntegerLiteral,
    ExpressibleByFloatLiteral, ExpressibleByStringLiteral, ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral
{
    public init(booleanLiteral value: Bool) { self = .bool(value) }
    public init(integerLiteral value: Int64) { self = .integer(value) }
    public init(floatLiteral value: Double) { self = .double(value) }
    public init(stringLiteral value: String) { self = .string(value) }
    public init(arrayLiteral elements: JSONValue...) { self = .array(elements) }
    /// If a key occurs twice, its last value wins.
    public init(dictionaryLiteral elements: (String, JSONValue)...) {
        var object = JSONObject()
        for (key, value) in elements { object[key] = value }
        self = .object(object)
    }
}
