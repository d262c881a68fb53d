import ArgumentParser
import Foundation
import RaftCore
import Simulator
import Synchronization

/// Mutation testing of the simulator. It injects each known bug in turn until the bug is caught or its budget is spent.
struct MutantsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mutants", abstract: "Inject one bug at a time and check that it is caught.",
        discussion: """
            Requires a build with the mutants compiled in: make mutants, or
            scripts/mutants build mneme-sim

            Each trial runs its own seeds until a run violates a property that the mutant breaks. The budget is \
            simulated time summed over seeds: A 10 min, B 2 h, C 20 h. A fixed scenario must fail on its first seed. A \
            control then runs the same seeds without a mutant and must have no findings. --control-hours adds more \
            seeds to the control.
            The exit code is 1 if a mutant survives or the control has a finding.
            """)

    @Option(help: "Comma-separated mutants to run, such as M06,M12.")
    var only: String?
    @Option(help: "The number of trials per mutant.")
    var trials = 20
    @Option(help: "The number of worker processes.")
    var jobs = 2
    @Option(help: "Whether the core's own assertions are on or off. If off, only external checkers can catch a mutant.")
    var assertions: AssertionSwitch = .on
    @Option(help: "Extend the control with seeds of all recipes until it has simulated this many hours.")
    var controlHours = 0
    @Flag(help: "Skip the control.")
    var withoutControl = false
    @Flag(help: "Print each trial as it ends.")
    var verbose = false

    /// The subcommands that this command runs in child processes.
    static var workers: [any ParsableCommand.Type] {
        #if MUTANTS
        return [MutantWorkCommand.self]
        #else
        return []
        #endif
    }

    enum AssertionSwitch: String, ExpressibleByArgument { case on, off }

    func validate() throws {
        guard (1...1_000).contains(trials) else { throw ValidationError("--trials must be 1 to 1000 (got \(trials))") }
        guard (0...10_000).contains(controlHours) else {
            throw ValidationError("--control-hours must be 0 to 10000 (got \(controlHours))")
        }
        guard (1...64).contains(jobs) else { throw ValidationError("--jobs must be 1 to 64 (got \(jobs))") }
    }

    func run() throws {
        #if MUTANTS
        let campaign = MutantCampaign(
            cases: try cases(), trials: trials, jobs: jobs, assertionsAreOn: assertions == .on, isVerbose: verbose)
        guard try campaign.run(controlHoursMin: withoutControl ? nil : controlHours) else { throw ExitCode(1) }
        #else
        throw ValidationError(
            "this build has no mutants; make one that has: scripts/mutants build mneme-sim")
        #endif
    }

    #if MUTANTS
    private func cases() throws -> [MutantCase] {
        guard let only else { return MutantCase.all.sorted { $0.number < $1.number } }
        return try only.split(separator: ",").map { word in
            guard let label = MutantLabel(argument: String(word)),
                let found = MutantCase.all.first(where: { $0.number == label.number })
            else { throw ValidationError("--only: there is no mutant \(word)") }
            return found
        }
    }
    #endif
}
