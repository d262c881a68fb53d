import ArgumentParser
import ClusterTools
import Harness

/// `mneme-jepsen`: injects faults into real clusters and checks the histories that their clients observed.
///
/// This target contains only the command line. Databases, nemeses and checkers belong in other targets.
@main
struct MnemeJepsen: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mneme-jepsen",
        abstract: "Run real nodes, inject faults, and check that every guarantee holds.",
        discussion: """
            Examples:
              mneme-jepsen chaos                                     # ten-minute overall test
              mneme-jepsen run --workload bank --faults kill,partition --seconds 30
              mneme-jepsen external --endpoints a:9077,b:9077,c:9077 # check a cluster of your own
              mneme-jepsen check history.jsonl                       # check a stored history (JSON lines or EDN)
              mneme-jepsen list                                      # list the workloads and faults

            Exit codes: 0 passed; 1 a guarantee was violated; 2 inconclusive, because something could not be checked;
            64 invalid command line; 70 the harness itself failed.
            """,
        subcommands: [
            ChaosCommand.self, RunCommand.self, MatrixCommand.self, PowerCommand.self, CasesCommand.self,
            CheckCommand.self, SabotageCommand.self, MutantsCommand.self, ListCommand.self, AgentsCommand.self,
            ExternalCommand.self,
        ])

    /// Gives a failure of the harness its own exit code, so that it cannot be mistaken for a violation.
    static func main() async {
        do {
            var command = try parseAsRoot()
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
        } catch let error as HarnessError {
            Console.error("Error: \(error)")
            exit(withError: ExitCode.harnessFailed)
        } catch {
            exit(withError: error)
        }
    }
}

struct ListCommand: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List the workloads and faults.")

    func run() {
        print("Workloads:")
        for workload in Workloads.all { print("  \(workload.name.padded(14)) \(workload.summary)") }
        print("\nFaults:")
        for nemesis in Nemeses.all { print("  \(nemesis.name.padded(14)) \(nemesis.summary)") }
    }
}

extension String {
    func padded(_ width: Int) -> String { self + String(repeating: " ", count: max(0, width - count)) }
}
