/// Shorthands for building documents.
extension JSONValue {
    package static func count(_ value: Int) -> JSONValue { .integer(Int64(value)) }
    package static func strings(_ values: [String]) -> JSONValue { .array(values.map { .string($0) }) }
    package static func nullable(_ value: String?) -> JSONValue { value.map { .string($0) } ?? .null }

    /// nil becomes null.
    package static func number(_ value: UInt64?) -> JSONValue {
        value.map { value in Int64(exactly: value).map { .integer($0) } ?? .unsigned(value) } ?? .null
    }

    /// This object with one more member, unless that is nil.
    package consuming func adding(_ key: String, _ value: JSONValue?) -> JSONValue {
        guard let value, var object = objectValue else { return self }
        object[key] = value
        return .object(object)
    }
}
