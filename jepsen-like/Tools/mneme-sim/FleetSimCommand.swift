import ArgumentParser
import FleetSimulator
import MnemeStore

/// `mneme-sim fleet`: three shards on virtual time, one seed per run.
struct FleetSimCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fleet",
        abstract: "Move subtrees between three shards, with faults, and check what clients were promised.")

    @Option(help: "The first seed.")
    var seed: UInt64 = 1
    @Option(help: "The number of seeds.")
    var count: UInt64 = 1
    @Option(help: "Run only this workload.")
    var workload: FleetWorkload?
    @Flag(help: "Print every request.")
    var trace = false
    #if MUTANTS
    @Option(parsing: .upToNextOption, help: "Search the seeds for each of these mutants, or for all if none is named.")
    var mutants: [Int] = []
    #endif

    private var seeds: Range<UInt64> { seed..<(seed + count) }

    func validate() throws {
        guard count > 0, count <= .max - seed else {
            throw ValidationError("--count must be at least 1, and the last seed must be below 2^64.")
        }
        #if MUTANTS
        if let unknown = mutants.first(where: { Self.broken[$0] == nil }) {
            throw ValidationError("M\(unknown) is not a mutant of the fleet; those are \(Self.broken.keys.sorted()).")
        }
        #endif
    }

    private func perform(_ workload: FleetWorkload, _ seed: UInt64) throws -> FleetReport {
        try FleetRun.perform(workload, seed: seed, trace: trace ? { @Sendable in print($0) } : nil)
    }

    func run() throws {
        #if MUTANTS
        try hunt()
        #else
        let passes = try (workload.map { [$0] } ?? FleetWorkload.allCases).map(check)
        if passes.contains(false) { throw ExitCode(129) }
        #endif
    }

    /// Runs the seeds, and returns whether all kept every promise.
    private func check(_ workload: FleetWorkload) throws -> Bool {
        var (failed, requests, moves, aborts) = ([UInt64](), 0, 0, 0)
        for seed in seeds {
            let report = try perform(workload, seed)
            requests += report.requests
            moves += report.finishedMoves
            aborts += report.abortedMoves.count
            for promise in FleetPromise.allCases {
                if let text = report.violations[promise] { print("\(workload), seed \(seed): \(promise): \(text)") }
            }
            if !report.violations.isEmpty { failed.append(seed) }
        }
        print(
            "\(workload): \(failed.count) of \(count) seeds failed, with \(requests) requests, \(moves) moves "
                + "and \(aborts) aborts: \(failed)")
        return failed.isEmpty
    }

    #if MUTANTS
    /// A mutant counts as found only if a seed breaks the promise that is listed for it, and breaks none without it.
    private static let broken: [Int: FleetPromise] = [
        150: .history, 151: .owner, 152: .owner, 153: .coverage, 154: .history, 155: .history, 156: .owner,
        157: .history, 158: .history, 159: .history, 160: .coverage, 161: .grants, 162: .feed, 163: .content,
        164: .content, 165: .events, 166: .events, 167: .grants, 168: .grants, 169: .independence, 170: .owner,
    ]

    private func hunt() throws {
        var missed = 0
        var controls: [FleetWorkload: [UInt64: FleetReport]] = [:]
        for number in mutants.isEmpty ? Self.broken.keys.sorted() : mutants {
            guard let promise = Self.broken[number] else { continue }
            let workload = workload ?? ([.content, .events].contains(promise) ? .model : .faults)
            let found = try seeds.first { seed in
                StoreMutant.chosen = number
                guard try perform(workload, seed).violations[promise] != nil else { return false }
                StoreMutant.chosen = 0
                let control = try controls[workload]?[seed] ?? perform(workload, seed)
                controls[workload, default: [:]][seed] = control
                return control.violations.isEmpty
            }
            let name = StoreMutant.all.first { $0.number == number }?.description ?? "M\(number)"
            print("| \(name) | \(workload) | \(promise) | \(found.map { "seed \($0)" } ?? "MISSED") |")
            if found == nil { missed += 1 }
        }
        if missed > 0 { throw ExitCode(1) }
    }
    #endif
}

extension FleetWorkload: ExpressibleByArgument {}
