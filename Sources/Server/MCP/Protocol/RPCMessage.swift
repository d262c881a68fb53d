// JSON-RPC 2.0 as MCP uses it: one request or notification in, one reply out, and no batches.

import JSON

public struct RPCError: Error, Sendable {
    public enum Code: Int, Sendable {
        case parse = -32_700
        case invalidRequest = -32_600
        case unknownMethod = -32_601
        case invalidParameters = -32_602
        case failed = -32_603
        case unknownResource = -32_002
        case headerMismatch = -32_020
        case unsupportedVersion = -32_022
    }

    public var code: Code
    public var message: String
    var data: JSONValue?
    /// The id of a request that could be read but for one of its texts.
    var requestID: JSONValue?

    public init(_ code: Code, _ message: String, data: JSONValue? = nil) {
        self.code = code
        self.message = message
        self.data = data
    }

    /// - Parameter id: nil when the request could not be read.
    public func reply(to id: JSONValue?) -> [UInt8] {
        let error: JSONValue = ["code": .count(code.rawValue), "message": .string(message)]
        return RPCMessage.reply(id: id ?? requestID, "error", error.adding("data", data))
    }
}

public struct RPCMessage: Sendable {
    /// nil for a notification. Ids begin again in every session, so nothing but the reply may depend on one.
    public let id: JSONValue?
    public let method: String
    public let parameters: JSONValue
    let rpcVersion: String
    /// Whether `arguments` or `dry_run` stands beside `params`, where it has no effect.
    let hasMisplacedArguments: Bool

    /// - Throws: a parse error also for JSON that is no request, as in v0.6.3.
    public init(parsing bytes: [UInt8]) throws(RPCError) {
        let document: JSONValue
        do {
            document = try JSONValue.parse(bytes.starts(with: [0xef, 0xbb, 0xbf]) ? Array(bytes[3...]) : bytes)
        } catch {
            var failure = RPCError(.parse, "parse error: \(error)")
            failure.requestID = Self.id(despiteHalfCharactersIn: bytes)
            throw failure
        }
        if case .array = document { throw RPCError(.parse, "parse error: batches are not supported") }
        guard let version = document["jsonrpc"]?.stringValue, let method = document["method"]?.stringValue else {
            throw RPCError(.parse, "parse error: a request is an object with the strings `jsonrpc` and `method`")
        }
        id = document["id"].flatMap { $0.isNull ? nil : $0 }
        self.method = method
        parameters = document["params"] ?? .null
        hasMisplacedArguments = document["arguments"] != nil || document.asksForDryRun
        rpcVersion = version
    }

    /// The arguments of a tool or prompt. Null counts as none, because clients encode an absent map that way.
    func arguments() throws(RPCError) -> JSONObject {
        guard let value = parameters["arguments"], !value.isNull else { return JSONObject() }
        guard let object = value.objectValue else {
            let hint = value.stringValue == nil ? "" : ", not a string"
            throw RPCError(.invalidParameters, "arguments must be an object\(hint); nothing was done")
        }
        return object
    }

    /// JavaScript writes half of a surrogate pair where it cuts a text. Its call waits for a reply with its id.
    private static func id(despiteHalfCharactersIn bytes: [UInt8]) -> JSONValue? {
        var plain = bytes
        for place in bytes.indices.dropFirst() where bytes[place] == UInt8(ascii: "u") {
            if bytes[place - 1] == UInt8(ascii: "\\") { plain[place] = UInt8(ascii: "n") }
        }
        do { return plain == bytes ? nil : try JSONValue.parse(plain)["id"] } catch { return nil }
    }

    /// - Parameter id: nil makes a notification.
    public static func encoded(id: JSONValue?, _ method: String, _ parameters: JSONValue) -> [UInt8] {
        let message: JSONValue = ["jsonrpc": "2.0", "method": .string(method), "params": parameters]
        return message.adding("id", id).encoded()
    }

    /// The members stand in the order of v0.6.3, which scripts match on.
    static func reply(id: JSONValue?, _ key: StaticString, _ value: JSONValue) -> [UInt8] {
        var writer = JSONWriter()
        writer.beginObject()
        writer.key("jsonrpc")
        writer.string("2.0")
        writer.key("id")
        writer.value(id ?? .null)
        writer.key(key)
        writer.value(value)
        writer.endObject()
        return writer.bytes
    }
}
