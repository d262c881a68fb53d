// The conversion of a call's arguments to the types in the tool's schema. It runs before every handler.

import JSON
import Operations

/// The arguments of a tool call, each with the type that the tool's schema gives it.
public struct ToolArguments: Sendable {
    private static let namedMax = 8

    public private(set) var values = JSONObject()
    /// Names the arguments that the tool does not know. They do not fail the call, because v0.6.3 accepts them.
    public private(set) var warning: String?

    /// Converts the arguments of a `tools/call` request.
    public init(of request: RPCMessage) throws {
        var capabilities = ServerCapabilities()
        capabilities.profile = .all
        try self.init(request.arguments(), for: capabilities.tool(of: request))
    }

    /// A bulk removal gets no conversion and takes no unknown argument, because a wrong guess could remove too much.
    init(_ given: JSONObject, for tool: Tool) throws(CallFailure) {
        var unknown: [String] = []
        let accepted = tool.accepted
        for member in given.members {
            if member.key == Property.idempotencyKey.name {
                values[member.key] = member.value
            } else if let property = accepted.first(where: { $0.name == member.key }) {
                values[member.key] =
                    if tool.effect == .removesMatching { try property.checked(member.value) } else {
                        try property.converted(member.value)
                    }
            } else if tool.effect == .removesMatching || (tool.isPlain && !member.value.isNull) {
                throw CallFailure("unknown argument '\(Validation.shortened(member.key))'; \(tool.usage)")
            } else if !member.value.isNull {
                unknown.append(member.key)
            }
        }
        guard !unknown.isEmpty else { return }
        let names = unknown.prefix(Self.namedMax).map { "'\(Validation.shortened($0))'" }.joined(separator: ", ")
        let rest = unknown.count > Self.namedMax ? " and \(unknown.count - Self.namedMax) more" : ""
        warning = "ignored the unknown argument\(unknown.count > 1 ? "s" : "") \(names)\(rest); \(tool.usage)"
    }
}

extension Property {
    /// Returns the value in this argument's type, or nil if it stands for no value. Clients send numbers, lists and
    /// objects as JSON text, and models fill the arguments that they do not need with blanks.
    func converted(_ given: JSONValue) throws(CallFailure) -> JSONValue? {
        if given.isNull || (given.isBlank && !(isRequired && type == "string")) { return nil }
        let value = type == "string" && !acceptsList ? given : given.decoded
        if value.isNull { return nil }
        let result: JSONValue?
        switch type {
        case _ where type == "array" || acceptsList:
            guard let texts = given.asTexts else { throw mismatch(given) }
            let filled = texts.filter { !$0.isBlank }
            return filled.isEmpty && !texts.isEmpty ? nil : .array(filled)
        case "string":
            guard let text = value.asText else { throw mismatch(given) }
            let lowered = WrittenText.trimmed(text).lowercased()
            return try checked(.string(knownValues.contains(lowered) ? lowered : text))
        case "integer": result = value.asInteger
        case "number": result = value.doubleValue == nil ? nil : value
        case "boolean": result = value.asFlag
        default:
            // Some languages encode an empty map as an empty array.
            if value == [] { return nil }
            result = value.objectValue == nil ? nil : value
        }
        guard let result else { throw mismatch(given) }
        return try checked(result)
    }

    /// Returns the value if it already has this argument's type. In JSON Schema, 9.0 is an integer.
    func checked(_ value: JSONValue) throws(CallFailure) -> JSONValue {
        switch (type, value) {
        case ("string", .string(let text)):
            if allowsOtherValues || knownValues.contains(text) { return value }
            let choices = knownValues.joined(separator: ", ")
            throw CallFailure("invalid \(name): \(Validation.shortened(text)); use one of \(choices)")
        case ("integer", _):
            guard let integer = value.asInteger else { break }
            if isSigned || (integer.integerValue ?? 0) >= 0 { return integer }
            throw CallFailure("\(name) must not be negative; nothing was done")
        case ("number", _) where value.doubleValue != nil: return value
        case ("array", .array(let members)) where members.allSatisfy({ $0.stringValue != nil }): return value
        case ("boolean", .bool), ("object", .object): return value
        default: break
        }
        throw mismatch(value)
    }

    private func mismatch(_ value: JSONValue) -> CallFailure {
        let expected = type == "array" ? "array of strings" : acceptsList ? "string or array of strings" : type
        return CallFailure(
            "\(name) must be of type \(expected), not \(Validation.shortened(value.text)); nothing was done")
    }
}

extension JSONValue {
    /// Above this size, a `Double` may differ from the digits that were sent.
    private static let exactMax = 0x1p53

    fileprivate var isBlank: Bool { stringValue.map { WrittenText.trimmed($0).isEmpty } ?? false }

    /// The value that a string holds as JSON text, or else the value itself.
    var decoded: JSONValue {
        guard let text = stringValue else { return self }
        // Most strings are not meant as JSON.
        do { return try JSONValue.parse(text) } catch { return self }
    }

    var asInteger: JSONValue? {
        switch self {
        case .integer, .unsigned: self
        case .double(let number): Int64(exactly: number).map { .integer($0) }
        default: nil
        }
    }

    fileprivate var asText: String? {
        switch self {
        case .string(let string): string
        case .integer, .unsigned: text
        case .double(let number) where abs(number) < Self.exactMax: (asInteger ?? self).text
        default: nil
        }
    }

    fileprivate var asFlag: JSONValue? {
        switch WrittenText.trimmed(asText ?? text).lowercased() {
        case "true", "1": .bool(true)
        case "false", "0": .bool(false)
        default: nil
        }
    }

    /// The members of a list, as strings. A single text is a list of one, unless it looks like a malformed list.
    fileprivate var asTexts: [JSONValue]? {
        guard let members = decoded.arrayValue?.filter({ !$0.isNull }) else {
            guard let single = asText else { return nil }
            let isMalformed = WrittenText.trimmed(single).hasPrefix("[") && single.contains { "\"',".contains($0) }
            return isMalformed ? nil : [.string(single)]
        }
        let texts = members.compactMap(\.asText)
        return texts.count == members.count ? texts.map { .string($0) } : nil
    }
}
