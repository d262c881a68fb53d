import ArgumentParser
import ClusterTools
import Harness

/// `mneme-jepsen run`: runs one workload under the given faults.
struct RunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run one workload under the given faults, and check its history.")

    @OptionGroup var common: CommonOptions
    @Option(help: "Workload to run; see 'mneme-jepsen list'.")
    var workload = "register"
    @Option(help: "Comma-separated faults, or 'none'.")
    var faults = "kill,pause,partition"
    @Option(help: "Duration of the fault phase, in seconds.")
    var seconds = 30
    @Option(help: "Database to test: mneme or etcd.")
    var database = "mneme"
    @Flag(help: "Start the nodes without tuning flags, and write enough for background checkpoints.")
    var defaultSettings = false
    @Flag(help: "etcd only: use serializable reads, which may be stale.")
    var serializableReads = false
    @Option(help: ArgumentHelp("Deliberate bug to enable in a test build, by mutant id.", visibility: .hidden))
    var mutant: String?
    @Option(help: ArgumentHelp("Numbers of the nodes that have the bug. (default: all)", visibility: .hidden))
    var mutantNodes: String?
    @Flag(help: ArgumentHelp("Make clients treat a lost response as a failure.", visibility: .hidden))
    var clientMutant = false
    @Option(help: ArgumentHelp("Deliberate bug to enable in the harness, or lie to tell.", visibility: .hidden))
    var sabotage: String?

    func run() async throws {
        let seed = common.freshSeed()
        let kinds = faults == "none" ? [] : faults.split(separator: ",").map(String.init)
        guard let system = RunOptions.System(rawValue: database) else {
            throw ValidationError("--database must be mneme or etcd (got '\(database)')")
        }
        let bug = sabotage.flatMap(Sabotage.init)
        let lie = bug == nil ? try Selection.lie(sabotage) : nil
        let affectedNodes = try mutantNodes.map(Self.nodeIndices)
        var options = try common.runOptions(
            workload: workload, faults: kinds, seed: seed, name: "\(database)-\(workload)-\(seed)")
        options.seconds = seconds
        options.usesDefaultSettings = defaultSettings
        options.database = system
        options.readsAreSerializable = serializableReads
        options.mutant = mutant
        options.mutantNodes = affectedNodes
        options.clientMutant = clientMutant
        options.sabotage = bug
        options.lie = lie
        let console = Console()
        try Runner.conclude(try await Runner.run(options, console: console), console: console)
    }

    private static func nodeIndices(_ text: String) throws -> Set<Int> {
        let numbers = text.split(separator: ",").map { Int($0) ?? 0 }
        guard numbers.allSatisfy({ $0 > 0 }) else {
            throw ValidationError("--mutant-nodes must be numbers such as 1,3 (got '\(text)')")
        }
        return Set(numbers.map { $0 - 1 })
    }
}
