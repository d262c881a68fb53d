// The routes that carry MCP messages. `MemoryAPI` supplies their handler.

import MCP
import Operations

extension Route {
    /// Creates the MCP routes. The required permission depends on the tool, so only the operations check it.
    static func mcp(_ handler: @escaping Handler) -> [Route] {
        let general = Route(
            "POST", MCPHandler.path, .open, handler, optionHeaders: .idempotency, id: "callMCP", tag: .node,
            summary: "Send one MCP message; a notification gets 202, and `subscriptions/listen` gets an event stream",
            query: [
                "profile?": .choice(["core", "full", "team", "all", "agent"]), "tier?": .text, "namespace?": .text,
            ], body: Shapes.call, responses: [200: Shapes.reply])
        let agent = Route(
            "POST", MCPHandler.agentPath, .open, handler, optionHeaders: .idempotency, id: "callAgentMCP", tag: .node,
            summary: "Send one MCP message to the agent tools, in the caller's own and shared namespaces",
            query: ["tier?": .text, "namespace?": .text], body: Shapes.call, responses: [200: Shapes.reply])
        return [general, agent]
    }
}

private enum Shapes {
    static let call: Shape = [
        "jsonrpc": .choice(["2.0"]), "method": .text, "id?": .either(.text, .integer), "params?": .anyObject,
    ]
    static let reply: Shape = [
        "jsonrpc": .choice(["2.0"]), "id?": .anything, "result?": .anyObject, "error?": .anyObject,
    ]
}
