import ArgumentParser
import Foundation
import Simulator

/// Runs seeds in order and writes one result line for each. A campaign runs this command in its worker processes.
struct WorkCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "work", abstract: "Run seeds and print one line per seed. Used by other commands.",
        shouldDisplay: false)

    @Option(help: "The seed range a..b, inclusive.")
    var seeds: SeedRange
    @OptionGroup var flags: PlanFlags

    func run() throws {
        let arguments = try flags.changes().arguments
        func emit(_ line: String) { FileHandle.standardOutput.write(Data((line + "\n").utf8)) }
        for seed in seeds.first...seeds.last {
            let plan = try flags.plan(seed: seed)
            emit("begin \(seed) \(plan.profile.rawValue)")
            let simulation = Simulation(plan: plan)
            CrashReport.begin(simulation, arguments: arguments)
            let began = processorNanoseconds()
            let outcome = simulation.perform()
            let spent = processorNanoseconds() - began
            CrashReport.end()
            for finding in outcome.findings { emit("finding \(finding)") }
            emit(RunLine.encode(outcome, cpuNanoseconds: spent))
        }
    }
}
