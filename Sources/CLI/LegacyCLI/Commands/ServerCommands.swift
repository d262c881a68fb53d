import Client
import ClusterTools
import Foundation
import Import
import MCP
import MCPRelay
import Posix
import StoreAccess

/// The long-running commands of `ai-memory`: `mcp`, `serve` and `sync-daemon`.
enum ServerCommands {
    static let mcp = Subcommand(
        "mcp", "Run an MCP server on standard input and output",
        [
            .option("tier", help: "keyword, semantic (the default), smart or autonomous"),
            .option("profile", nil, .choice(["core", "full"]), or: "full", help: "Offer 7 core tools, or all"),
        ]
    ) { call in
        var offer = ServerCapabilities()
        offer.profile = ServerCapabilities.Profile(rawValue: call.text("profile")) ?? .full
        offer.tier = call["tier"].map { ServerCapabilities.FeatureTier(rawValue: $0.lowercased()) ?? .semantic }
        offer.server = (Program.legacy.name, Program.legacyVersion)
        // The session generates its own agent id, and reports an invalid one itself.
        let store = try await call.store(as: "mcp")
        var options = store.options
        options.agentID = call.namedAgent
        try await Relay(
            capabilities: offer, destination: store.node.map { .personal($0) } ?? .cluster(store.endpoints),
            options: options,
            legacyDatabase: call.usesDatabase ? nil : call.databasePath,
            model: call.settings.languageModel(for: offer.tier)
        ).run()
    }

    /// Options that `mneme serve` has under the same names.
    private static let listening: [Parameter] = [
        .option("host", or: "127.0.0.1", help: "Address to listen on"),
        .option("port", nil, .unsigned, or: "9077", help: "Port to listen on"),
        .option("tls-cert", nil, .path, help: "Serve HTTPS with this certificate (PEM)").needing("tls-key"),
        .option("tls-key", nil, .path, help: "Private key for --tls-cert").needing("tls-cert"),
        .option("mtls-allowlist", nil, .path, help: "File with the SHA-256 fingerprints of allowed client certificates")
            .needing(
                "tls-cert"),
        .option(
            "quorum-writes", nil, .unsigned, or: "0",
            help: "Number of stores, including this one, that must acknowledge a write"),
        .option("quorum-peers", help: "Comma-separated base URLs of the peers"),
        .option("quorum-timeout-ms", nil, .unsigned, or: "2000", help: "Milliseconds that a write waits for the peers"),
        .option("quorum-client-cert", nil, .path, help: "Client certificate (PEM) presented to peers"),
        .option("quorum-client-key", nil, .path, help: "Private key for --quorum-client-cert"),
        .option("quorum-ca-cert", nil, .path, help: "CA certificate (PEM) used to verify peers"),
        .option(
            "catchup-interval-secs", nil, .unsigned, or: "30",
            help: "Seconds between pulls from the peers; 0 disables them"),
        .option("allow-host", help: "Name that browsers may send as Host or Origin; repeatable").repeatable,
    ]

    static let serve = Subcommand(
        "serve", "Serve the database over HTTP; other commands keep working meanwhile",
        listening + [.option("shutdown-grace-secs", nil, .unsigned, help: "Ignored; requests get 5 seconds to finish")]
    ) { call in
        // Paths are made absolute, because the node changes its working directory.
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
        try await call.host.serve(words, database.node.directory)
    }

    /// Whether `ai-memory serve` should behave like `mneme serve` and use a data directory. That is so if it has
    /// options that only `mneme serve` knows, or if the default data directory exists and no database is given.
    static func meansDataDirectory(_ words: [String]) -> Bool {
        let names = words.filter { $0.hasPrefix("--") }.map { String($0.dropFirst(2).prefix { $0 != "=" }) }
        if names.contains("db") { return false }
        if names.contains(where: ["data-dir", "join", "peer", "node-id"].contains) { return true }
        guard ProcessInfo.processInfo.environment["AI_MEMORY_DB", default: ""].isEmpty, !names.contains("help") else {
            return false
        }
        let known = Route(rows: [Program.legacy, serve]).options.map(\.name)
        return !names.allSatisfy(known.contains) || Files.exists("mneme-data/log")
    }

    static let syncDaemon = Subcommand(
        "sync-daemon", "Keep the database in sync with other servers, until Ctrl-C",
        [
            .option("peers", help: "Comma-separated base URLs of the peers"),
            .option("interval", nil, .unsigned, or: "2", help: "Seconds between sync cycles"),
            .option("api-key", help: "API key sent to the peers"),
            .option("batch-size", nil, .unsigned, or: "500", help: "Rows per request"),
            .option("client-cert", nil, .path, help: "Client certificate (PEM) presented to peers").needing(
                "client-key"),
            .option("client-key", nil, .path, help: "Private key for --client-cert").needing("client-cert"),
            .option("ca-cert", nil, .path, help: "CA certificate (PEM) used to verify peers"),
            .flag("insecure-skip-server-verify", help: "Do not verify the peers' certificates; requires --client-cert"),
            .option(
                "state", nil, .path, help: "File that records sync progress; by default in the database's directory"),
        ]
    ) { call in
        let peers = try SyncPeer.list(parsing: call.text("peers"))
        let store = try await call.store()
        let state = call["state"] ?? (store.node.map { $0.directory.path + "/" } ?? "") + Database.syncStateName
        var options = SyncDaemon.Options(peers: peers, endpoints: store.endpoints, stateFile: state)
        options.cluster = store.options
        options.apiKey = call["api-key"]
        options.agentID = call.namedAgent ?? options.agentID
        options.interval = .seconds(call.count("interval").clamped(1...31_536_000))
        options.batchSize = call.count("batch-size").clamped(1...1_000_000)
        options.certificateFile = call["client-cert"]
        options.keyFile = call["client-key"]
        options.caFile = call["ca-cert"]
        options.verifiesServers = !call.flag("insecure-skip-server-verify")
        let daemon = try SyncDaemon(options) { call.print("sync-daemon: \($0)") }
        let restarter = Task { try await keep(store) }
        defer { restarter.cancel() }
        _ = await SignalTrap.run { await daemon.run() }
    }

    /// Restarts the database's node if it exits. The daemon uses its own connections, which do not do that.
    private static func keep(_ store: StoreClient) async throws {
        while let node = store.node {
            try await Task.sleep(for: .milliseconds(500))
            do { try await node.ensureRunning(until: .now + StoreClient.startTimeout) } catch {
                if !Task.isCancelled { Console.error(block: "sync-daemon: \(error)") }
                try await Task.sleep(for: .seconds(10))
            }
        }
    }
}
