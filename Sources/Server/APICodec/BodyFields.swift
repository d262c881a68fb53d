import HTTPServer
import JSON
import Operations

// Parsing of JSON request bodies.
//
// Parsing failures (415, 413, 400, 422) are plain text and identify a field by its path.
/// Parses the body of a JSON route.
public enum JSONBody {
    /// The longest list that a body of the ordinary size can hold. No route needs a longer one.
    private static let listItemsMax = APIRequest.bodyBytesMax / 2

    /// Checks the content type and size of the request body, parses it, and checks its strings for combining marks.
    /// - Parameter hint: Advice to include in the error for an oversized body.
    /// - Parameter itemsMax: The most items that a valid body can have (`JSONValue.ElementLimits`).
    /// - Parameter exempt: The members whose values may have any number of combining marks.
    public static func json(
        _ request: APIRequest, hint: String? = nil, verbatim: JSONValue.Verbatim? = nil, itemsMax: Int = .max,
        exempt: [String] = []
    ) throws(APIFailure) -> JSONValue {
        let body = try parsed(request, hint: hint, verbatim: verbatim, itemsMax: itemsMax)
        if let problem = CombiningMarks.problem(in: body, named: "the body", except: exempt) {
            throw .badRequest(problem)
        }
        return body
    }

    private static func parsed(
        _ request: APIRequest, hint: String?, verbatim: JSONValue.Verbatim?, itemsMax: Int
    ) throws(APIFailure) -> JSONValue {
        let bytesMax = request.bodyBytesMax
        guard isJSON(contentType: request.headers["content-type"]) else { throw .contentType }
        if request.bodyExceedsLimit || request.body.count > bytesMax {
            throw .bodyTooLarge(bytesMax: bytesMax, hint: hint)
        }
        guard let text = WrittenText.utf8(request.body) else { throw .encoding }
        let limits = JSONValue.ElementLimits(perContainer: listItemsMax, total: itemsMax)
        do throws(JSONValue.LimitedParseError) {
            return try JSONValue.parse(text, verbatim: verbatim, within: limits)
        } catch {
            switch error {
            case .syntax(let error): throw .syntax(error)
            case .containerTooLong(let key):
                let name = key.map(Validation.shortened) ?? "the body"
                let vectors = name.hasPrefix("vector") ? "; a vector has 1 to \(RecordLimits.dimensionMax) numbers" : ""
                throw APIFailure(response: .text(400, "\(name) has more than \(listItemsMax) items\(vectors)"))
            case .tooManyElements:
                let message = "the body has more numbers and fields than a valid request can; send fewer at once"
                throw APIFailure(response: .text(413, message))
            }
        }
    }

    /// Returns whether the content type is `application/json` or `application/<x>+json`, with any parameters.
    public static func isJSON(contentType: String?) -> Bool {
        guard let contentType else { return false }
        let essence = contentType.utf8.prefix { $0 != UInt8(ascii: ";") }
        let bytes = essence.filter { $0 != UInt8(ascii: " ") && $0 != UInt8(ascii: "\t") }.map(ASCII.lowercased)
        let prefix = Array("application/".utf8)
        guard bytes.starts(with: prefix) else { return false }
        let subtype = bytes.dropFirst(prefix.count)
        return subtype.elementsEqual("json".utf8)
            || (subtype.count > 5 && subtype.suffix(5).elementsEqual("+json".utf8))
    }
}

/// The body and query fields that are trimmed. Their values are compared as names, so invisible surrounding whitespace
/// must not be part of them.
public enum TrimmedFields {
    public static let names: Set<String> = [
        "namespace", "parent", "parent_namespace", "to_namespace", "namespace_filter", "namespace_prefix", "as_agent",
        "tags", "title",
    ]
}

/// Typed access to the fields of one JSON object in a request body, as strict as v0.6.3.
///
/// Unknown fields are ignored, and null counts as absent. No type is coerced, except an integer to a float.
public struct BodyFields {
    private let object: JSONObject
    /// The object's JSON path for error messages: empty at the root, or for example `[3]` inside an array.
    private let location: String

    /// - Throws: A 422 failure if the value is not an object.
    public init(_ value: JSONValue, location: String = "") throws(APIFailure) {
        guard case .object(let object) = value else {
            throw .shape((location.isEmpty ? "" : "\(location): ") + BodyFields.mismatch(value, expected: "an object"))
        }
        self.object = object
        self.location = location
    }

