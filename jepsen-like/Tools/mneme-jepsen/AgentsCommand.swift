import ArgumentParser
import ClusterTools
import Harness

/// `mneme-jepsen agents`: runs `AgentsCase`.
struct AgentsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "agents",
        abstract: "Start many `mneme mcp` processes on one empty directory, and kill them and their node.")

    @OptionGroup var common: CommonOptions
    @Option(help: "Number of agent processes, 1 to 50.") var agents = 10
    @Option(help: "Number of memories that each agent stores, 10 to 2000.") var memories = 1_000

    func run() async throws {
        guard (1...50).contains(agents), (10...2_000).contains(memories) else {
            throw ValidationError("--agents must be 1 to 50, and --memories 10 to 2000")
        }
        let options = try common.runOptions(workload: "agents", faults: [], seed: common.freshSeed(), name: "agents")
        let scenario = try AgentsCase(
            executable: options.executable, agents: agents, memories: memories, seed: options.seed)
        do {
            print("held: \(try await scenario.run())")
            try RunDirectory.markAsPassed(options.directory)
        } catch let error as HarnessError where error.isFinding {
            print("BROKEN with --seed \(options.seed): \(error)")
            throw ExitCode.broken
        }
    }
}
