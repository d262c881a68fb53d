import ArgumentParser
import Simulator

/// Runs scripted scenarios, which cover situations that random faults rarely reach and properties that no invariant
/// checks.
struct ScenarioCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scenario", abstract: "Run one scripted scenario, or all of them if no name is given.")

    @Argument(help: "The scenario to run. --list shows the names.")
    var name: String?
    @Option(help: "The seed range a..b. The seed determines delays and clocks.")
    var seeds = SeedRange(first: 1, last: 1)
    @Flag(help: "List the scenarios without running them.")
    var list = false
    @Flag(help: "Print the trace.")
    var trace = false

    func validate() throws {
        if let name, !Scenario.all.contains(where: { $0.name == name }) {
            throw ValidationError("there is no scenario \(name); there are \(Scenario.all.map(\.name))")
        }
    }

    func run() throws {
        var failures = 0
        for scenario in Scenario.all where name == nil || name == scenario.name {
            print("\(scenario.name): \(scenario.purpose)")
            guard !list else { continue }
            for seed in seeds.first...seeds.last {
                let outcome = scenario.run(seed: seed, trace: trace ? { print($0) } : nil)
                for finding in outcome.findings {
                    failures += 1
                    print("  seed \(seed): \(finding)")
                }
            }
        }
        if failures > 0 { throw ExitCode(129) }
    }
}
