import JSON

/// Reads the fields of responses, and builds requests.
extension JSONValue {
    /// Reads a field of a response. A missing field reads as empty.
    package func string(_ key: String) -> String { self[key]?.stringValue ?? "" }
    package func integer(_ key: String) -> Int { self[key]?.integerValue ?? 0 }
    package func rows(_ key: String) -> [JSONValue] { self[key]?.arrayValue ?? [] }

    /// Returns an object with only these fields.
    package func keeping(_ keys: String...) -> JSONValue { keys.reduce([:]) { $0.adding($1, self[$1]) } }

    package func removing(_ key: String) -> JSONValue {
        guard var object = objectValue else { return self }
        object[key] = nil
        return .object(object)
    }

    /// Builds an object from the fields that are not nil.
    package static func present(_ members: KeyValuePairs<String, JSONValue?>) -> JSONValue {
        members.reduce([:]) { $0.adding($1.key, $1.value) }
    }

    package static func optional(_ text: String?) -> JSONValue? { text.map { .string($0) } }

    /// Returns one line of JSON with these fields first, in this order, followed by all others.
    package func text(inOrder keys: [String]) -> String {
        let others = objectValue?.members.map(\.key).filter { !keys.contains($0) } ?? []
        let members = (keys + others).compactMap { key in self[key].map { "\(JSONValue.string(key).text):\($0.text)" } }
        return "{" + members.joined(separator: ",") + "}"
    }
}
