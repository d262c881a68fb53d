import APICodec
/// What a handler gets: its arguments, the way to its store, and the ways to answer.
import Client
import ClusterTools
import Foundation
import JSON
import MCPRelay
import Posix
import TextFormats

struct Call: Sendable {
    static let tiers = ["short", "mid", "long"]

    let arguments: Arguments
    let settings: FormerSettings
    let surroundings: Surroundings
    let environment: [String: String]

    // MARK: Arguments

    subscript(name: String) -> String? { arguments[name] }
    /// For a parameter that is required or has a default.
    func text(_ name: String) -> String { arguments[name] ?? "" }
    func flag(_ name: String) -> Bool { arguments.isGiven(name) }
    /// A count that is too large to hold means all.
    func integer(_ name: String) -> Int? { arguments[name].map { Int($0) ?? .max } }
    func count(_ name: String) -> Int { integer(name) ?? 0 }

    func number(_ name: String) throws(ToolError) -> Double? {
        guard let number = arguments[name].flatMap({ Double($0) }) else { return nil }
        guard number.isFinite else { throw ToolError("\(name) must be a finite number (got \(number))") }
        return number
    }

    /// The parts of a comma list, without blanks around them and without empty ones.
    func list(_ name: String) -> [String]? {
        arguments[name]?.split(separator: ",").map { WrittenText.trimmed(String($0)) }.filter { !$0.isEmpty }
    }

    func checkedTier() throws(ToolError) -> String {
        guard Self.tiers.contains(text("tier")) else {
            throw ToolError("invalid tier: \(text("tier")) (use short, mid, long)")
        }
        return text("tier")
    }

    /// v0.6.3 takes an unknown tier for none.
    var knownTier: String? {
        guard let tier = arguments["tier"] else { return nil }
        if Self.tiers.contains(tier) { return tier }
        Console.error("warning: unknown tier '\(tier)' is ignored (use short, mid, long)")
        return nil
    }

    var namedAgent: String? {
        [arguments["agent-id"], environment["AI_MEMORY_AGENT_ID"]].compactMap { $0 }.first { !$0.isEmpty }
    }

    // MARK: The store

    /// A variable that somebody has set for the cluster must not turn `--db scratch.db forget` against it. For `mcp` the
    /// two together mean an import into the cluster.
    var namesCluster: Bool {
        let namesFile = surroundings.isCalledByFormerName && arguments["db"] != nil
        if namesFile, arguments.route.command.name != "mcp" { return flag("endpoints") }
        return flag("endpoints") || environment["MNEME_ENDPOINTS"]?.isEmpty == false
    }
    var usesDatabase: Bool { surroundings.isCalledByFormerName && !namesCluster }
    var databasePath: String { settings.database(flag: arguments["db"]) ?? "" }

    func database(at path: String? = nil) throws(ToolError) -> Database {
        try Database(path ?? databasePath, settings: NodeSettings(settings), personal: surroundings.personal)
    }

    /// Starts the node if that is needed.
    /// - Parameter agentID: nil acts as the agent that was named, or as one that is made up.
    func store(as agentID: String? = nil) async throws -> StoreLink {
        let agent = try CallerIdentity.agentID(flag: agentID ?? arguments["agent-id"])
        guard !usesDatabase else { return try await link(to: database(), as: agent) }
        // An option that the command has itself means something else.
        let own = arguments.route.command.parameters.map(\.name)
        let names = Program.connection.map(\.name).filter { !own.contains($0) }
        var (endpoints, options) = try await surroundings.connect(
            names.compactMap { name in arguments[name].map { "--\(name)=\($0)" } })
        options.agentID = agent
        return StoreLink(endpoints: endpoints, options: options)
    }

    func link(to database: Database, as agentID: String) async throws -> StoreLink {
        var options = ClientOptions(agentID: agentID)
        // `ai-memory serve` may be the node of the database, and asks everybody for this key.
        options.apiKey = settings.apiKey ?? options.apiKey
        // The export of a large store is one call, and a script of v0.6.3 has no way to ask for more time.
        options.callTimeoutMilliseconds = Int64((integer("timeout") ?? 300).clamped(1...3_600)) * 1_000
        var database = database
        database.isForAgent = arguments.route.command.name == "mcp"
        return try await database.open(options)
    }

