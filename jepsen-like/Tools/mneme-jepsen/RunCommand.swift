import ArgumentParser
import ClusterTools
import Harness

/// `mneme-jepsen run`: one workload under some faults.
struct RunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run one workload under some faults, and judge it.")

    @OptionGroup var common: CommonOptions
    @Option(help: "What clients do; see 'mneme-jepsen list'.")
    var workload = "register"
    @Option(help: "Kinds of faults, separated by commas, or 'none'.")
    var faults = "kill,pause,partition"
    @Option(help: "Seconds with faults.")
    var seconds = 30
    @Option(help: "mneme or etcd.")
    var database = "mneme"
    @Flag(help: "etcd only: reads that its documentation calls possibly stale.")
    var serializableReads = false
    @Option(help: ArgumentHelp("A bug of the nodes, which have to be a test build: M01 to M91.", visibility: .hidden))
    var mutant: String?
    @Option(help: ArgumentHelp("Numbers of the nodes that have it. (default: all)", visibility: .hidden))
    var mutantNodes: String?
    @Flag(help: ArgumentHelp("Clients take a lost answer for a failure.", visibility: .hidden))
    var clientMutant = false
    @Option(help: ArgumentHelp("A way in which the harness is wrong: H1 to H12.", visibility: .hidden))
    var sabotage: String?

    func run() async throws {
        let seed = common.freshSeed()
        let kinds = faults == "none" ? [] : faults.split(separator: ",").map(String.init)
        guard let system = RunOptions.System(rawValue: database) else {
            throw ValidationError("--database must be mneme or etcd (got '\(database)')")
        }
        var options = try common.runOptions(
            workload: workload, faults: kinds, seed: seed, name: "\(database)-\(workload)-\(seed)")
        options.seconds = seconds
        options.database = system
        options.readsAreSerializable = serializableReads
        options.mutant = mutant
        options.mutantPlaces = try mutantNodes.map(Self.places)
        options.clientMutant = clientMutant
        if let sabotage {
            guard let chosen = Sabotage(rawValue: sabotage) else {
                throw ValidationError("--sabotage must be H1 to H12")
            }
            options.sabotage = chosen
        }
        let result = try await Runner.run(options, console: Console())
        Runner.tell(result, console: Console())
        if result.verdict == .invalid { throw ExitCode.broken }
        if result.verdict == .unknown { throw ExitCode.undecided }
    }

    private static func places(_ text: String) throws -> Set<Int> {
        let numbers = text.split(separator: ",").map { Int($0) ?? 0 }
        guard numbers.allSatisfy({ $0 > 0 }) else {
            throw ValidationError("--mutant-nodes must be numbers such as 1,3 (got '\(text)')")
        }
        return Set(numbers.map { $0 - 1 })
    }
}
