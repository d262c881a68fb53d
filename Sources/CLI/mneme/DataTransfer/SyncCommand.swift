import ArgumentParser
import Client
import ClusterTools
import Import
import Posix

/// `mneme sync` exchanges memories once between a cluster and a database file of v0.6.3.
struct SyncCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sync",
        abstract: "Sync once with a v0.6.3 database file.",
        discussion: """
            mneme sync ai-memory.db --dry-run
            mneme sync ai-memory.db --direction merge --endpoints 127.0.0.1:9077,127.0.0.1:9078

            merge keeps the newer row on both sides, while pull and push overwrite one side. Memories and links are \
            copied. The file is written in one transaction, and may be in use at the same time.
            """)

    @Argument(help: "The database file (schema 16).")
    var file: String
    @Option(
        name: [.customShort("d"), .long],
        help: "pull: from the file into the cluster; push: from the cluster into the file; merge: both.")
    var direction = "merge"
    @Flag(help: "Only count the differences, by id and modification time.")
    var dryRun = false
    @Flag(help: "Keep the original authors of pulled rows instead of recording this agent.")
    var trustSource = false
    @Option(help: ClientArguments.agentHelp)
    var agentId: String?
    @OptionGroup var client: ClientArguments

    func run() async throws {
        do {
            let direction = try FileSync.Direction(parsing: direction)
            let agent = try CallerIdentity.agentID(flag: agentId)
            let sync = FileSync(
                endpoints: try await client.memoryEndpoints(), options: client.options(agentID: agent),
                agentID: trustSource ? nil : agent)
            if !client.json { Console.error("note: a sync covers every namespace, and carries no removals") }
            let report = try await sync.run(path: file, direction, isDryRun: dryRun)
            Console.write((client.json ? report.json.text : report.text) + "\n")
            for row in report.refused { Console.error("left out: \(row)") }
        } catch let error as ToolError {
            Console.error(block: "Error: \(error)")
            throw ExitCode(ExitStatus.failure)
        }
    }
}
