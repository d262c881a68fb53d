import ArgumentParser
import Combinations

/// `mneme-sim combinations`: checks that keys, erasure, undo, policies and dry runs keep their promises together.
struct CombinationsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "combinations", abstract: "Mix all features of the API on a few memories and records.",
        discussion: """
            mneme-sim combinations --seeds 1..2000
            mneme-sim combinations --seeds 17 40..45
            mneme-sim combinations --fleet --seeds 1..500

            Prints a short sequence for each kind of failure, and exits with 1 if there is any.
            """)

    @Option(parsing: .upToNextOption, help: "Seeds, or ranges such as 1..2000.")
    var seeds = [SeedRange(first: 1, last: 2_000)]
    @Flag(help: "Only list the kinds of failure, without shrinking a sequence.")
    var brief = false
    @Flag(help: "Use three shards whose subtrees move, and compare their answers with those of one store.")
    var fleet = false

    func run() async throws {
        var campaign = try await CombinationCampaign(onFleet: fleet)
        let all = seeds.flatMap { $0.first...$0.last }
        for seed in all { try await campaign.run(seed: seed) }
        for failure in campaign.failures {
            print(brief ? failure.heading : try await campaign.shrink(failure).description)
        }
        for line in campaign.coverage { print(line) }
        print("without a result or a visible effect: \(campaign.unexercised.sorted().joined(separator: ", "))")
        print("\(all.count) seeds, \(campaign.failures.count) kinds of failure")
        if let shortfall = campaign.shortfall { print(shortfall) }
        if !campaign.failures.isEmpty || campaign.shortfall != nil { throw ExitCode(1) }
    }
}
