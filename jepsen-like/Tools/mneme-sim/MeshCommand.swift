import ArgumentParser
import MeshSimulator

/// `mneme-sim mesh`: federated stores on virtual time, one seed per run.
struct MeshCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mesh",
        abstract: "Federate Mneme and v0.6.3 nodes, with faults, and check that Mneme loses and revives nothing.")

    @Option(help: "The first seed.")
    var seed: UInt64 = 1
    @Option(help: "The number of seeds.")
    var count: UInt64 = 1
    @Flag(help: "Print every request.")
    var trace = false

    func run() async throws {
        var failed: [UInt64] = []
        var withMneme: [MeshComparison.Defect] = []
        var withoutMneme: [MeshComparison.Defect] = []
        let output: @Sendable (String) -> Void = { print($0) }
        for seed in seed..<(seed + count) {
            let titles = try await MeshRun(seed: seed, trace: trace ? output : nil).perform()
            if trace { print("COMPARISON") }
            let comparison = try await MeshComparison(seed: seed, trace: trace ? output : nil)
            withMneme += comparison.withMneme
            withoutMneme += comparison.withoutMneme
            guard let violation = titles.violations.first?.text ?? comparison.violations.first else { continue }
            print("seed \(seed): \(violation)")
            failed.append(seed)
        }
        for defect in MeshComparison.Defect.allCases {
            let counts = [withMneme, withoutMneme].map { $0.count { $0 == defect } }
            print("\(defect.rawValue): \(counts[0]) with Mneme, \(counts[1]) without")
        }
        print("\(failed.count) of \(count) seeds failed\(failed.isEmpty ? "" : ": \(failed)")")
        if !failed.isEmpty { throw ExitCode(129) }
    }
}
