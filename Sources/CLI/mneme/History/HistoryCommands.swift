import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix
import StoreAccess

/// `mneme history`: prints the versions of a memory.
struct HistoryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history", abstract: "Show the versions of a memory, even a deleted one.",
        discussion: "mneme history 3f2a91c0")

    @Argument(help: "Id of the memory, or a unique prefix.")
    var id: String
    @Option(help: "Maximum number of versions, 1 to 1000.")
    var limit = 20
    @Option(help: "Only versions below this one.")
    var before: Int?
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let page = try await client.memoryClient().keptHistory(id: id, before: before, limit: limit)
        if client.json { return print(page.document.text) }
        var lines: [String] = []
        if let removal = page.document["removed"], !removal.isNull {
            lines.append("\(removal.cell("kind")) at \(removal.cell("at"))" + by(removal["agent_id"]?.stringValue))
        }
        for entry in page.versions {
            let memory = entry.memory
            if !lines.isEmpty { lines.append("") }
            lines.append("version \(entry.version) at \(entry.at)" + by(entry.agentID))
            lines.append("  \(memory.withShownTitle.title) [\(memory.tier)] (ns=\(memory.namespace))")
            lines += memory.content.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map {
                "  | \($0)"
            }
        }
        for line in lines { print(line) }
        if let next = page.next { Console.error("earlier versions exist; to see them, add --before \(next)") }
    }

    private func by(_ agent: String?) -> String { agent.map { " by \($0)" } ?? "" }
}

/// `mneme revert`: gives a memory an earlier state.
struct RevertSubcommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revert", abstract: "Give a memory an earlier version again.",
        discussion: """
            mneme revert 3f2a91c0
            mneme revert 3f2a91c0 --to 812

            Without --to, it takes back the last change. A deleted or archived memory comes back under its id.
            """)

    @Argument(help: "Id of the memory, or a unique prefix.")
    var id: String
    @Option(name: [.customLong("to"), .customLong("version")], help: "A version that 'mneme history' lists.")
    var to: Int?
    @Option(name: .long, help: ClientArguments.agentHelp)
    var agentId: String?
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let cluster = try await client.editingClient(agentID: agentId)
        let page = try await cluster.keptHistory(id: id, before: nil, limit: 2)
        let isLive = page.state == "live"
        guard let target = to ?? page.document["previous_version"]?.integerValue else {
            throw ToolError(
                page.versions.dropFirst(isLive ? 1 : 0).isEmpty
                    ? "no earlier version of \(page.id) is kept"
                    : "the previous version of \(page.id) is not kept, or not visible to you; "
                        + "choose another from 'mneme history' with --to")
        }
        // Without --to, the revert is conditional on the version just read, so that it overwrites no concurrent write.
        let current = isLive ? page.versions.first?.version : page.document["removed"]?["version"]?.integerValue
        let result = try await cluster.revert(id: page.id, to: target, expectedVersion: to == nil ? current : nil)
        if let warning = result.warning { Console.error("warning: \(warning)") }
        switch result {
        case .reverted(let new):
            print(
                client.json ? new.memory.fields.text : "reverted: \(page.id) to version \(target), now \(new.version)")
        case .queued(let action):
            let text = "revert queued for approval: pending_id=\(action.pendingID) id=\(page.id)"
            print(client.json ? action.document.text : text)
        }
    }
}

/// `mneme retention`: shows or changes the limits on history.
struct RetentionSubcommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "retention", abstract: "Show or change how long history is kept.",
        discussion: "mneme retention --history 30d --audit 365d")

    @Option(help: "How long a replaced or deleted text is kept, such as 7d.", transform: TimeSpan.seconds)
    var history: Int64?
    @Option(help: "How long changes and decided approval requests are kept.", transform: TimeSpan.seconds)
    var audit: Int64?
    @Option(help: "The total size of all earlier texts, in bytes.")
    var historyBytes: Int64?
    @Option(help: "The total size of the earlier texts of one namespace, in bytes.")
    var namespaceBytes: Int64?
    @Option(help: "Audit log entries that each namespace keeps beyond the change stream.")
    var namespaceChanges: Int64?
    @Option(help: "How many outcomes of writes with an idempotency key are kept, for at most 24 hours.")
    var outcomes: Int64?
    @Option(help: "The total size of those outcomes, in bytes.")
    var outcomeBytes: Int64?
    @Option(help: "How many changes are kept for watchers, webhooks and federation.")
    var streamChanges: Int64?
    @OptionGroup var client: ClientArguments

    func run() async throws {
        var body = JSONObject()
        body["history_secs"] = history.map(JSONValue.integer)
        body["history_bytes"] = historyBytes.map(JSONValue.integer)
        body["audit_secs"] = audit.map(JSONValue.integer)
        body["namespace_bytes"] = namespaceBytes.map(JSONValue.integer)
        body["namespace_changes"] = namespaceChanges.map(JSONValue.integer)
        body["outcomes"] = outcomes.map(JSONValue.integer)
        body["outcome_bytes"] = outcomeBytes.map(JSONValue.integer)
        body["stream_changes"] = streamChanges.map(JSONValue.integer)
        let isChange = body.count > 0
        let shards = try await client.memoryClient().onAllShards { shard in
            let limits = try await shard.document(
                isChange ? "PUT" : "GET", "/api/v2/retention", body: isChange ? body : nil)
            return (name: shard.options.shard, limits: limits)
        }
        guard let (name, limits) = shards.first else { return }
        for other in shards where other.limits != limits {
            Console.error(
                "note: these are the limits of shard \(name ?? ""); \(other.name ?? "") has \(other.limits.text)")
        }
        if client.json { return print(limits.text) }
        func span(_ name: String) -> String { TimeSpan.text(seconds: limits[name]?.integerValue ?? 0) }
        print("earlier texts: \(span("history_secs")), and \(limits.cell("namespace_bytes")) bytes per namespace")
        print("audit log: \(span("audit_secs")), and \(limits.cell("namespace_changes")) changes per namespace")
        print("idempotency keys: \(limits.cell("outcomes")) outcomes, and \(limits.cell("outcome_bytes")) bytes")
        print("change stream: \(limits.cell("stream_changes")) changes")
        guard let total = limits["history_bytes"]?.integerValue else { return }
        print("all earlier texts: \(total < 1 << 50 ? "\(total) bytes" : "no limit")")
    }
}

extension MemoryClient {
    fileprivate func keptHistory(id: String, before: Int?, limit: Int) async throws -> HistoryPage {
        guard let page = try await history(id: id, before: before, limit: limit) else {
            throw ToolError("no version of \(id) is kept: it does not exist, or its history has ended or was erased")
        }
        return page
    }
}
