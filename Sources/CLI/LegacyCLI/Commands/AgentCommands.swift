import APICodec
import Client
import ClusterTools
import JSON
import StoreAccess

/// The `agents` and `pending` commands.
enum AgentCommands {
    static let agents = Subcommand(
        "agents", "List or register agents", actions: [listAgents, register],
        otherwise: listAgents.handler)

    private static let listAgents = Subcommand("list", "List the registered agents") { call in
        let store = try await call.store()
        var rows = [JSONValue]()
        var hasMore = true
        while hasMore {
            let page = try await store.get("/api/v1/agents", [("offset", rows.isEmpty ? nil : "\(rows.count)")])
            rows += page.rows("agents")
            hasMore = page["truncated"] == true
        }
        let table = call.table(
            rows.map { $0.adding("can", .string($0.texts("capabilities").joined(separator: ","))) },
            ["AGENT": "agent_id", "TYPE": "agent_type", "LAST SEEN": "last_seen_at", "CAPABILITIES": "can"],
            whole: ["AGENT"])
        call.report(list: "agents", rows, unit: "registered agents", none: "no registered agents", table: table) {
            row in
            let capabilities = row.texts("capabilities").joined(separator: ",")
            return
                """
                \(row.string("agent_id"))  type=\(row.string("agent_type"))  \
                registered=\(row.string("registered_at"))  last_seen=\(row.string("last_seen_at"))
                """ + (capabilities.isEmpty ? "" : " [\(capabilities)]")
        }
    }

    private static let register = Subcommand(
        "register", "Register an agent, or update its registration",
        [
            .option("agent-id", help: "The agent to register").required,
            .option("agent-type", help: "Agent type: human, system or ai:<name>").required,
            .option("capabilities", help: "Comma-separated capabilities"),
        ]
    ) { call in
        let id = call.text("agent-id")
        let type = call.text("agent-type")
        let capabilities = call.list("capabilities") ?? []
        let result = try await call.store().send(
            "POST", "/api/v1/agents",
            ["agent_id": .string(id), "agent_type": .string(type), "capabilities": .strings(capabilities)])
        let list = capabilities.isEmpty ? "-" : capabilities.joined(separator: ",")
        call.report(result, or: "registered \(id) (type=\(type), capabilities=\(list))")
    }

    static let pending = Subcommand(
        "pending", "List, show, approve or reject requests for approval",
        actions: [listPending, showPending, approve, reject],
        otherwise: nil)

    private static let actionID = Parameter.argument(
        "id", help: "Id of the action; mneme also accepts a unique prefix")

    private static let listPending = Subcommand(
        "list", "List actions, newest first",
        [.option("status", help: "Only this status: pending, approved or rejected"), .limit(100), .partial]
    ) { call in
        var rows = try await call.limited {
            try await call.store().rows(
                "/api/v1/pending", "pending", [("status", call["status"]), call.partial], limit: $0)
        }
        if call.host.isCalledAsAIMemory { rows = rows.map { $0.removing("replaces") } }
        let table = call.table(
            rows.map { row in
                row.adding("title", .string(PendingText.subject(of: row)))
                    .adding("id", .string(MemoryText.shortID(row.string("id"))))
            },
            [
                "ID": "id", "STATUS": "status", "ACTION": "action_type", "NAMESPACE": "namespace", "BY": "requested_by",
                "TITLE": "title",
            ], whole: ["ID"])
        call.report(list: "pending", rows, unit: "pending action(s)", none: "no pending actions", table: table) { row in
            let subject = call.host.isCalledAsAIMemory ? "" : PendingText.subject(of: row)
            return PendingText.summary(of: row) + (subject.isEmpty ? "" : " " + subject)
        }
    }

    private static let showPending = Subcommand("show", "Show an action and what it would replace", [actionID]) {
        call in
        let rows = try await call.store().rows("/api/v1/pending", "pending", limit: .max)
        let id = try MemoryInput.expand(call.text("id"), among: rows.map { $0.string("id") })
        guard let row = rows.first(where: { $0.string("id") == id }) else {
            throw CommandFailure("pending action not found: \(id.escapedLine)")
        }
        call.report(row, lines: PendingText.details(of: row))
    }

    private static let approve = Subcommand("approve", "Approve an action and execute it", [actionID]) {
        call in
        let store = try await call.store()
        let id = try await call.listedID(among: store.undecided)
        let result = try await store.send("POST", StoreClient.path("pending", id) + "/approve")
        let votes = "\(result.integer("votes"))/\(result.integer("quorum"))"
        call.report(
            result,
            or: result["approved"] == true
                ? "approved + executed: \(id) (by \(result.string("decided_by")))"
                : "approval recorded: \(id) (\(votes) consensus, not yet met)")
    }

    private static let reject = Subcommand("reject", "Reject an action", [actionID]) { call in
        let store = try await call.store()
        let id = try await call.listedID(among: store.undecided)
        do {
            let result = try await store.send("POST", StoreClient.path("pending", id) + "/reject")
            call.report(result, or: "rejected: \(id) (by \(result.string("decided_by")))")
        } catch let refused as ClientError where refused.status == 404 {
            throw CommandFailure("pending action not found or already decided: \(id)")
        }
    }
}

extension Invocation {
    /// Prints a list. JSON has the rows under `key` and their count; text has a table or one line per row, then the
    /// count.
    func report(
        list key: String, _ rows: [JSONValue], unit: String, none: String, table: String?, line: (JSONValue) -> String
    ) {
        report(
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
