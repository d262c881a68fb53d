import Client
import ClusterTools
import Foundation
import Import
import MCP
import MCPRelay
import Posix

/// Commands that stay: the server of a database, an agent's session, and the sync with other servers.
enum ServerCommands {
    static let mcp = Subcommand(
        "mcp", "Give an agent its memory by MCP on standard input and output",
        [
            .option("tier", help: "keyword, semantic (the default), smart or autonomous"),
            .option("profile", nil, .choice(["core", "full"]), or: "full", help: "Show the model 7 tools, or all"),
        ]
    ) { call in
        var offer = Offer()
        offer.profile = Offer.Profile(rawValue: call.text("profile")) ?? .full
        offer.tier = call["tier"].map { Offer.FeatureTier(rawValue: $0.lowercased()) ?? .semantic }
        offer.server = (Program.former.name, Program.formerVersion)
        // The session makes up its own name, and says by itself when a given one is invalid.
        let store = try await call.store(as: "mcp")
        var options = store.options
        options.agentID = call.namedAgent
        await Relay(
            offer: offer, destination: store.node.map { .personal($0) } ?? .cluster(store.endpoints), options: options,
            formerDatabase: call.usesDatabase ? nil : call.databasePath,
            model: call.settings.languageModel(for: offer.tier)
        ).run()
    }

    /// Options that `mneme serve` has under the same names.
    private static let listening: [Parameter] = [
        .option("host", or: "127.0.0.1", help: "Address to listen on"),
        .option("port", nil, .unsigned, or: "9077", help: "Its port"),
        .option("tls-cert", nil, .path, help: "Speak HTTPS with this PEM certificate").needing("tls-key"),
        .option("tls-key", nil, .path, help: "Its key").needing("tls-cert"),
        .option("mtls-allowlist", nil, .path, help: "Let in only client certificates with these SHA-256").needing(
            "tls-cert"),
        .option("quorum-writes", nil, .unsigned, or: "0", help: "Stores that must have a write, this one counted"),
        .option("quorum-peers", help: "Comma list of their base addresses"),
        .option("quorum-timeout-ms", nil, .unsigned, or: "2000", help: "How long a write waits for them"),
        .option("quorum-client-cert", nil, .path, help: "PEM certificate shown to them"),
        .option("quorum-client-key", nil, .path, help: "Its key"),
        .option("quorum-ca-cert", nil, .path, help: "PEM authority that they are trusted by"),
        .option(
            "catchup-interval-secs", nil, .unsigned, or: "30",
            help: "Between two looks at what they have; 0 never looks"),
        .option("allow-host", help: "A name that browsers may use as Host or Origin; once per name").repeatable,
    ]

    static let serve = Subcommand(
        "serve", "Serve the database over HTTP; other commands go on working beside it",
        listening + [.option("shutdown-grace-secs", nil, .unsigned, help: "Accepted; requests get 5 seconds to finish")]
    ) { call in
        // The node works in its own directory.
        var words = listening.flatMap { option in
            call.arguments.all(option.name).map {
                "--\(option.name)=" + (option.kind == .path ? URL(fileURLWithPath: $0).path : $0)
            }
        }
        if call.settings.value("tier")?.stringValue?.lowercased() == "keyword" { words.append("--no-embeddings") }
        if let days = call.settings.value("archive_max_days")?.integerValue, days > 0 {
            words.append("--archive-max-days=\(min(days, 36_500))")
        }
        let database = try call.database()
        try await database.prepare(ClientOptions(apiKey: nil))
        let lock = try await database.stopAndLock(database.node)
        defer { close(lock) }
        try await call.surroundings.serve(words, database.node.directory)
    }

    /// Whether `ai-memory serve` means a data directory, as `mneme serve` does: it has options that only that knows, or
    /// it finds the usual directory and names no database.
    static func meansDataDirectory(_ words: [String]) -> Bool {
        let names = words.filter { $0.hasPrefix("--") }.map { String($0.dropFirst(2).prefix { $0 != "=" }) }
        if names.contains("db") { return false }
        if names.contains(where: ["data-dir", "join", "peer", "node-id"].contains) { return true }
        guard ProcessInfo.processInfo.environment["AI_MEMORY_DB", default: ""].isEmpty, !names.contains("help") else {
            return false
        }
        let known = Route(rows: [Program.former, serve]).options.map(\.name)
        return !names.allSatisfy(known.contains) || Files.exists("mneme-data/log")
    }

    static let syncDaemon = Subcommand(
        "sync-daemon", "Keep the database and other servers at the same memories, until Ctrl-C",
        [
            .option("peers", help: "Comma list of their base addresses"),
            .option("interval", nil, .unsigned, or: "2", help: "Seconds between two cycles"),
            .option("api-key", help: "The key that they ask for"),
            .option("batch-size", nil, .unsigned, or: "500", help: "Rows in one request"),
            .option("client-cert", nil, .path, help: "PEM certificate shown to them").needing("client-key"),
            .option("client-key", nil, .path, help: "Its key").needing("client-cert"),
            .option("ca-cert", nil, .path, help: "PEM authority that they are trusted by"),
            .flag("insecure-skip-server-verify", help: "Take any certificate of theirs; only with --client-cert"),
            .option("state", nil, .path, help: "File that keeps the progress; by default beside the memories"),
        ]
    ) { call in
        let peers = try SyncPeer.list(parsing: call.text("peers"))
        let store = try await call.store()
        let state = call["state"] ?? (store.node.map { $0.directory.path + "/" } ?? "") + Database.syncStateName
        var options = SyncDaemon.Options(peers: peers, endpoints: store.endpoints, stateFile: state)
        (options.clusterAPIKey, options.apiKey) = (store.options.apiKey, call["api-key"])
        options.agentID = call.namedAgent ?? options.agentID
        options.interval = .seconds(call.count("interval").clamped(1...31_536_000))
        options.batchSize = call.count("batch-size").clamped(1...1_000_000)
        (options.certificateFile, options.keyFile) = (call["client-cert"], call["client-key"])
        (options.authorityFile, options.verifiesServers) = (call["ca-cert"], !call.flag("insecure-skip-server-verify"))
        let daemon = try SyncDaemon(options) { call.print("sync-daemon: \($0)") }
        let keeper = Task { try await keep(store) }
        defer { keeper.cancel() }
        _ = await SignalTrap.run { await daemon.run() }
    }

    /// The daemon has connections of its own, and would not start a node that has gone.
    private static func keep(_ store: StoreLink) async throws {
        while let node = store.node {
            try await Task.sleep(for: .milliseconds(500))
            do { try await node.reach(until: .now + StoreLink.startTime) } catch {
                if !Task.isCancelled { Console.error(block: "sync-daemon: \(error)") }
                try await Task.sleep(for: .seconds(10))
            }
        }
    }
}
