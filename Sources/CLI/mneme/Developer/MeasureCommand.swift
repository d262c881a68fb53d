import ArgumentParser
import Benchmarks
import Client
import ClusterTools
import Drills
import PersonalNode
import Posix

/// `mneme measure`: benchmarks for requests, the state machine, migration and recall.
struct MeasureCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "measure", abstract: "Benchmark requests or individual components.",
        subcommands: [SurfaceCommand.self, ApplyCommand.self, MigrationCommand.self, MeasureRecallCommand.self])

    struct SurfaceCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "surface", abstract: "Measure the latency of each kind of request.",
            discussion: """
                mneme measure surface --endpoints 127.0.0.1:9077 --memories 1000

                One client sends one request at a time. This writes test data, so use a disposable cluster.
                """)
        @Option(help: "Number of memories to store first.")
        var memories = 1_000
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let console = Console()
            do {
                let measurement = try APILatencyMeasurement(try client.client(), memories: memories)
                let rows = try await measurement.run { console.progress($0) }
                console.line(APILatencyMeasurement.table(rows, memories: memories))
            } catch let error as ToolError {
                Console.error(block: "Error: \(error)")
                throw ExitCode(ExitStatus.failure)
            }
        }
    }

    struct MigrationCommand: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "migration",
            abstract: "Measure the migration of an earlier release's store.")
        @Option(help: "Number of 500-byte memories, 1 to 1000000.")
        var memories = 100_000
        @Option(help: "A new directory, which is removed afterwards.")
        var directory = "./mneme-measure"

        func validate() throws {
            try require("--memories", memories, in: 1...1_000_000)
        }

        func run() throws {
            let result = try MigrationMeasurement(directory: directory).run(rows: memories)
            func milliseconds(_ duration: Duration) -> Int { Int(duration / .milliseconds(1)) }
            Console.write(
                """
                | migration of \(memories) memories | |
                |---|---:|
                | rows/s while they were stored | \(Int(result.filledRowsPerSecond)) |
                | the entry that begins it, ms | \(milliseconds(result.begin)) |
                | steps | \(result.steps) |
                | the longest step, ms | \(milliseconds(result.longestStep)) |
                | all of it, ms | \(milliseconds(result.total)) |

                """)
        }
    }

    struct ApplyCommand: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "apply", abstract: "Measure state machine throughput, without consensus.")
        @Option(help: "Rows of each kind, 1 to 1000000.")
        var rows = 30_000
        @Option(help: "Entries per transaction.")
        var batch = 256
        @Option(help: "A new directory, which is removed afterwards.")
        var directory = "./mneme-measure"

        func validate() throws {
            try require("--rows", rows, in: 1...1_000_000)
            try require("--batch", batch, in: 1...4_096)
        }

        func run() throws {
            let results = try ApplyMeasurement(directory: directory).run(rows: rows, batch: batch)
            Console.write("| apply, \(rows) entries in transactions of \(batch) | rows/s |\n|---|---:|\n")
            for result in results { Console.write("| \(result.name) | \(Int(result.rowsPerSecond)) |\n") }
        }
    }
}
