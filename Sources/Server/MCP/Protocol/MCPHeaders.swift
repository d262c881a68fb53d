import Foundation
import HTTPServer
import JSON
import Operations

/// The Streamable HTTP headers, which mirror parts of the body for proxies, and Mneme's own MCP header.
public enum MCPHeaders {
    /// The header on every MCP response, which lets a client distinguish it from a proxy's error page.
    public static let outcome = "x-mneme-mcp"

    /// The values of the `outcome` header, which indicate whether to retry.
    public enum Outcome: String, Sendable {
        case answered
        /// Nothing was done. Another node or a later attempt may succeed.
        case unavailable
        /// A retry may succeed, but the write may already have taken effect.
        case unknown
    }

    private static let encoding = (prefix: "=?base64?", suffix: "?=")

    /// Returns the headers that a client must send with this request.
    public static func requiredHeaders(for request: RPCMessage) -> [(name: String, value: String)] {
        guard request.isStateless else { return [] }
        var headers = [("MCP-Protocol-Version", ProtocolVersion.stateless), ("Mcp-Method", request.method)]
        if let name = subject(of: request) {
            headers.append(("Mcp-Name", encoding.prefix + Data(name.utf8).base64EncodedString() + encoding.suffix))
        }
        return headers
    }

    /// Returns the trace context in a message's `_meta` as headers. Stdio has no other way to send it.
    public static func traceContext(in body: [UInt8]) -> APIHeaders {
        var headers = APIHeaders([APIHeaders.Field]())
        guard Data(body).range(of: Data("traceparent".utf8)) != nil else { return headers }
        let meta: JSONValue?
        // The handler of the message reports that it is invalid.
        do { meta = try RPCMessage(parsing: body).parameters["_meta"] } catch { return headers }
        for name in ["traceparent", "tracestate"] { headers[name] = meta?[name]?.stringValue }
        return headers
    }

    static func check(_ headers: APIHeaders, against request: RPCMessage) throws(RPCError) {
        let version = headers["mcp-protocol-version"]
        guard request.isStateless else {
            // After a handshake, some clients send a different version than the negotiated one, or none.
            guard let version, request.method != "initialize", !ProtocolVersion.withHandshake.contains(version) else {
                return
            }
            throw version == ProtocolVersion.stateless
                ? RPCMessage.missingMeta("protocolVersion") : ProtocolVersion.unsupported(version)
        }
        guard let requested = request.meta("protocolVersion")?.stringValue else { return }
        // Some clients leave an older version in the header. Both versions are supported, so the body takes precedence.
        let isMixed = ProtocolVersion.withHandshake.contains(version ?? "")
        var expected = [("Mcp-Method", request.method), ("Mcp-Name", subject(of: request))]
        if !isMixed { expected.append(("MCP-Protocol-Version", requested)) }
        for case (let name, let value?) in expected where !isMixed || headers[name] != nil {
            guard headers.count(name) == 1, headers[name].flatMap(decoded) == Array(value.utf8) else {
                throw RPCError(.headerMismatch, "the header \(name) is missing, or differs from the body")
            }
        }
    }

    private static func subject(of request: RPCMessage) -> String? {
        switch request.method {
        case "tools/call", "prompts/get": request.parameters["name"]?.stringValue
        case "resources/read": request.parameters["uri"]?.stringValue
        default: nil
        }
    }

    private static func decoded(_ value: String) -> [UInt8]? {
        guard value.hasPrefix(encoding.prefix), value.hasSuffix(encoding.suffix) else { return Array(value.utf8) }
        let digits = value.dropFirst(encoding.prefix.count).dropLast(encoding.suffix.count)
        return Data(base64Encoded: String(digits)).map { Array($0) }
    }
}
