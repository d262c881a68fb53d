import ArgumentParser
import GossipSimulation

/// Checks how fast gossip spreads addresses in a large fleet, and prints the figures as Markdown.
struct GossipCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "gossip",
        abstract: "Simulate discovery by gossip in a large fleet.",
        discussion: """
            mneme-sim gossip --seeds 1..100

            The nodes run only the gossip protocol, in shards of three. A round is one second on a real node.
            """)

    @Option(help: "The seed range a..b, inclusive.")
    var seeds = SeedRange(first: 1, last: 10)
    @Option(help: "The number of nodes, 12 to 1000.")
    var nodes = 1_000

    func validate() throws {
        guard (12...1_000).contains(nodes) else { throw ValidationError("--nodes must be 12 to 1000 (got \(nodes))") }
    }

    func run() throws {
        print("| \(nodes) nodes, \(seeds.count) runs | unit | median | worst | limit |\n|---|---|---:|---:|---:|")
        for scenario in GossipScenario.allCases {
            let figures = try (seeds.first...seeds.last).map { seed in
                do { return try scenario.run(nodes: nodes, seed: seed) } catch let violation as GossipViolation {
                    print("seed \(seed): \(scenario.rawValue): \(violation)")
                    throw ExitCode(129)
                }
            }.sorted()
            let (median, worst) = (figures[figures.count / 2], figures[figures.count - 1])
            print("| \(scenario.rawValue) | \(scenario.unit) | \(median) | \(worst) | \(scenario.limit) |")
        }
    }
}
