import ArgumentParser
import Benchmarks
import ClusterTools

/// `mneme measure recall`: measures recall latency and startup time for a store of a given size.
struct MeasureRecallCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recall", abstract: "Measure recall latency, without HTTP or consensus.",
        discussion: """
            mneme measure recall --directory ./recall --memories 100000 --fill
            mneme measure recall --directory ./recall --memories 100000

            The first command creates a store with clustered vectors and random texts. The second opens it in a fresh \
            process and runs the queries. Remove the directory afterwards.
            """)
    @Option(help: "Number of memories, 100 to 5000000; use the same value in both runs.")
    var memories = 1_000
    @Option(help: "Queries of each kind, 10 to 100000.")
    var questions = 1_000
    @Option(help: "Directory of the store; with --fill it must not exist yet.")
    var directory = "./mneme-measure"
    @Flag(help: "Create the store instead of querying it.")
    var fill = false

    func validate() throws {
        try require("--memories", memories, in: 100...5_000_000)
        try require("--questions", questions, in: 10...100_000)
    }

    func run() throws {
        let measurement = RecallMeasurement(directory: directory, memories: memories)
        if fill {
            let console = Console()
            let filling = try measurement.fill { console.progress($0) }
            Console.write(
                """
                filled: \(memories) memories applied in \(Self.text(filling.applySeconds)) s, all vectors linked after \
                \(Self.text(filling.linkedSeconds)) s\n
                """)
            return
        }
        let (store, opening) = try measurement.open()
        defer { store.close() }
        let megabytes = 1_048_576.0
        Console.write(
            """
            opened: \(memories) memories, \(opening.vectors) vectors (\(opening.unlinked) unlinked) in \
            \(Self.text(opening.openSeconds)) s, the first recall took \(Self.text(opening.firstRecallMilliseconds)) \
            ms; resident: \(Int(Double(opening.anonymousBytes) / megabytes)) MiB of its own, \
            \(Int(Double(opening.fileBytes) / megabytes)) MiB of files

            | recall, \(memories) memories | p50 ms | p95 ms | p99 ms | found |
            |---|---:|---:|---:|---:|

            """)
        for row in try measurement.measureQueries(store, count: questions) {
            Console.write(
                "| \(row.name) | \(Self.text(row.p50)) | \(Self.text(row.p95)) | \(Self.text(row.p99)) | "
                    + "\(Self.text(row.foundShare)) |\n")
        }
    }

    private static func text(_ value: Double) -> String {
        let hundredths = Int((value * 100).rounded())
        let fraction = hundredths % 100
        return "\(hundredths / 100).\(fraction < 10 ? "0" : "")\(fraction)"
    }
}
