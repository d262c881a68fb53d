// One trial of a mutant or of the control. It runs seeds in order until the mutant is caught or the budget is spent.

#if MUTANTS
import ArgumentParser
import Foundation
import ModelChecker
import RaftCore
import Simulator

struct MutantWorkCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mutant-work",
        abstract:
            "Run seeds with one mutant injected and print one line per seed. Used by other commands and for debugging.",
        shouldDisplay: false)

    @Option(help: "The id of the mutant, or M00 for none.")
    var mutant: MutantLabel
    @Option(help: "Use the recipes of this mutant instead.")
    var recipesOf: MutantLabel?
    @Option(help: "The seed range a..b. Stops early when the mutant is caught or the budget is spent.")
    var seeds: SeedRange
    @Option(help: "The remaining budget in simulated milliseconds.")
    var milliseconds: UInt64 = .max / 1_000_000
    @Option(help: "Whether the core's own assertions are on or off.")
    var assertions: MutantsCommand.AssertionSwitch = .on
    @Flag(help: "Print the trace, as replay does.")
    var trace = false

    func run() throws {
        guard let testCase = MutantCase.all.first(where: { $0.number == (recipesOf ?? mutant).number }) else {
            throw ValidationError("there is no case for \((recipesOf ?? mutant).number)")
        }
        Mutant.chosen = mutant.number
        Mutant.assertionsAreOn = assertions == .on
        var spent: UInt64 = 0
        for seed in seeds.first...seeds.last {
            let strategy = testCase.strategy(assertionsAreOn: assertions == .on)
            emit("begin \(seed) \(Profile.swarm.rawValue)")
            let outcome: RunOutcome
            switch strategy {
            case .random(let recipes, _):
                outcome = perform(recipes[Int(seed % UInt64(recipes.count))].plan(seed: seed))
            case .scenario(let name), .seeded(let name, _):
                guard let scenario = Scenario.all.first(where: { $0.name == name }) else {
                    throw ValidationError("there is no scenario \(name)")
                }
                outcome = scenario.run(seed: seed, trace: tracer)
            case .explored:
                outcome = explore(seed)
            }
            for finding in outcome.findings { emit("finding \(finding.replacing("\n", with: " "))") }
            emit(RunLine.encode(outcome, cpuNanoseconds: 0))
            spent += outcome.virtualNanoseconds
            let names = outcome.findings.map(MutantProperty.name)
            if names.contains(where: testCase.properties.contains) || spent / 1_000_000 >= milliseconds { return }
        }
    }

    private var tracer: ((String) -> Void)? {
        guard trace else { return nil }
        return { print($0) }
    }

    private func emit(_ line: String) { FileHandle.standardOutput.write(Data((line + "\n").utf8)) }

    private func perform(_ plan: Plan) -> RunOutcome {
        let simulation = Simulation(plan: plan)
        if trace {
            print(plan)
            simulation.trace = tracer
        }
        CrashReport.begin(simulation, arguments: [])
        defer { CrashReport.end() }
        return simulation.perform()
    }

    /// Runs the model checker. For the control, it explores the same setting without the mutant.
    private func explore(_ seed: UInt64) -> RunOutcome {
        var outcome = RunOutcome(seed: seed, profile: .swarm)
        guard let hunt = MutantHunt.all.first(where: { $0.mutant == (recipesOf ?? mutant).number }) else {
            outcome.findings = ["there is no exploration for this mutant"]
            return outcome
        }
        var chosen = hunt
        chosen.mutant = mutant.number
        let report = chosen.run()
        outcome.events = Int(report.states)
        if let violation = report.violation {
            outcome.runClass = .correctness
            outcome.findings = ["invariant \(violation.invariant.rawValue) after \(report.states) states explored"]
        }
        return outcome
    }
}

struct MutantLabel: ExpressibleByArgument {
    var number: Int
    init?(argument: String) {
        guard argument.hasPrefix("M"), let number = Int(argument.dropFirst()) else { return nil }
        self.number = number
    }
    init(number: Int) { self.number = number }
    var text: String { number < 10 ? "M0\(number)" : "M\(number)" }
}
#endif
