import APICodec
import Client
import ClusterTools
import Foundation
import JSON
import MCPRelay
import Posix
import StoreAccess
import TextFormats

/// One run of a command declared as a `Subcommand`: its parsed arguments, access to its store, and its output.
struct Invocation: Sendable {
    let arguments: Arguments
    let settings: LegacySettings
    let host: HostContext
    let environment: [String: String]

    // MARK: Arguments

    subscript(name: String) -> String? { arguments[name] }
    /// Returns the value of a parameter that is required or has a default.
    func text(_ name: String) -> String { arguments[name] ?? "" }
    func flag(_ name: String) -> Bool { arguments.isGiven(name) }
    /// Returns an integer value. A count that overflows is treated as unlimited.
    func integer(_ name: String) -> Int? { arguments[name].map { Int($0) ?? .max } }
    func count(_ name: String) -> Int { integer(name) ?? 0 }

    func number(_ name: String) throws(ToolError) -> Double? {
        guard let number = arguments[name].flatMap({ Double($0) }) else { return nil }
        guard number.isFinite else { throw ToolError("\(name) must be a finite number (got \(number))") }
        return number
    }

    /// Splits a comma-separated list, trimming whitespace and dropping empty items.
    func list(_ name: String) -> [String]? {
        arguments[name]?.split(separator: ",").map { WrittenText.trimmed(String($0)) }.filter { !$0.isEmpty }
    }

    func checkedTier() throws(ToolError) -> String { try MemoryInput.validTier(text("tier")) }

    /// Returns `--tier`. `ai-memory` ignores an unknown one with a warning, because v0.6.3 accepts it.
    func knownTier() throws(ToolError) -> String? {
        guard let tier = arguments["tier"] else { return nil }
        guard host.isCalledAsAIMemory, !MemoryInput.tiers.contains(tier) else { return try checkedTier() }
        Console.error("warning: unknown tier '\(tier)' is ignored (use short, mid, long)")
        return nil
    }

    /// The flag `--partial` as a query parameter.
    var partial: (String, String?) { ("partial", flag("partial") ? "true" : nil) }

    var namedAgent: String? {
        [arguments["agent-id"], environment["AI_MEMORY_AGENT_ID"]].compactMap { $0 }.first { !$0.isEmpty }
    }

    // MARK: The store

    /// The shared commands that change memories, and follow the rules of `/api/v2` under the name `mneme`.
    private static let editingCommands: [String?] = [
        "update", "promote", "link", "resolve", "consolidate", "forget", "archive", "shell",
    ]

    /// Whether the command addresses a cluster. `--db` overrides `MNEME_ENDPOINTS`, so that `--db scratch.db forget`
    /// never reaches the cluster by accident. The exception is `mcp`, where both together mean an import into the
    /// cluster.
    var namesCluster: Bool {
        if flag("connection") { return true }
        let namesFile = host.isCalledAsAIMemory && arguments["db"] != nil
        if namesFile, arguments.route.command.name != "mcp" { return flag("endpoints") }
        return flag("endpoints") || environment["MNEME_ENDPOINTS"]?.isEmpty == false
    }
    var usesDatabase: Bool { host.isCalledAsAIMemory && !namesCluster }
    var databasePath: String { settings.database(flag: arguments["db"]) ?? "" }

    func database(at path: String? = nil) throws(ToolError) -> Database {
        try Database(path ?? databasePath, settings: NodeSettings(settings), personal: host.personal)
    }

    /// Connects to the store, starting its node if necessary.
    /// - Parameter agentID: nil uses the agent given by the user, or a generated id.
    func store(as agentID: String? = nil) async throws -> StoreClient {
        let agent = try CallerIdentity.agentID(flag: agentID ?? arguments["agent-id"])
        guard !usesDatabase else { return try await link(to: database(), as: agent) }
        // A command's own option of the same name, such as `--api-key` of `sync-daemon`, is not a connection option.
        let own = arguments.route.command.parameters.map(\.name)
        let names = Program.connection.map(\.name).filter { !own.contains($0) }
        var (endpoints, options) = try await host.connect(
            names.compactMap { name in arguments[name].map { "--\(name)=\($0)" } })
        options.agentID = agent
        options.followsV2 = !host.isCalledAsAIMemory && Self.editingCommands.contains(arguments.route.path.first)
        return StoreClient(endpoints: endpoints, options: options)
    }

