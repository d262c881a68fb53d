import JSON
import Operations

/// A JSON-RPC error object.
public struct RPCError: Error, Sendable {
    /// The standard JSON-RPC error codes, followed by those that MCP adds.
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
    /// The id recovered from a request that failed to parse.
    var requestID: JSONValue?

    public init(_ code: Code, _ message: String, data: JSONValue? = nil) {
        self.code = code
        self.message = message
        self.data = data
    }

    /// Encodes the error as a reply.
    /// - Parameter id: The request's id, or nil if the request could not be parsed.
    public func reply(to id: JSONValue?) -> [UInt8] {
        let error: JSONValue = ["code": .count(code.rawValue), "message": .string(message)]
        return RPCMessage.reply(id: id ?? requestID, "error", error.adding("data", data))
    }
}

/// A parsed JSON-RPC request or notification.
public struct RPCMessage: Sendable {
    /// The request id, or nil for a notification. Ids restart in every session, so they only match a reply to its
    /// request and cannot identify a retry.
    public let id: JSONValue?
    public let method: String
    public let parameters: JSONValue
    let rpcVersion: String
    /// Whether `arguments` or `dry_run` appears next to `params` instead of inside it, where it would have no effect.
    let hasMisplacedArguments: Bool

    /// Parses one message. As in v0.6.3, valid JSON that is not a request is also a parse error.
    public init(parsing bytes: [UInt8]) throws(RPCError) {
        guard let text = WrittenText.utf8(bytes) else { throw RPCError(.parse, "parse error: \(WrittenText.notUTF8)") }
        let document: JSONValue
        do {
            document = try JSONValue.parse(text)
        } catch {
            var failure = RPCError(.parse, "parse error: \(error)")
            failure.requestID = Self.id(despiteLoneSurrogatesIn: text)
            throw failure
        }
        if case .array = document {
            throw RPCError(
                .parse,
                "parse error: a batch needs MCP 2025-03-26, 1 to \(RPCBatch.messagesMax) messages and no "
                    + "Idempotency-Key header; send each message alone")
        }
        // The handler checks the arguments, because a model reads their failure only as the result of its tool.
        if let problem = CombiningMarks.problem(in: document, named: "the message", except: ["arguments"]) {
            var failure = RPCError(.invalidRequest, problem)
            failure.requestID = document["id"]
            throw failure
        }
        guard let version = document["jsonrpc"]?.stringValue, let method = document["method"]?.stringValue else {
            var failure = RPCError(
                .parse, "parse error: a request must be an object with the string fields `jsonrpc` and `method`")
            // The id of a response does not belong to any request of the client.
            if document["result"] == nil, document["error"] == nil { failure.requestID = document["id"] }
            throw failure
        }
        id = document["id"].flatMap { $0.isNull ? nil : $0 }
        self.method = method
        parameters = document["params"] ?? .null
        hasMisplacedArguments = document["arguments"] != nil || document.asksForDryRun
        rpcVersion = version
    }

    /// Returns the arguments of a tool or prompt. Null counts as empty, because clients encode an absent map that way.
    func arguments() throws(RPCError) -> JSONObject {
        guard let value = parameters["arguments"], !value.isNull else { return JSONObject() }
        guard let object = value.objectValue else {
            let hint = value.stringValue == nil ? "" : ", not a string"
            throw RPCError(.invalidParameters, "arguments must be an object\(hint); nothing was done")
        }
        return object
    }

    /// Recovers the id of a request that contains a lone surrogate, which JavaScript produces when it truncates a
    /// string. The client would otherwise wait forever for a reply with that id.
    private static func id(despiteLoneSurrogatesIn bytes: [UInt8]) -> JSONValue? {
        var plain = bytes
        for index in bytes.indices.dropFirst() where bytes[index] == UInt8(ascii: "u") {
            if bytes[index - 1] == UInt8(ascii: "\\") { plain[index] = UInt8(ascii: "n") }
        }
        // The error that is being answered already says why the message is invalid.
        do { return plain == bytes ? nil : try JSONValue.parse(plain)["id"] } catch { return nil }
    }

    /// Encodes a request, or a notification if `id` is nil.
    public static func encoded(id: JSONValue?, _ method: String, _ parameters: JSONValue) -> [UInt8] {
        let message: JSONValue = ["jsonrpc": "2.0", "method": .string(method), "params": parameters]
        return message.adding("id", id).encoded()
    }

    /// Encodes a reply with its fields in the same order as v0.6.3, because scripts match on that order.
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
