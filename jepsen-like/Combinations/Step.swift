import JSON

/// A call of a route or an MCP tool.
struct Request: CustomStringConvertible {
    static let export = Request("export", "GET", "/api/v1/export")

    /// What the request does, on any interface. Failures are grouped by it.
    var name: String
    var method: String
    var target: String
    var body: JSONValue?
    var headers: [(String, String)] = []

    init(_ name: String, _ method: String, _ target: String, _ body: JSONValue? = nil) {
        (self.name, self.method, self.target, self.body) = (name, method, target, body)
    }

    init(_ name: String, rpc method: String, _ parameters: JSONValue, profile: String = "all") {
        let message: JSONValue = ["jsonrpc": "2.0", "id": 1, "method": .string(method), "params": parameters]
        self.init(name, "POST", "/mcp?profile=\(profile)", message)
    }

    init(_ name: String, tool: String, _ arguments: JSONValue) {
        let profile = tool.hasPrefix("memory_") ? "all" : "agent"
        self.init(name, rpc: "tools/call", ["name": .string(tool), "arguments": arguments], profile: profile)
    }

    /// The body of a route, or the arguments of a tool.
    var arguments: JSONValue {
        get { body?["params"]?["arguments"] ?? body ?? [:] }
        set { body = body?["params"].flatMap { body?.adding("params", $0.adding("arguments", newValue)) } ?? newValue }
    }

    func header(_ name: String) -> String? { headers.first { $0.0 == name }?.1 }

    func with(_ header: String, _ value: String) -> Request {
        var request = self
        request.headers.append((header, value))
        return request
    }

    var description: String { "\(method) \(target) \((body?["params"] ?? body)?.text ?? "")" }
}

/// One action of a sequence. The ids that it creates depend only on its number, so that other steps can be left out.
struct Step: CustomStringConvertible {
    enum Action {
        case read(Request)
        case write(Request)
        /// Sends a write twice with one idempotency key.
        case retriedWrite(Request)
        /// Recalls often enough to raise priorities.
        case recallOften(Request)
        case removal(dryRun: Request, Request)
        /// Reverts to the version at this position in the history, newest first.
        case revert(id: String, position: Int)
        case undo(Agent, sinceStep: Int, namespace: String?)
        /// Erases a memory or an approval request.
        case erase(id: String)
        case eraseRecords(namespace: String)
        case wait(seconds: Int64)
        case place(SubtreeMove)
    }

    var number: Int
    var agent: Agent
    var action: Action

    var description: String { "\(number). \(agent): \(action)" }
}

/// A broken property.
struct Violation: Error {
    /// The property and the way in which it broke, without ids or markers.
    var kind: String
    var detail: String

    init(_ kind: String, _ detail: String) { (self.kind, self.detail) = (kind, detail) }
}

extension JSONValue {
    func string(_ key: String) -> String { self[key]?.stringValue ?? "" }
    func list(_ key: String) -> [JSONValue] { self[key]?.arrayValue ?? [] }
}