    func link(to database: Database, as agentID: String) async throws -> StoreClient {
        var options = ClientOptions(agentID: agentID)
        // The database's node may be `ai-memory serve`, which requires this key from every caller.
        options.apiKey = settings.apiKey ?? options.apiKey
        options.ifLease = arguments["if-lease"] ?? options.ifLease
        // Exporting a large store is a single request, and scripts written for v0.6.3 do not set a timeout.
        options.callTimeoutMilliseconds = Int64((integer("timeout") ?? 300).clamped(1...3_600)) * 1_000
        var database = database
        database.isForAgent = arguments.route.command.name == "mcp"
        return try await database.open(options)
    }

    /// Connects to the store and, if it is a local database, removes expired memories. A cluster does that
    /// periodically, but a database's node rarely runs long enough.
    func collectedStore() async throws -> StoreClient {
        let store = try await store()
        if usesDatabase, try await store.send("POST", "/api/v1/gc", ["dry_run": true]).integer("would_delete") > 0 {
            try await store.send("POST", "/api/v1/gc")
        }
        return store
    }

    // MARK: Short ids

    /// Expands an abbreviated memory id. `ai-memory` requires full ids where v0.6.3 does, so there it expands nothing.
    func memoryID(_ id: String, in store: StoreClient) async throws -> String {
        try await expanding(id) { try await store.find(id)?["memory"]?.string("id") ?? id }
    }

    /// Expands the `id` argument among the rows of a list, for items that the API cannot look up by prefix.
    /// - Parameter isFullID: recognizes a full id that is not in the list, which is then not expanded.
    func listedID(
        among rows: () async throws -> [JSONValue], isFullID: (String) async throws -> Bool = { _ in false }
    ) async throws -> String {
        try await expanding(text("id")) {
            if try await isFullID(text("id")) { return text("id") }
            let id = try await MemoryInput.expand(text("id"), among: rows().map { $0.string("id") })
            if let problem = IDPrefix.problem(text("id"), matching: [id]) { throw ToolError(problem) }
            return id
        }
    }

    private func expanding(_ id: String, lookUp: () async throws -> String) async throws -> String {
        guard !host.isCalledAsAIMemory, MemoryInput.mayBePrefix(id) else { return id }
        do { return try await lookUp() } catch let refused as ClientError where refused.status == 403 {
            // A key may be allowed to act on an item without being allowed to read it.
            return id
        }
    }

    // MARK: Output

    var wantsJSON: Bool { flag("json") }

    /// Returns at most `--limit` rows, and says if there are more.
    /// - Parameter fetch: Returns up to the given number of rows.
    func limited(_ fetch: (Int) async throws -> [JSONValue]) async throws -> [JSONValue] {
        let limit = count("limit")
        let rows = try await fetch(min(limit, .max - 1) + 1)
        // Scripts for v0.6.3 may parse both streams together.
        if rows.count > limit, !(wantsJSON && host.isCalledAsAIMemory) { MemoryOutput.noteCut(at: limit) }
        return Array(rows.prefix(limit))
    }

    /// Prints one line.
    func print(_ text: String) { print(block: text.escapedLine) }
    func print(lines: [String]) { print(block: lines.map(\.escapedLine).joined(separator: "\n")) }
    /// Prints multi-line text, such as a table or indented JSON.
    func print(block text: String) { Console.write(text + "\n") }
    /// Prints text with colour codes. The caller must already have escaped any user data in it.
    func print(styled text: String) { Console.write(styled: text + "\n") }

    func report(_ json: JSONValue, or text: @autoclosure () -> String) { print(wantsJSON ? json.text : text()) }
    func report(_ json: JSONValue, lines: @autoclosure () -> [String]) {
        print(lines: wantsJSON ? [json.text] : lines())
    }
    func report(_ json: JSONValue, block: @autoclosure () -> String) { print(block: wantsJSON ? json.text : block()) }
    func report(_ json: JSONValue, styled: @autoclosure () -> String) {
        if wantsJSON { print(json.text) } else { print(styled: styled()) }
    }

    /// Formats rows as a table if `mneme` is printing to a terminal. Returns nil for scripts and for `ai-memory`.
    /// - Parameter whole: the titles of columns that are never truncated.
    func table(_ rows: [JSONValue], _ fields: KeyValuePairs<String, String>, whole: [String] = []) -> String? {
        guard !host.isCalledAsAIMemory, let columns = Terminal.columns, !rows.isEmpty else { return nil }
        let cells = rows.map { row in
            fields.map { row[$0.value]?.stringValue?.escapedLine ?? row[$0.value]?.text ?? "" }
        }
        return Terminal.table(fields.map(\.key), cells, whole: whole, columns: columns)
    }
}

extension Comparable {
    func clamped(_ range: ClosedRange<Self>) -> Self { min(max(self, range.lowerBound), range.upperBound) }
}
