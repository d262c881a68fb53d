import Operations

/// Typed access to the query string of a request.
///
/// As in v0.6.3, an error is a plain-text 400 that names the key. Unknown keys are ignored, and a known key that occurs
/// twice is rejected. An empty value does not count as absent.
public struct QueryParameters: Sendable {
    private var pairs: [(key: String, value: String)] = []

    public init(_ raw: String?) {
        guard let raw, !raw.isEmpty else { return }
        for pair in raw.utf8.split(separator: UInt8(ascii: "&")) {
            let key: String
            let value: String
            if let equals = pair.firstIndex(of: UInt8(ascii: "=")) {
                key = PercentEncoding.formDecoded(pair[..<equals])
                value = PercentEncoding.formDecoded(pair[pair.index(after: equals)...])
            } else {
                key = PercentEncoding.formDecoded(pair)
                value = ""
            }
            pairs.append((key, value))
        }
    }

    public var keys: [String] { pairs.map(\.key) }

    /// Returns a parameter's value, or nil if it is absent. A repeated parameter is an error.
    public func text(_ key: String) throws(APIFailure) -> String? {
        var found: String?
        for pair in pairs where pair.key == key {
            if found != nil { throw .query("\(key): duplicate field `\(key)`") }
            found = TrimmedFields.names.contains(key) ? WrittenText.trimmed(pair.value) : pair.value
        }
        return found
    }

    /// Returns a parameter's value, or throws if it is absent or repeated.
    public func requiredText(_ key: String) throws(APIFailure) -> String {
        guard let value = try text(key) else { throw .query("missing field `\(key)`") }
        return value
    }

    /// Returns a time normalized to its stored format, or nil if the value is absent or empty.
    /// - Parameter isEnd: Whether a date without a time means the end of that day.
    public func time(_ key: String, isEnd: Bool = false) throws(APIFailure) -> String? {
        guard let text = try text(key) else { return nil }
        return try QueryParameters.time(text, key, isEnd: isEnd, spaceMayBePlus: true)
    }

    /// Normalizes a time to its stored format. Returns nil for empty text.
    /// - Parameter spaceMayBePlus: Whether form decoding may have turned the `+` of a UTC offset into a space.
    public static func time(
        _ text: String, _ field: String, isEnd: Bool = false, spaceMayBePlus: Bool = false
    ) throws(APIFailure) -> String? {
        if Validation.isBlank(text) { return nil }
        guard let time = WrittenTime(text, spaceMayBePlus: spaceMayBePlus) else {
            throw .badRequest("invalid \(field): \(Validation.timestamp(text, field) ?? "not a valid time")")
        }
        return isEnd ? time.endText : time.text
    }

    /// Returns a non-negative integer parameter clamped to `Int.max`, or nil if it is absent.
    public func unsigned(_ key: String) throws(APIFailure) -> Int? {
        guard let value = try text(key) else { return nil }
        guard let number = UInt64(value) else { throw .query("\(key): \(QueryParameters.reason(value))") }
        // Every caller clamps the value to a much lower limit.
        return Int(clamping: number)
    }

    /// Parses a signed 32-bit integer.
    public func integer(_ key: String) throws(APIFailure) -> Int? {
        guard let value = try text(key) else { return nil }
        guard let number = Int32(value) else { throw .query("\(key): \(QueryParameters.reason(value))") }
        return Int(number)
    }

    /// Parses a finite number.
    public func number(_ key: String) throws(APIFailure) -> Double? {
        guard let value = try text(key) else { return nil }
        guard let number = Double(value), number.isFinite else {
            throw .badRequest("\(key) must be a number, such as 0.5")
        }
        return number
    }

    /// Parses a Boolean, accepting only `true` and `false`.
    public func bool(_ key: String) throws(APIFailure) -> Bool? {
        switch try text(key) {
        case nil: return nil
        case "true": return true
        case "false": return false
        case .some: throw .query("\(key): provided string was not `true` or `false`")
        }
    }

    /// Returns a tier parameter, or nil if it is absent. An unknown tier is an error.
    public func tier(_ key: String) throws(APIFailure) -> Tier? {
        guard let value = try text(key) else { return nil }
        guard let tier = Tier(name: value) else {
            throw .query("\(key): unknown variant `\(value)`, expected one of `short`, `mid`, `long`")
        }
        return tier
    }

    private static func reason(_ value: String) -> String {
        value.isEmpty
            ? "cannot parse integer from empty string" : "invalid number `\(value)`, or out of range"
    }
}
