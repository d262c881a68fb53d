import ArgumentParser
import MnemeStore
import StoreSimulation

/// Checks the store's user-facing guarantees while clocks are wrong.
struct PromisesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "promises",
        abstract: "Run a store with wrong clocks and check its user-facing guarantees.",
        discussion: """
            mneme-sim promises --seeds 1..10000
            mneme-sim promises --seeds 1..10 --level 2

            Level 2 uses the rules of the first release, which break every guarantee, so all must be reported.
            """)

    @Option(help: "The seed range a..b, inclusive.")
    var seeds = SeedRange(first: 1, last: 100)
    @Option(help: "The number of requests per seed.")
    var steps = 400
    @Option(help: "The feature level of the cluster, 2 or higher.")
    var level = FeatureLevel.max
    #if MUTANTS
    @Option(help: "Search for each mutant that breaks a guarantee this many times, with ten seeds per attempt.")
    var mutantAttempts: Int?
    #endif

    func run() throws {
        #if MUTANTS
        if let mutantAttempts {
            guard try PromiseMutants.hunt(attempts: mutantAttempts, steps: steps),
                try RemovalMutants.hunt(attempts: mutantAttempts)
            else { throw ExitCode(1) }
            return
        }
        #endif
        var counts: [Promise: Int] = [:]
        for seed in seeds.first...seeds.last {
            var run = try PromiseRun(seed: seed, level: level)
            for (promise, text) in try run.perform(steps: steps) {
                counts[promise, default: 0] += 1
                if counts[promise] == 1 { print("seed \(seed): \(promise.rawValue): \(text)") }
            }
        }
        let sums = Promise.allCases.map { "\($0.rawValue) \(counts[$0, default: 0])" }
        print("promises broken in seeds \(seeds.first)..\(seeds.last): " + sums.joined(separator: ", "))
        let removalsHold = try level < FeatureLevel.max || checkRemovals()
        if !counts.isEmpty || !removalsHold { throw ExitCode(129) }
    }

    private func checkRemovals() throws -> Bool {
        var failures = 0
        for seed in seeds.first...seeds.last {
            var run = try RemovalRun(seed: seed)
            guard let finding = try run.perform() else { continue }
            failures += 1
            print("seed \(seed): removal by time: \(finding)")
        }
        print("removal by time is wrong in \(failures) of these seeds")
        return failures == 0
    }
}
