import ArgumentParser
import Foundation
import ModelChecker
import RaftCore

/// Runs the model checker, which explores every reachable state of small models using the real Raft core.
struct ExploreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "explore",
        abstract: "Explore every interleaving of small models, and check all invariants in each state.",
        discussion: """
            Without names, all settings are explored. A violation is printed with the shortest trace that leads to it, \
            one event per line. If one of the core's own assertions fails, the trace is printed before the process \
            exits.
            """)

    @Argument(help: "The settings to explore. --list shows their names.")
    var names: [String] = []
    @Flag(help: "List the settings without exploring them.")
    var list = false
    @Option(help: "Stop a setting after this many states.")
    var statesMax: Int?
    #if MUTANTS
    @Flag(help: "Inject each known mutant in turn. Every one must be detected.")
    var mutants = false
    #endif

    func validate() throws {
        for name in names where !ModelSetting.all.contains(where: { $0.name == name }) {
            throw ValidationError("there is no setting \(name); there are \(ModelSetting.all.map(\.name))")
        }
        if let statesMax, !(1...1 << 31).contains(statesMax) {
            throw ValidationError("--states-max must be 1 to \(1 << 31) (got \(statesMax))")
        }
    }

    func run() throws {
        #if MUTANTS
        if mutants { return try hunt() }
        #endif
        var failures = 0
        for var setting in ModelSetting.all where names.isEmpty || names.contains(setting.name) {
            if list {
                print("\(setting.name): \(setting.purpose)")
                continue
            }
            if let statesMax { setting.statesMax = statesMax }
            let report = ExplorationCrashReport.explore(setting)
            for line in report.lines { print(line) }
            // Flush now, so that a reader on a pipe does not have to wait for the next setting to finish.
            fflush(nil)
            if report.violation != nil { failures += 1 }
        }
        if failures > 0 { throw ExitCode(129) }
    }

    #if MUTANTS
    private func hunt() throws {
        var survivors = 0
        for hunt in MutantHunt.all {
            let name = Mutant.all.first { $0.number == hunt.mutant }?.description ?? "M\(hunt.mutant)"
            let report = hunt.run()
            if report.violation == nil { survivors += 1 }
            let found = report.violation.map { "invariant \($0.invariant.rawValue)" } ?? "SURVIVED"
            let milliseconds = Int(report.secondsTaken * 1000)
            print(
                "\(name) | \(report.setting.name) | \(found) | \(report.states) states | "
                    + "\(report.depth) events | \(milliseconds) ms")
        }
        for control in MutantHunt.controls {
            let report = control.run()
            for line in report.lines { print(line) }
            if report.violation != nil { survivors += 1 }
        }
        if survivors > 0 { throw ExitCode(129) }
    }
    #endif
}

/// Prints the trace to the current state if an assertion in the core aborts the process.
enum ExplorationCrashReport {
    // nonisolated(unsafe): a single thread explores, and the handler runs on that thread at a trap in the core, where
    // no lock or allocation is in progress. It is a pointer because the explorer is being mutated at that moment.
    nonisolated(unsafe) private static var explorer: UnsafeMutablePointer<Explorer>?

    static func explore(_ setting: ModelSetting) -> ExplorationReport {
        let pointer = UnsafeMutablePointer<Explorer>.allocate(capacity: 1)
        pointer.initialize(to: Explorer(setting))
        explorer = pointer
        for number in [SIGILL, SIGTRAP] {
            signal(number) { number in
                // A second trap while printing the trace ends the process immediately.
                signal(number, SIG_DFL)
                ExplorationCrashReport.printTrace()
                _exit(127)
            }
        }
        defer {
            explorer = nil
            for number in [SIGILL, SIGTRAP] { signal(number, SIG_DFL) }
            pointer.deinitialize(count: 1)
            pointer.deallocate()
        }
        return pointer.pointee.explore()
    }

    private static func printTrace() {
        guard let explorer else { return }
        let lines = ["an assertion of the core, after:"] + explorer.pointee.traceToCurrentState()
        FileHandle.standardError.write(Data((lines.joined(separator: "\n") + "\n").utf8))
    }
}