    /// The store without what has expired. A cluster collects by itself, but the node of a database seldom lives so long.
    func collectedStore() async throws -> StoreLink {
        let store = try await store()
        if usesDatabase, try await store.send("POST", "/api/v1/gc", ["dry_run": true]).integer("would_delete") > 0 {
            try await store.send("POST", "/api/v1/gc")
        }
        return store
    }

    // MARK: Answers

    var wantsJSON: Bool { flag("json") }

    /// Prints one line.
    func print(_ text: String) { print(block: text.escapedLine) }
    func print(lines: [String]) { print(block: lines.map(\.escapedLine).joined(separator: "\n")) }
    /// Prints a text whose line feeds are its own, such as a table or indented JSON.
    func print(block text: String) { Console.write(text + "\n") }
    /// Prints a text with colours, in which everything quoted is escaped already.
    func print(styled text: String) { Console.write(styled: text + "\n") }

    func answer(_ json: JSONValue, or text: @autoclosure () -> String) { print(wantsJSON ? json.text : text()) }
    func answer(_ json: JSONValue, lines: @autoclosure () -> [String]) {
        print(lines: wantsJSON ? [json.text] : lines())
    }
    func answer(_ json: JSONValue, block: @autoclosure () -> String) { print(block: wantsJSON ? json.text : block()) }
    func answer(_ json: JSONValue, styled: @autoclosure () -> String) {
        if wantsJSON { print(json.text) } else { print(styled: styled()) }
    }

    /// A table, if a person looks at `mneme`. Scripts, and everybody who calls `ai-memory`, get nil.
    /// - Parameter whole: see `Terminal.table`.
    func table(_ rows: [JSONValue], _ fields: KeyValuePairs<String, String>, whole: [String] = []) -> String? {
        guard !surroundings.isCalledByFormerName, let columns = Terminal.columns, !rows.isEmpty else { return nil }
        let cells = rows.map { row in
            fields.map { row[$0.value]?.stringValue?.escapedLine ?? row[$0.value]?.text ?? "" }
        }
        return Terminal.table(fields.map(\.key), cells, whole: whole, columns: columns)
    }
}

extension JSONValue {
    /// Members of a node's answer. One that is absent reads as empty.
    func string(_ key: String) -> String { self[key]?.stringValue ?? "" }
    func integer(_ key: String) -> Int { self[key]?.integerValue ?? 0 }
    func rows(_ key: String) -> [JSONValue] { self[key]?.arrayValue ?? [] }
    func texts(_ key: String) -> [String] { rows(key).compactMap(\.stringValue) }

    /// The object with these members alone.
    func keeping(_ keys: String...) -> JSONValue { keys.reduce([:]) { $0.adding($1, self[$1]) } }

    func removing(_ key: String) -> JSONValue {
        guard var object = objectValue else { return self }
        object[key] = nil
        return .object(object)
    }

    /// An object of the members that have a value.
    static func present(_ members: KeyValuePairs<String, JSONValue?>) -> JSONValue {
        members.reduce([:]) { $0.adding($1.key, $1.value) }
    }

    static func optional(_ text: String?) -> JSONValue? { text.map { .string($0) } }

    /// One line of JSON with the members in this order, and all others behind them.
    func text(inOrder keys: [String]) -> String {
        let others = objectValue?.members.map(\.key).filter { !keys.contains($0) } ?? []
        let members = (keys + others).compactMap { key in self[key].map { "\(JSONValue.string(key).text):\($0.text)" } }
        return "{" + members.joined(separator: ",") + "}"
    }
}

extension Comparable {
    func clamped(_ range: ClosedRange<Self>) -> Self { min(max(self, range.lowerBound), range.upperBound) }
}

extension String {
    /// At most so many bytes, and never a part of a character.
    func cut(toBytes bytesMax: Int) -> String {
        var bytes = 0
        return String(
            prefix { character in
                bytes += character.utf8.count
                return bytes <= bytesMax
            })
    }
}

enum Now {
    static var seconds: Int64 { Int64(Date().timeIntervalSince1970) }
    static var text: String { Timestamp.text(nanoseconds: Int64(Date().timeIntervalSince1970 * 1e6) * 1_000) }
    /// As it stands in the names of files: `2026-03-09T101500Z`.
    static var stamp: String { text.prefix(19).filter { $0 != ":" } + "Z" }
}
