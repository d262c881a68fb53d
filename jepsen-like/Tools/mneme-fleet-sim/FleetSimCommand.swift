import ArgumentParser
import FleetSimulator
import StateMachine

/// `mneme-fleet-sim`: three shards on virtual time, one seed per run.
///
/// It is separate from `mneme-sim` because it depends on the HTTP API, which would triple that tool's build time.
@main
struct FleetSimCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mneme-fleet-sim",
        abstract: "Move subtrees between three shards, with faults, and check what clients were promised.")

    @Option(help: "The first seed.")
    var seed: UInt64 = 1
    @Option(help: "The number of seeds.")
    var count: UInt64 = 1
    @Flag(help: "Print every request.")
    var trace = false
    #if MUTANTS
    @Option(parsing: .upToNextOption, help: "Search the seeds for each of these mutants, or for all if none is named.")
    var mutants: [Int] = []
    #endif

    func run() throws {
        #if MUTANTS
        return try hunt()
        #else
        var (failed, requests, moves) = ([UInt64](), 0, 0)
        for seed in seed..<(seed + count) {
            let report = try FleetRun.perform(seed: seed, trace: trace ? { @Sendable in print($0) } : nil)
            requests += report.requests
            moves += report.finishedMoves
            for promise in FleetPromise.allCases {
                if let text = report.violations[promise] { print("seed \(seed): \(promise): \(text)") }
            }
            if !report.violations.isEmpty { failed.append(seed) }
        }
        print("\(failed.count) of \(count) seeds failed, with \(requests) requests and \(moves) moves: \(failed)")
        if !failed.isEmpty { throw ExitCode(129) }
        #endif
    }

    #if MUTANTS
    /// A mutant counts as found only if a run breaks the promise that is listed for it.
    private static let broken: [(number: Int, promise: FleetPromise)] = [
        (150, .history), (151, .owner), (152, .owner), (153, .coverage), (154, .history), (155, .history),
        (156, .owner),
        (157, .history), (158, .history), (159, .history), (160, .coverage), (161, .grants), (162, .feed),
    ]

    private func hunt() throws {
        var missed = 0
        for (number, promise) in Self.broken where mutants.isEmpty || mutants.contains(number) {
            StoreMutant.chosen = number
            let found = try (seed..<(seed + count)).first { try FleetRun.perform(seed: $0).violations[promise] != nil }
            let name = StoreMutant.all.first { $0.number == number }?.description ?? "M\(number)"
            print("| \(name) | \(promise) | \(found.map { "seed \($0)" } ?? "MISSED") |")
            if found == nil { missed += 1 }
        }
        if missed > 0 { throw ExitCode(1) }
    }
    #endif
}