    public var keys: [String] { object.members.map(\.key) }

    /// Returns the raw value of a field, distinguishing an absent field (nil) from JSON null.
    public func value(_ key: String) -> JSONValue? { object[key] }

    /// Returns a string field, or throws if it is missing or has another type.
    public func requiredText(_ key: String) throws(APIFailure) -> String {
        guard let value = object[key] else {
            throw .shape((location.isEmpty ? "" : "\(location): ") + "missing field `\(key)`")
        }
        return try text(value, key)
    }
    /// Returns a string field, or `fallback` if it is absent.
    public func text(_ key: String, default fallback: String) throws(APIFailure) -> String {
        try optionalText(key) ?? fallback
    }
    /// Returns a string field, or nil if it is absent.
    public func optionalText(_ key: String) throws(APIFailure) -> String? {
        guard let value = present(key) else { return nil }
        return try text(value, key)
    }

    /// Returns a time normalized to its stored format. Unparsable text is returned unchanged, so that validation
    /// reports it later in the order of v0.6.3.
    public func storedTime(_ key: String) throws(APIFailure) -> String? {
        try optionalText(key).map { WrittenTime($0)?.text ?? $0 }
    }
    /// Returns a required time field, normalized if it can be parsed and unchanged otherwise.
    public func requiredStoredTime(_ key: String) throws(APIFailure) -> String {
        let text = try requiredText(key)
        return WrittenTime(text)?.text ?? text
    }
    /// Returns a normalized time for a field that is not validated later. Returns nil for empty text, and throws a 400
    /// failure for unparsable text.
    /// - Parameter isEnd: Whether a date without a time means the end of that day.
    public func time(_ key: String, isEnd: Bool = false) throws(APIFailure) -> String? {
        guard let text = try optionalText(key) else { return nil }
        return try QueryParameters.time(text, key, isEnd: isEnd)
    }

    /// Returns a tier field, or `fallback` if it is absent.
    public func tier(_ key: String, default fallback: Tier) throws(APIFailure) -> Tier {
        try optionalTier(key) ?? fallback
    }
    /// Returns a tier field, or nil if it is absent.
    public func optionalTier(_ key: String) throws(APIFailure) -> Tier? {
        guard let value = present(key) else { return nil }
        return try tier(value, key)
    }

    /// Returns an integer field that must fit in 32 bits, or `fallback` if it is absent.
    public func integer32(_ key: String, default fallback: Int) throws(APIFailure) -> Int {
        try optionalInteger32(key) ?? fallback
    }
    /// Returns an integer field that must fit in 32 bits, or nil if it is absent.
    public func optionalInteger32(_ key: String) throws(APIFailure) -> Int? {
        guard let value = present(key) else { return nil }
        return try integer32(value, key)
    }
    /// Returns an integer field that must fit in 64 bits, or nil if it is absent.
    public func optionalInteger64(_ key: String) throws(APIFailure) -> Int64? {
        guard let value = present(key) else { return nil }
        guard case .integer(let number) = value else { throw mismatch(value, key, expected: "i64") }
        return number
    }
    /// Returns a Boolean field, or nil if it is absent.
    public func optionalBool(_ key: String) throws(APIFailure) -> Bool? {
        guard let value = present(key) else { return nil }
        guard case .bool(let flag) = value else { throw mismatch(value, key, expected: "a boolean") }
        return flag
    }
    /// Returns a non-negative integer field clamped to `Int.max`, or nil if it is absent.
    public func optionalUnsigned(_ key: String) throws(APIFailure) -> Int? {
        guard let value = present(key) else { return nil }
        switch value {
        case .integer(let number) where number >= 0: return Int(number)
        // Every caller clamps the value to a much lower limit.
        case .unsigned: return Int.max
        default: throw mismatch(value, key, expected: "usize")
        }
    }

    /// Returns a numeric field, or `fallback` if it is absent.
    public func double(_ key: String, default fallback: Double) throws(APIFailure) -> Double {
        try optionalDouble(key) ?? fallback
    }
    /// Returns a numeric field, or nil if it is absent.
    public func optionalDouble(_ key: String) throws(APIFailure) -> Double? {
        guard let value = present(key) else { return nil }
        guard let number = value.doubleValue else { throw mismatch(value, key, expected: "f64") }
        return number
    }

