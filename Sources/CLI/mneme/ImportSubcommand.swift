import ArgumentParser
import Client
import ClusterTools
import Import
import JSON
import Posix

/// `mneme import` loads a database or export of v0.6.3 into a cluster and reports what changed.
struct ImportSubcommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Import a JSON export or a v0.6.3 database.",
        discussion: """
            mneme import ~/.claude/ai-memory.db
            mneme import export.json --endpoints 127.0.0.1:9077,127.0.0.1:9078

            From a database, this imports memories, links with their validity, aliases, the archive and namespace \
            standards. From an export, it imports everything. If a different memory with the same id or title exists, \
            the more recently changed one wins unless --on-conflict says otherwise, and a replaced memory is archived. \
            Repeating an import restores deleted memories and leaves the rest unchanged.
            """)

    @Argument(help: "The database file or the JSON export, or - for an export on standard input.")
    var file: String
    @Option(
        name: .long,
        help: "Which memory wins a conflict: newer (default), replace (the file's) or skip (the existing one).")
    var onConflict: String?
    @Option(name: .customLong("agent-id"), help: "Agent to act as in namespaces that have a policy.")
    var agentID: String?
    @OptionGroup var client: ClientArguments

    func validate() throws {
        guard let onConflict, !["newer", "replace", "skip"].contains(onConflict) else { return }
        throw ValidationError("--on-conflict must be newer, replace or skip (got '\(onConflict)')")
    }

    func run() async throws {
        let isJSON = client.json
        var options = client.options(agentID: agentID)
        // A batch may wait for its turn behind other large writes, and a new attempt would lose its place.
        options.attemptTimeoutMilliseconds = options.callTimeoutMilliseconds
        let console = Console()
        let report: Importer.Report
        do {
            let progress = ProgressLine()
            defer { progress.finish() }
            let importer = Importer(
                try await client.memoryEndpoints(), onConflict: onConflict, options: options)
            report = try await importer.run(path: file) { table, sent, total in
                progress.show(table, done: sent, of: total, .rows)
            }
        } catch let error as ToolError {
            Console.error(block: "Error: \(error)")
            throw ExitCode(ExitStatus.failure)
        }
        for warning in report.warnings { Console.error("warning: \(warning)") }
        if isJSON {
            Console.write(Self.document(report).text + "\n")
        } else {
            let sent = report.sent.filter { $0.rows > 0 }.map { "\($0.rows) \($0.table)" }.joined(separator: ", ")
            console.line("sent: \(sent.isEmpty ? "nothing" : sent)")
            for line in report.notes + report.errors { Console.error(line) }
            Console.write(
                "imported \(report.memories) memories and \(report.links) links, \(report.errors.count) errors\n")
            if let counts = report.counts { print(counts.text) }
            if let counts = report.records { print("records: \(counts.text)") }
            if !report.leftOut.isEmpty { print("not imported: \(report.leftOut.joined(separator: ", "))") }
        }
        if !report.errors.isEmpty { throw ExitCode(ExitStatus.failure) }
    }

    private static func document(_ report: Importer.Report) -> JSONObject {
        func strings(_ lines: [String]) -> JSONValue { .array(lines.map { .string($0) }) }
        var document = JSONObject([
            ("errors", strings(report.errors)), ("imported", .integer(Int64(report.memories))),
            ("left_out", strings(report.leftOut)), ("links", .integer(Int64(report.links))),
            ("notes", strings(report.notes)), ("warnings", strings(report.warnings)),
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
