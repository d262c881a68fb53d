import ArgumentParser
import MeshSimulator
import Store

/// `mneme-sim mesh`: federated stores on virtual time, one seed per run.
struct MeshCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mesh",
        abstract: "Reuse titles across Mneme stores and v0.6.3 nodes, with faults, and check that no memory is lost.")

    @Option(help: "The first seed.")
    var seed: UInt64 = 1
    @Option(help: "The number of seeds.")
    var count: UInt64 = 1
    @Option(help: "Feature level of the Mneme stores. Below 8 their merge rules lose memories.")
    var level = FeatureLevel.max
    @Flag(help: "Print every request.")
    var trace = false

    func run() async throws {
        var failed: [UInt64] = []
        for seed in seed..<(seed + count) {
            let run = try MeshRun(seed: seed, level: level, trace: trace ? { @Sendable in print($0) } : nil)
            guard let violation = try await run.perform().violations.first else { continue }
            print("seed \(seed): \(violation.text)")
            failed.append(seed)
        }
        print("\(failed.count) of \(count) seeds failed\(failed.isEmpty ? "" : ": \(failed)")")
        if !failed.isEmpty { throw ExitCode(129) }
    }
}
