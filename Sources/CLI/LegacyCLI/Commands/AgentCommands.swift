import APICodec
/// Commands about agents, and about actions that wait for their approval.
import ClusterTools
import JSON

enum AgentCommands {
    static let agents = Subcommand(
        "agents", "List the registered agents, or register one", actions: [listAgents, register],
        otherwise: listAgents.handler)

    private static let listAgents = Subcommand("list", "List the registered agents") { call in
        let rows = try await call.store().get("/api/v1/agents").rows("agents")
        let table = call.table(
            rows.map { $0.adding("can", .string($0.texts("capabilities").joined(separator: ","))) },
            ["AGENT": "agent_id", "TYPE": "agent_type", "LAST SEEN": "last_seen_at", "CAPABILITIES": "can"],
            whole: ["AGENT"])
        call.answer(list: "agents", rows, unit: "registered agents", none: "no registered agents", table: table) {
            row in
            let capabilities = row.texts("capabilities").joined(separator: ",")
            return
                "\(row.string("agent_id"))  type=\(row.string("agent_type"))  registered=\(row.string("registered_at"))  "
                + "last_seen=\(row.string("last_seen_at"))" + (capabilities.isEmpty ? "" : " [\(capabilities)]")
        }
    }

    private static let register = Subcommand(
        "register", "Register an agent, or refresh its entry",
        [
            .option("agent-id", help: "The agent to register").required,
            .option("agent-type", help: "human, system, or ai:<name>").required,
            .option("capabilities", help: "Comma list of what it can do"),
        ]
    ) { call in
        let (id, type, capabilities) = (call.text("agent-id"), call.text("agent-type"), call.list("capabilities") ?? [])
        let result = try await call.store().send(
            "POST", "/api/v1/agents",
            ["agent_id": .string(id), "agent_type": .string(type), "capabilities": .strings(capabilities)])
        let list = capabilities.isEmpty ? "-" : capabilities.joined(separator: ",")
        call.answer(result, or: "registered \(id) (type=\(type), capabilities=\(list))")
    }

    static let pending = Subcommand(
        "pending", "List, approve or reject the actions that a policy holds back",
        actions: [listPending, approve, reject],
        otherwise: nil)

    private static let actionID = Parameter.argument(
        "id", help: "The action's whole id, as `pending list --json` shows it")

    private static let listPending = Subcommand(
        "list", "List the actions, newest first",
        [.option("status", help: "pending, approved or rejected"), .limit(100)]
    ) { call in
        let rows = try await call.store().rows(
            "/api/v1/pending", "pending", [("status", call["status"])], limit: call.count("limit"))
        let table = call.table(
            rows,
            ["ID": "id", "STATUS": "status", "ACTION": "action_type", "NAMESPACE": "namespace", "BY": "requested_by"],
            whole: ["ID"])
        call.answer(list: "pending", rows, unit: "pending action(s)", none: "no pending actions", table: table) { row in
            "[\(MemoryText.shortID(row.string("id")))] \(row.string("status")) ns=\(row.string("namespace")) "
                + "action=\(row.string("action_type")) by=\(row.string("requested_by")) (\(row.string("requested_at")))"
        }
    }

    private static let approve = Subcommand("approve", "Approve an action, which is then carried out", [actionID]) {
        call in
        let id = call.text("id")
        let result = try await call.store().send("POST", StoreLink.path("pending", id) + "/approve")
        let votes = "\(result.integer("votes"))/\(result.integer("quorum"))"
        call.answer(
            result,
            or: result["approved"] == true
                ? "approved + executed: \(id) (by \(result.string("decided_by")))"
                : "approval recorded: \(id) (\(votes) consensus, not yet met)")
    }

    private static let reject = Subcommand("reject", "Reject an action", [actionID]) { call in
        let id = call.text("id")
        do {
            let result = try await call.store().send("POST", StoreLink.path("pending", id) + "/reject")
            call.answer(result, or: "rejected: \(id) (by \(result.string("decided_by")))")
        } catch let refused as Refused where refused.status == 404 {
            throw CommandFailure("pending action not found or already decided: \(id)")
        }
    }
}

extension Call {
    /// The rows under a key with their count; or as text, a line each or a table, and their count below.
    func answer(
        list key: String, _ rows: [JSONValue], unit: String, none: String, table: String?, line: (JSONValue) -> String
    ) {
        answer(
            .counted(key, rows),
            block: rows.isEmpty
                ? none
                : (table ?? rows.map { line($0).escapedLine }.joined(separator: "\n")) + "\n\(rows.count) \(unit)")
    }
}

extension JSONValue {
    static func counted(_ key: String, _ rows: [JSONValue]) -> JSONValue {
        ["count": .count(rows.count), key: .array(rows)]
    }
}
