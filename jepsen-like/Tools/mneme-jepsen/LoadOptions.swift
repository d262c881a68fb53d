import ArgumentParser
import Foundation
import Harness

/// The flags of every command that runs clients and writes a report.
struct LoadOptions: ParsableArguments {
    private static let defaultResults = ".build/jepsen"

    @Option(help: "Directory for histories and reports, with one subdirectory per run.")
    var results = Self.defaultResults
    @Option(help: "Random seed, to repeat the same choices. (default: random)")
    var seed: UInt64?
    @Option(help: "Total operations per second of all clients.")
    var rate = 150
    @Option(help: "Number of clients, 1 to 200.")
    var clients = 10

    func freshSeed() -> UInt64 { seed ?? UInt64.random(in: 1...999_999_999) }

    /// Returns the options of a run that has no directory and no executable yet.
    func runOptions(workload: String, faults: [String], seed: UInt64) -> RunOptions {
        var options = RunOptions(
            workload: workload, faults: faults, seed: seed, directory: "", executable: "", libraries: "")
        options.rate = rate
        options.clients = clients
        if results != Self.defaultResults { options.pathArguments = ["--results", results] }
        return options
    }

    /// Returns the options with an empty subdirectory of `results`.
    func claimingDirectory(_ options: RunOptions, _ name: String) throws(HarnessError) -> RunOptions {
        var options = options
        options.directory = try RunDirectory.claim(URL(fileURLWithPath: results).appendingPathComponent(name).path)
        return options
    }
}
