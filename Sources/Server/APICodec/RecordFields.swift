import Foundation
import HTTPServer
import JSON
import Operations

/// The fields of one object in a request on records. An unknown field is refused, and every failure is a JSON error
/// that names the field by its path.
public struct RecordFields {
    /// The numbers of the largest write's vectors, and a million for its other fields.
    private static let itemsMax = RecordLimits.writeBytesMax / 4 + 1_000_000

    private let object: JSONObject
    /// The path of the object, such as `steps[3]`, or empty for the body.
    private let location: String

    /// Parses the body of a request.
    /// - Parameter verbatim: The field of each step or read that is kept as it was sent. Parsing and writing it again
    ///   would reorder members and round numbers.
    /// - Parameter exempt: The members whose values may have any number of combining marks.
    public init(_ request: APIRequest, verbatim: String? = nil, exempt: [String] = []) throws(APIFailure) {
        let body: JSONValue
        do {
            let kept = verbatim.map { JSONValue.Verbatim(key: $0, depth: 2) }
            body = try JSONBody.json(request, verbatim: kept, itemsMax: Self.itemsMax, exempt: exempt)
        } catch {
            // Only the plain-text errors of v0.6.3 need the form of this API.
            if JSONBody.isJSON(contentType: error.response.headers["content-type"]) { throw error }
            let status = error.response.status
            throw .error(status == 422 ? 400 : status, String(decoding: error.response.body, as: UTF8.self))
        }
        try self.init(body, at: "")
    }

    /// - Parameter location: The path of the value, for error messages.
    public init(_ value: JSONValue, at location: String) throws(APIFailure) {
        guard let object = value.objectValue else {
            throw .badRequest("\(location.isEmpty ? "the body" : location) must be an object")
        }
        self.object = object
        self.location = location
    }

    /// Returns the failure for a field, whose message is the field's path followed by `problem`.
    public func failure(_ name: String, _ problem: String, status: Int = 400) -> APIFailure {
        .error(status, "\(location)\(location.isEmpty ? "" : ".")\(name) \(problem)")
    }

    /// Refuses all other fields.
    public func allow(_ names: [String]) throws(APIFailure) {
        guard let unknown = object.members.first(where: { !names.contains($0.key) }) else { return }
        throw failure(
            Validation.shortened(unknown.key),
            "is an unknown field here; valid fields: \(names.joined(separator: ", "))"
        )
    }

    /// Refuses null in fields whose absence widens a request. Such a null is usually an unset variable of the client.
    public func refuseNull(_ names: String...) throws(APIFailure) {
        guard let name = names.first(where: { object[$0]?.isNull == true }) else { return }
        throw failure(name, "must not be null: give it a value, or omit it")
    }

    /// Returns a converted field, or nil if it is absent or null.
    /// - Parameter expected: What the field must be, for the case that `convert` returns nil.
    public func optional<Value>(
        _ name: String, _ expected: @autoclosure () -> String, _ convert: (JSONValue) -> Value?
    ) throws(APIFailure) -> Value? {
        guard let value = object[name], !value.isNull else { return nil }
        guard let converted = convert(value) else { throw failure(name, "must be \(expected())") }
        return converted
    }

    public func text(_ name: String) throws(APIFailure) -> String? { try optional(name, "a string", \.stringValue) }
    public func flag(_ name: String) throws(APIFailure) -> Bool? { try optional(name, "true or false", \.boolValue) }

    /// Returns a whole number. One that is too large for `Int` counts as the largest, which no store reaches.
    public func count(_ name: String, from least: Int = 0) throws(APIFailure) -> Int? {
        try optional(name, "a whole number, at least \(least)") { value in
            guard let number = value.doubleValue, number >= Double(least), number == number.rounded() else {
                return nil
            }
            return value.integerValue ?? Int(exactly: number) ?? .max
        }
    }

    public func base64(_ name: String) throws(APIFailure) -> [UInt8]? {
        try optional(name, "base64 with padding") { $0.stringValue.flatMap { Data(base64Encoded: $0) }.map(Array.init) }
    }

    /// Returns `vector` or `vectors`, or nil if there is neither.
    public func vectors() throws(APIFailure) -> OwnVectors? {
        let form = "a list of numbers, or base64 of little-endian 32-bit floats"
        let one = try optional("vector", form, Self.floats)
        let many = try optional("vectors", "a list of vectors, each \(form)") { value -> [[Float]]? in
            let all = value.arrayValue?.compactMap(Self.floats)
            return all?.count == value.arrayValue?.count ? all : nil
        }
        guard one == nil || many == nil else { throw failure("vector", "and vectors exclude each other") }
        guard let all = one.map({ [$0] }) ?? many, !all.isEmpty else { return nil }
        do throws(OwnVectors.Invalid) { return try OwnVectors(all) } catch {
            throw failure(one != nil ? "vector" : error.index.map { "vectors[\($0)]" } ?? "vectors", error.message)
        }
    }