    /// Returns the failure that reports a required field as missing.
    public func missing(_ key: String) -> APIFailure {
        .shape((location.isEmpty ? "" : "\(location): ") + "missing field `\(key)`")
    }

    /// Returns a required field that has two accepted names. `key` takes precedence.
    public func requiredText(_ key: String, or other: String) throws(APIFailure) -> String {
        if let found = try optionalText(key) { return found }
        if let found = try optionalText(other) { return found }
        throw missing(key)
    }

    /// Returns an array of strings, or throws if the field is missing or has another type.
    public func requiredTexts(_ key: String) throws(APIFailure) -> [String] {
        guard let value = object[key] else { throw missing(key) }
        return try texts(value, key)
    }

    /// Returns the elements of an array field without checking their types.
    public func elements(_ key: String, isRequired: Bool) throws(APIFailure) -> [JSONValue] {
        guard let value = isRequired ? object[key] : present(key) else {
            if isRequired { throw missing(key) }
            return []
        }
        guard case .array(let elements) = value else { throw mismatch(value, key, expected: "a sequence") }
        return elements
    }

    /// Returns an array of strings, which is empty if the field is absent.
    public func texts(_ key: String) throws(APIFailure) -> [String] {
        try optionalTexts(key) ?? []
    }
    /// Returns an array of strings, or nil if the field is absent.
    public func optionalTexts(_ key: String) throws(APIFailure) -> [String]? {
        guard let value = present(key) else { return nil }
        return try texts(value, key)
    }

    /// Returns the raw value of a field, or nil if it is absent or JSON null.
    public func present(_ key: String) -> JSONValue? {
        guard let value = object[key], value != .null else { return nil }
        return value
    }
    private func text(_ value: JSONValue, _ key: String) throws(APIFailure) -> String {
        guard case .string(let text) = value else { throw mismatch(value, key, expected: "a string") }
        return TrimmedFields.names.contains(key) ? WrittenText.trimmed(text) : text
    }
    private func tier(_ value: JSONValue, _ key: String) throws(APIFailure) -> Tier {
        let name = try text(value, key)
        guard let tier = Tier(name: name) else {
            throw .shape("\(path(key)): unknown variant `\(name)`, expected one of `short`, `mid`, `long`")
        }
        return tier
    }
    private func integer32(_ value: JSONValue, _ key: String) throws(APIFailure) -> Int {
        switch value {
        case .integer(let number):
            guard let small = Int32(exactly: number) else {
                throw .shape("\(path(key)): invalid value: integer `\(number)`, expected i32")
            }
            return Int(small)
        case .unsigned(let number):
            throw .shape("\(path(key)): invalid value: integer `\(number)`, expected i32")
        case .null, .bool, .double, .string, .array, .object:
            throw mismatch(value, key, expected: "i32")
        }
    }
    private func texts(_ value: JSONValue, _ key: String) throws(APIFailure) -> [String] {
        guard case .array(let elements) = value else { throw mismatch(value, key, expected: "a sequence") }
        var texts: [String] = []
        texts.reserveCapacity(elements.count)
        let isName = TrimmedFields.names.contains(key)
        for (index, element) in elements.enumerated() {
            let text = try text(element, "\(key)[\(index)]")
            texts.append(isName ? WrittenText.trimmed(text) : text)
        }
        return texts
    }

    private func path(_ key: String) -> String { location.isEmpty ? key : "\(location).\(key)" }

    private func mismatch(_ value: JSONValue, _ key: String, expected: String) -> APIFailure {
        .shape("\(path(key)): \(BodyFields.mismatch(value, expected: expected))")
    }

    /// Describes a type mismatch for an error message, without echoing string values.
    public static func mismatch(_ value: JSONValue, expected: String) -> String {
        let found: String =
            switch value {
            case .null, .array, .object: value.kindName
            case .bool, .integer, .unsigned, .double: "\(value.kindName) `\(value.text)`"
            // Do not echo the string, which may be large or private.
            case .string: "string"
            }
        return "invalid type: \(found), expected \(expected)"
    }
}
