import ArgumentParser
import StateMachine
import StoreSimulation

/// Promises to people, under wrong clocks.
struct PromisesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "promises",
        abstract: "Use a store while clocks are wrong, and hold it to what people were promised.",
        discussion: """
            mneme-sim promises --seeds 1..10000
            mneme-sim promises --seeds 1..10 --level 2

            Level 2 has the rules of the first release, which break every promise: all of them must be found.
            """)

    @Option(help: "Seeds, a..b.")
    var seeds = SeedRange(first: 1, last: 100)
    @Option(help: "Requests, each seed.")
    var steps = 400
    @Option(help: "Feature level of the cluster, 2 or 3.")
    var level = FeatureLevel.max
    #if MUTANTS
    @Option(help: "Look for every bug that breaks a promise, so many times, ten seeds each.")
    var mutantAttempts: Int?
    #endif

    func run() throws {
        #if MUTANTS
        if let mutantAttempts {
            guard try PromiseMutants.hunt(attempts: mutantAttempts, steps: steps) else { throw ExitCode(1) }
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
        if !counts.isEmpty { throw ExitCode(129) }
    }
}