    private static func floats(_ value: JSONValue) -> [Float]? {
        if let text = value.stringValue {
            guard let bytes = Data(base64Encoded: text), bytes.count.isMultiple(of: 4) else { return nil }
            return Array(bytes).withUnsafeBytes(VectorBytes.floats)
        }
        let floats = value.arrayValue?.compactMap { $0.doubleValue.map { Float($0) } }
        return floats?.count == value.arrayValue?.count ? floats : nil
    }

    /// Returns the objects of a required list.
    public func objects(_ name: String) throws(APIFailure) -> [RecordFields] {
        guard let list = try optional(name, "a list", \.arrayValue) else { throw failure(name, "is required") }
        guard list.count <= RecordLimits.countMax else {
            throw failure(name, "has \(list.count) items; send at most \(RecordLimits.countMax) at once", status: 413)
        }
        return try list.indices.map { index throws(APIFailure) in try Self(list[index], at: "\(name)[\(index)]") }
    }

    /// Returns a list of labels, in which nil stands for null.
    public func pattern(_ name: String) throws(APIFailure) -> [String?]? {
        let labels = try optional(name, "a list of labels, each a string that is not empty") { value in
            let isValid = value.arrayValue?.allSatisfy { $0.isNull || $0.stringValue?.isEmpty == false }
            return isValid == true ? value.arrayValue?.map(\.stringValue) : nil
        }
        try checkSize(of: name, labels ?? [])
        return labels
    }

    /// Returns `space`, which is required.
    /// - Parameter key: The key that shares the size limit with it.
    public func space(key: String = "") throws(APIFailure) -> RecordSpace {
        guard let labels = try labels("space"), !labels.isEmpty else {
            throw failure("space", "is required, as a list of at least one label")
        }
        try checkSize(of: "space and key", labels + [key])
        return RecordSpace(labels)
    }

    /// Returns `space` and `key`, which are required.
    public func name() throws(APIFailure) -> (space: RecordSpace, key: String) {
        guard let key = try text("key") else { throw failure("key", "is required") }
        return (try space(key: key), key)
    }

    /// Returns `space` or `prefix`, with the bounds on keys.
    public func selection() throws(APIFailure) -> RecordSelection {
        func bound(_ name: String) throws(APIFailure) -> String? {
            let key = try text(name)
            try checkSize(of: name, [key])
            return key
        }
        let prefix = try labels("prefix")
        guard try (prefix == nil) != (pattern("space") == nil) else {
            throw failure("space", "or prefix is required, but not both")
        }
        let spaces = if let prefix { RecordSpace(prefix) } else { try space() }
        return try RecordSelection(
            spaces, isPrefix: prefix != nil, keyPrefix: bound("key_prefix") ?? "", keyFrom: bound("key_from") ?? "",
            keyBefore: bound("key_before"))
    }

    /// The same for a removal, in which an empty prefix is a mistake.
    public func removedSelection() throws(APIFailure) -> RecordSelection {
        if try text("key_prefix") == "" {
            throw failure("key_prefix", "must not be empty; omit it to remove every key")
        }
        return try selection()
    }

    /// Returns where results start, from `cursor` or `offset`.
    public func cursor() throws(APIFailure) -> RecordCursor {
        let offset = try count("offset") ?? 0
        let cursor = try optional("cursor", "the cursor of an earlier response, unchanged") { value in
            value.stringValue.flatMap { Data(base64Encoded: $0) }.flatMap { RecordCursor(Array($0)) }
        }
        guard cursor == nil || offset == 0 else { throw failure("offset", "must be omitted when there is a cursor") }
        return cursor ?? RecordCursor(skip: offset)
    }

    private func labels(_ name: String) throws(APIFailure) -> [String]? {
        guard let labels = try pattern(name) else { return nil }
        guard !labels.contains(nil) else { throw failure(name, "must not contain null: each label is a string") }
        return labels.compactMap { $0 }
    }

    private func checkSize(of name: String, _ texts: [String?]) throws(APIFailure) {
        let bytes = texts.reduce(0) { $0 + ($1?.utf8.count ?? 0) }
        guard bytes > RecordLimits.nameBytesMax else { return }
        throw failure(name, "must have at most \(RecordLimits.nameBytesMax) bytes, not \(bytes)")
    }
}
