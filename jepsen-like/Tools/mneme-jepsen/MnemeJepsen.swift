import ArgumentParser
import ClusterTools
import Harness

/// `mneme-jepsen`: breaks real clusters and judges what their clients saw.
///
/// This is only the command line; knowledge of databases, faults and judges belongs elsewhere.
@main
struct MnemeJepsen: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mneme-jepsen",
        abstract: "Run real nodes, hurt them, and check that every promise was kept.",
        discussion: """
            Examples:
              mneme-jepsen chaos                                     # five minutes of everything
              mneme-jepsen run --workload bank --faults kill,partition --seconds 30
              mneme-jepsen check history.jsonl                       # judges a stored history again, also one in EDN
              mneme-jepsen list                                      # workloads and faults

            Exit codes: 0 every promise held; 1 one was broken; 2 nobody can tell, because something could not be checked;
            64 a wrong command line; 70 the harness itself failed.
            """,
        subcommands: [
            ChaosCommand.self, RunCommand.self, MatrixCommand.self, PowerCommand.self, CasesCommand.self,
            CheckCommand.self, SabotageCommand.self, MutantsCommand.self, ListCommand.self, AgentsCommand.self,
        ])

    /// A harness that failed must not end like one that found something.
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
    static let configuration = CommandConfiguration(commandName: "list", abstract: "Name the workloads and the faults.")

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
