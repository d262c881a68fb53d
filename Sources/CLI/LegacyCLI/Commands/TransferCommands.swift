import APICodec
import ClusterTools
import Foundation
import Import
import JSON
import MCP
import Posix
import Projects
import StoreAccess

/// The commands that move memories in and out: `export`, `import` and `sync`.
enum TransferCommands {
    /// The `export` of `mneme`.
    static let export = Subcommand(
        "export", legacyExport.summary, [.option("namespace", "n", help: "Only this namespace and those below it")]
    ) { call in
        try await call.store().printExport(within: call["namespace"])
    }

    static let legacyExport = Subcommand("export", "Print all memories, links and records as JSON") { call in
        let export = try await call.store().export()
        let links = export.rows("links").map { $0.keeping("created_at", "relation", "source_id", "target_id") }
        call.print(block: export.keeping("count", "exported_at", "memories").adding("links", .array(links)).pretty)
    }

    private static let memoryKeys = FieldOrderJSON.order.filter {
        !["last_accessed_at", "expires_at", "metadata"].contains($0)
    }

    static let importing = Subcommand("import", "Read an export from standard input", [.trustSource]) { call in
        if SystemText.isTerminal(STDIN_FILENO) {
            Console.error("reading an export from standard input; Ctrl-D ends it")
        }
        let export: JSONValue
        do { export = try JSONValue.parse(try Input.bytes(of: nil)) } catch let error as JSONError {
            throw ToolError("standard input is not valid JSON: \(error); use: ai-memory import < export.json")
        }
        guard var memories = export["memories"]?.arrayValue else {
            throw ToolError("standard input has no array `memories`: it is not an export")
        }
        let records = export.rows("records")
        guard records.allSatisfy(ProjectMove.isProjectRecord) else {
            throw ToolError("this export has records, which only `mneme import` reads; nothing was imported")
        }
        for (index, memory) in memories.enumerated() {
            guard let key = memoryKeys.first(where: { memory[$0]?.isNull ?? true }) else { continue }
            throw ToolError("missing field `\(key)` in memories[\(index)]; nothing was imported")
        }
        let store = try await call.store()
        let isTrusted = call.flag("trust-source")
        let agent = try await call.importingAgent(in: store)
        var restamped = 0
        for index in memories.indices where !isTrusted {
            var metadata = memories[index]["metadata"].flatMap { $0.objectValue == nil ? nil : $0 } ?? [:]
            if let author = metadata["agent_id"]?.stringValue, author != agent {
                metadata = metadata.adding("imported_from_agent_id", .string(author))
                restamped += 1
            }
            memories[index] = memories[index].adding("metadata", metadata.adding("agent_id", .string(agent)))
        }
        let links = export.rows("links").filter { link in
            ["source_id", "target_id", "relation"].allSatisfy { link[$0]?.stringValue != nil }
        }
        var report = try await store.importRows(["links": .array(links), "memories": .array(memories)])
        report.errors += await store.addProjectRecords(records)
        call.report(
            [
                "errors": .strings(report.errors), "imported": .count(report.memories), "restamped": .count(restamped),
                "trusted_source": .bool(isTrusted),
            ], or: "imported: \(report.memories) (restamped agent_id on \(restamped))")
        guard !call.wantsJSON else { return }
        if isTrusted { Console.error("warning: --trust-source: the authors in the file were preserved") }
        for line in report.errors + report.notes { Console.error("  \(line)") }
    }

    static let sync = Subcommand(
        "sync", "Exchange memories and links with another database",
        [
            .argument("remote-db", .path, help: "The other database: a v0.6.3 file, or one created with --db"),
            .option("direction", "d", or: "merge", help: "pull and push overwrite one side; merge keeps the newer row"),
            .trustSource, .dryRun,
        ]
    ) { call in
        let direction = try FileSync.Direction(parsing: call.text("direction"))
        let isDryRun = call.flag("dry-run")
        let store = try await call.store()
        let remote = try call.database(at: call.text("remote-db"))
        let isOwnFile = try call.usesDatabase && call.database().path == remote.path
        let sync = FileSync(
            endpoints: store.endpoints, options: store.options, agentID: call.flag("trust-source") ? nil : store.agentID
        )
        let report: FileSyncReport
        if remote.isStore, !isOwnFile || remote.isPlaceholder {
            let other = try await call.link(to: remote, as: store.agentID)
            report = try await exchange(sync, store, with: other, direction, isDryRun: isDryRun)
        } else {
            if (Files.status(remote.path)?.st_size ?? 0) == 0 { try LegacySnapshot.write([:], to: remote.path) }
            report = try await sync.run(path: remote.path, direction, isDryRun: isDryRun)
            if isOwnFile, !isDryRun, direction != .push { try remote.recordSource() }
        }
        call.report(report.json, block: report.text)
        for row in report.refused { Console.error("left out: \(row)") }
    }

    /// Syncs two Mneme stores by syncing each with a snapshot of the other.
    private static func exchange(
        _ sync: FileSync, _ store: StoreClient, with other: StoreClient, _ direction: FileSync.Direction, isDryRun: Bool
    ) async throws -> FileSyncReport {
        try await Scratch.run { directory in
            let ours = directory + "/ours.db"
            let theirs = directory + "/theirs.db"
            let updatesOther = direction != .pull && !isDryRun
            if updatesOther { try await store.writeSnapshot(to: ours) }
            try await other.writeSnapshot(to: theirs)
            var report = try await sync.run(path: theirs, direction, isDryRun: isDryRun)
            guard updatesOther else { return report }
            report.refused += try await FileSync(endpoints: other.endpoints, options: other.options, agentID: nil)
                .run(path: ours, direction == .push ? .pull : .merge, isDryRun: false).refused
            return report
        }
    }
}

extension Invocation {
    /// Returns the agent of the caller's key, unless the user has named one. A key may import only that agent's rows.
    func importingAgent(in store: StoreClient) async throws -> String {
        namedAgent == nil && !usesDatabase ? try await store.agentOfKey() : store.agentID
    }
}

extension StoreClient {
    /// Adds the records that the store lacks, so that its own projects keep their namespaces.
    /// - Returns: the errors.
    fileprivate func addProjectRecords(_ records: [JSONValue]) async -> [String] {
        let importer = Importer(endpoints, onConflict: "skip", options: options)
        do { return try await importer.run(export: ["memories": [], "records": .array(records)]).errors } catch {
            return ["the records: \(error)"]
        }
    }

    /// Writes a consistent snapshot of the store as a database file that v0.6.3 can open.
    func writeSnapshot(to path: String) async throws {
        try Self.write(try await export(), to: path)
    }

    /// Converts the typed error outside an asynchronous function, where that crashes the optimizer of Swift 6.3.1.
    @inline(never)
    private static func write(_ export: JSONValue, to path: String) throws {
        try LegacySnapshot.write(export, to: path)
    }
}

enum Scratch {
    /// Runs `body` with a temporary directory, which is removed afterwards, even after Ctrl-C.
    static func run<Value: Sendable>(_ body: @escaping @Sendable (String) async throws -> Value) async throws -> Value {
        let directory = try TemporaryDirectory(prefix: "mneme")
        let (result, signal) = await SignalTrap.run { () -> Result<Value, any Error> in
            do { return .success(try await body(directory.path)) } catch { return .failure(error) }
        }
        try directory.remove()
        if let signal { throw CommandFailure("interrupted", code: 128 + signal) }
        return try result.get()
    }
}
