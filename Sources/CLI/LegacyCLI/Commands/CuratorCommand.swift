import APICodec
import ClusterTools
import JSON
import MCP
import MCPRelay
import Posix
import Retry

/// The `curator` command: has a language model tag and merge memories, once or periodically, or rolls back those
/// changes.
enum CuratorCommand {
    static let command = Subcommand(
        "curator", "Tag and merge memories with a language model",
        [
            .flag("once", help: "Run one cycle and print its report").excluding("daemon"),
            .flag("daemon", help: "Run cycles until Ctrl-C"),
            .option("interval-secs", nil, .unsigned, or: "3600", help: "Seconds between cycles, 60 to 86400"),
            .option(
                "max-ops", nil, .unsigned, or: "100", help: "Maximum number of memories sent to the model per cycle"),
            .dryRun, .option("include-namespace", help: "Only this namespace; repeatable").repeatable,
            .option("exclude-namespace", help: "Skip this namespace; repeatable").repeatable,
            .option(
                "tier",
                help:
                    """
                    keyword, semantic, smart or autonomous; the last two use a language model. Default: from \
                    config.toml
                    """
            ),
            .option("rollback", help: "Undo the entry of _curator/rollback with this id").excluding("once", "daemon"),
            .option("rollback-last", nil, .unsigned, help: "Undo this many of the newest entries"),
        ]
    ) { call in
        guard ["once", "daemon", "rollback", "rollback-last"].contains(where: call.flag) else {
            throw ToolError("curator requires --once, --daemon, --rollback <id> or --rollback-last <N>")
        }
        let store = try await call.store(as: Curator.agentID)
        if call.flag("rollback") || call.flag("rollback-last") {
            return try await rollBack(call, CuratorLog(store: store))
        }
        let tier = (call["tier"] ?? call.settings.value("tier")?.stringValue).flatMap {
            ServerCapabilities.FeatureTier(rawValue: $0.lowercased())
        }
        let curator = Curator(
            store: store, model: call.settings.languageModel(for: tier),
            operationsMax: min(call.count("max-ops"), 1_000_000),
            isDryRun: call.flag("dry-run"), included: call.arguments.all("include-namespace"),
            excluded: call.arguments.all("exclude-namespace"))
        guard call.flag("daemon") else {
            let report = try await curator.cycle()
            return call.print(block: call.wantsJSON ? report.pretty : report.text)
        }
        let interval = Duration.seconds(call.count("interval-secs").clamped(60...86_400))
        _ = await SignalTrap.run {
            while true {
                do { Console.error("curator: " + (try await curator.cycle().line)) } catch {
                    if !Task.isCancelled {
                        Console.error(block: "curator: the cycle failed and will be retried: \(error)")
                    }
                }
                guard await Task.pause(for: interval) else { return }
            }
        }
    }

    private static func rollBack(_ call: Invocation, _ log: CuratorLog) async throws {
        guard !call.flag("dry-run") else {
            throw ToolError("--dry-run cannot be used with a rollback; nothing was done")
        }
        if let id = call["rollback"] {
            let isApplied = try await log.undo(
                try await log.store.memory(id, requiresFullID: call.host.isCalledAsAIMemory))
            return call.print("rollback \(id): \(isApplied ? "applied" : "no-op")")
        }
        var count = 0
        for entry in try await log.newest(call.count("rollback-last")) where try await log.undo(entry) { count += 1 }
        call.print("reversed \(count) rollback entries")
    }
}
