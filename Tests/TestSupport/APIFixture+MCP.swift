import JSON

@testable import API
@testable import HTTPServer
@testable import MCP

/// Sends JSON-RPC requests to `POST /mcp`.
extension APIFixture {
    static let statelessMeta: JSONValue = [
        "io.modelcontextprotocol/protocolVersion": "2026-07-28", "io.modelcontextprotocol/clientCapabilities": [:],
    ]

    func rpc(
        _ method: String, _ parameters: JSONValue = [:], headers: [(String, String)] = [], at target: String = "/mcp"
    ) async -> APIResponse {
        let body = String(decoding: RPCMessage.encoded(id: 7, method, parameters), as: UTF8.self)
        return await send("POST", target, headers: headers, json: body)
    }

    func stateless(_ method: String, _ given: JSONValue = [:]) async throws -> APIResponse {
        let parameters = given.adding("_meta", Self.statelessMeta)
        let headers = MCPHeaders.requiredHeaders(
            for: try RPCMessage(parsing: RPCMessage.encoded(id: 7, method, parameters)))
        return await rpc(method, parameters, headers: headers.map { ($0.name, $0.value) })
    }
}
