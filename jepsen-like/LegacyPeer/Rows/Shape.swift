// Reads typed fields from JSON as strictly as the decoder of v0.6.3 does.
//
// Only types are checked here; `Rules` checks the values.

import JSON

/// An error for valid JSON that does not have the expected structure. One such element fails the whole request.
struct ShapeError: Error, CustomStringConvertible {
    var path: String
    var reason: String
    var description: String { path.isEmpty ? reason : "\(path): \(reason)" }
}

/// The members of one JSON object, with the object's path for error messages.
struct Fields {
    typealias Reader<Value> = (JSONValue, String) throws(ShapeError) -> Value

    private let object: JSONObject
    private let path: String

    init(_ value: JSONValue, at path: String) throws(ShapeError) {
        guard let object = value.objectValue else { throw Read.mismatch(value, "an object", path) }
        self.object = object
        self.path = path
    }

    private func fieldPath(_ key: String) -> String { path.isEmpty ? key : "\(path).\(key)" }

    /// Reads a field that must be present. Null is passed to `read` like any other value.
    func required<Value>(_ key: String, _ read: Reader<Value>) throws(ShapeError) -> Value {
        guard let value = object[key] else { throw ShapeError(path: path, reason: "missing field `\(key)`") }
        return try read(value, fieldPath(key))
    }

    /// Reads an optional field, treating null as absent.
    func optional<Value>(_ key: String, _ read: Reader<Value>) throws(ShapeError) -> Value? {
        guard let value = object[key], !value.isNull else { return nil }
        return try read(value, fieldPath(key))
    }

    /// Reads a field that has a default when absent. Null does not select the default.
    func defaulted<Value>(_ key: String, _ fallback: Value, _ read: Reader<Value>) throws(ShapeError) -> Value {
        guard let value = object[key] else { return fallback }
        return try read(value, fieldPath(key))
    }
}

enum Read {
    static func mismatch(_ value: JSONValue, _ expected: String, _ path: String) -> ShapeError {
        ShapeError(path: path, reason: "invalid type: \(value.kindName), expected \(expected)")
    }

    static func any(_ value: JSONValue, _ path: String) throws(ShapeError) -> JSONValue { value }

    static func string(_ value: JSONValue, _ path: String) throws(ShapeError) -> String {
        guard let text = value.stringValue else { throw mismatch(value, "a string", path) }
        return text
    }

    static func bool(_ value: JSONValue, _ path: String) throws(ShapeError) -> Bool {
        guard let flag = value.boolValue else { throw mismatch(value, "a boolean", path) }
        return flag
    }

    static func integer(_ value: JSONValue, _ path: String) throws(ShapeError) -> Int {
        guard let number = value.integerValue else { throw mismatch(value, "i64", path) }
        return number
    }

    /// Reads a 32-bit integer, the type of priorities in v0.6.3.
    static func smallInteger(_ value: JSONValue, _ path: String) throws(ShapeError) -> Int {
        guard let number = value.integerValue, Int32(exactly: number) != nil else { throw mismatch(value, "i32", path) }
        return number
    }

    /// Reads a floating-point number, also accepting an integer.
    static func number(_ value: JSONValue, _ path: String) throws(ShapeError) -> Double {
        guard let number = value.doubleValue else { throw mismatch(value, "f64", path) }
        return number
    }

    static func tier(_ value: JSONValue, _ path: String) throws(ShapeError) -> PeerTier {
        let name = try string(value, path)
        guard let tier = PeerTier(rawValue: name) else {
            throw ShapeError(path: path, reason: "unknown variant `\(name)`, expected one of `short`, `mid`, `long`")
        }
        return tier
    }

    /// Returns a reader for an array whose elements are read by `element`.
    static func list<Value>(_ element: @escaping Fields.Reader<Value>) -> Fields.Reader<[Value]> {
        { (value, path) throws(ShapeError) in
            guard let elements = value.arrayValue else { throw mismatch(value, "a sequence", path) }
            var result: [Value] = []
            result.reserveCapacity(elements.count)
            for (index, value) in elements.enumerated() { result.append(try element(value, "\(path)[\(index)]")) }
            return result
        }
    }

    static func strings(_ value: JSONValue, _ path: String) throws(ShapeError) -> [String] {
        try list(string)(value, path)
    }
}
