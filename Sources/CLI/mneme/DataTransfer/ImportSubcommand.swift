import ArgumentParser
import Client
import ClusterTools
import Import
import JSON
import Operations
import Posix
import StoreAccess

/// `mneme import` loads JSON Lines, an export or a database of v0.6.3 into a cluster and reports what changed.
struct ImportSubcommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Import JSON Lines, a JSON export or a v0.6.3 database.",
        discussion: """
            mneme import memories.jsonl
            mneme import ~/.claude/ai-memory.db
            mneme import export.json --endpoints 127.0.0.1:9077,127.0.0.1:9078

            A line of JSON Lines needs only content, and may have date, namespace, tags and metadata. Other fields go \
            into its metadata. By default, it goes to the project's namespace and replaces no memory.

            From a database, this imports memories, links with their validity, aliases, the archive and namespace \
            standards. From an export, it imports all but subscriptions. If a different memory with the same id or \
            title exists, the more recently changed one wins unless --on-conflict says otherwise, and a replaced \
            memory is archived. \
            Repeating an import restores and names deleted and forgotten memories, but no erased one.
            """)

    @Argument(help: "The file, or - for JSON Lines or an export on standard input.")
    var file: String
    @Option(name: .shortAndLong, help: "Namespace of the JSON Lines that have none. (default: name of the project)")
    var namespace: String?
    @Option(
        name: .long,
        help: ArgumentHelp(
            "Which memory wins a conflict: newer (default), replace (the file's) or "
                + "skip (the existing one; default for JSON Lines)."))
    var onConflict: String?
    @Flag(help: "Leave out what was deleted or forgotten in this store.")
    var skipRemoved = false
    @Flag(help: "Also store the records that may have been erased in this store.")
    var allRecords = false
    @Option(name: .customLong("agent-id"), help: "Agent to act as in namespaces that have a policy.")
    var agentID: String?
    @OptionGroup var client: ClientArguments

    func validate() throws {
        guard let onConflict, !["newer", "replace", "skip"].contains(onConflict) else { return }
        throw ValidationError("--on-conflict must be newer, replace or skip (got '\(onConflict)')")
    }

    func run() async throws {
        let isJSON = client.json
        let console = Console()
        let report: Importer.Report
        // JSON Lines print their messages as they go.
        var messages: [String] = []
        do {
            let progress = ProgressLine()
            defer { progress.finish() }
            let endpoints = try await client.memoryEndpoints()
            switch try ImportFile.open(file, importCommand: client.store.command(["import", "-"])) {
            case .tables(let source):
                guard namespace == nil else { throw ToolError("--namespace is for JSON Lines; an export has its own") }
                var importer = Importer(endpoints, onConflict: onConflict, options: options(agentID: agentID))
                importer.skipsRemoved = skipRemoved
                importer.takesAllRecords = allRecords
                importer.replacesRank = source.isOwnExport
                if source.isOwnExport, !isJSON {
                    progress.note("note: an export carries no removals, so the import removes nothing here")
                }
                report = try await importer.run(source, cleansRows: true) { table, sent, total in
                    progress.show(table, done: sent, of: total, .rows)
                }
                messages = report.notes + report.errors
            case .lines(let lines, let position):
                let agent = try CallerIdentity.agentID(flag: agentID)
                let store = StoreClient(endpoints: endpoints, options: options(agentID: agent))
                var importer = LineImporter(
                    store, onConflict: onConflict, skipsRemoved: skipRemoved, progress: progress)
                report = try await importer.run(lines, author: store.agentOfKey(), position: position) {
                    let name = try await client.namespace(namespace)
                    if let problem = Validation.namespace(name) { throw ToolError(problem) }
                    if namespace == nil { progress.note("note: rows without a namespace go to \(name)") }
                    return name
                }
            }
        } catch let error as ToolError {
            Console.error(block: "Error: \(error)")
            throw ExitCode(ExitStatus.failure)
        }
        for warning in report.warnings { Console.error("warning: \(warning)") }
        if !report.broughtBack.isEmpty {
            Console.error(
                "warning: \(report.broughtBack.count) removed memories are back. Remove them again if you do not want "
                    + "them, and add --skip-removed to the next import")
        }
        if isJSON {
            Console.write(Self.document(report).text + "\n")
        } else {
            let sent = report.sent.filter { $0.rows > 0 }.map { "\($0.rows) \($0.table)" }.joined(separator: ", ")
            console.line("sent: \(sent.isEmpty ? "nothing" : sent)")
            for line in messages { Console.error(line) }
            Console.write(
                "imported \(report.memories) memories and \(report.links) links, \(report.errorCount) errors\n")
            if let counts = report.counts { print(counts.text) }
            if let counts = report.records { print("records: \(counts.text)") }
            if !report.leftOut.isEmpty { print("not imported: \(report.leftOut.joined(separator: ", "))") }
        }
        if !report.errors.isEmpty { throw ExitCode(ExitStatus.failure) }
    }

    private func options(agentID: String?) -> ClientOptions {
        var options = client.options(agentID: agentID)
        // A batch may wait for its turn behind other large writes, and a new attempt would lose its place.
        options.attemptTimeoutMilliseconds = options.callTimeoutMilliseconds
        return options
    }

    private static func document(_ report: Importer.Report) -> JSONObject {
        func strings(_ lines: [String]) -> JSONValue { .array(lines.map { .string($0) }) }
        var document = JSONObject([
            ("errors", strings(report.errors)), ("imported", .integer(Int64(report.memories))),
            ("left_out", strings(report.leftOut)), ("links", .integer(Int64(report.links))),
            ("notes", strings(report.notes)), ("warnings", strings(report.warnings)),
            ("brought_back", strings(report.broughtBack)),
        ])
        for member in report.counts?.json.members ?? [] { document[member.key] = member.value }
        document["records"] = report.records.map { .object($0.json) }
        return document
    }
}

extension Importer.Counts {
    private var named: [(String, Int)] {
        [("created", created), ("replaced", replaced), ("unchanged", unchanged), ("skipped", skipped)]
    }

    fileprivate var text: String { named.map { "\($0) \($1)" }.joined(separator: ", ") }
    fileprivate var json: JSONObject { JSONObject(named.map { ($0, .integer(Int64($1))) }) }
}
