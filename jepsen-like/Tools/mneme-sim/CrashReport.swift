import Foundation
import Simulator

/// Prints the seed and the replay command if the process crashes during a run.
///
/// The signal handler's inputs are stored in advance. The run is single-threaded, so nothing changes while the handler
/// reads them.
enum CrashReport {
    // nonisolated(unsafe): accessed only on the simulation thread, or by a signal handler that interrupted it.
    nonisolated(unsafe) private static var simulation: Simulation?
    // nonisolated(unsafe): accessed only on the simulation thread, or by a signal handler that interrupted it.
    nonisolated(unsafe) private static var arguments: [String] = []

    static func begin(_ simulation: Simulation, arguments: [String]) {
        self.simulation = simulation
        self.arguments = arguments
        for number in [SIGILL, SIGTRAP, SIGABRT, SIGSEGV, SIGBUS, SIGFPE] {
            signal(number) { number in
                CrashReport.printReport(number)
                // Use the exit code for a crash, regardless of the signal.
                _exit(127)
            }
        }
    }

    static func end() { simulation = nil }

    private static func printReport(_ number: Int32) {
        guard let simulation else { return }
        let plan = simulation.plan
        let command = replay(seed: plan.seed, profile: plan.profile, arguments)
        FileHandle.standardError.write(
            Data(
                """
                died on signal \(number) in seed \(plan.seed) profile \(plan.profile.rawValue) \
                at \(simulation.now / 1_000_000) simulated ms; again: \(command)

                """.utf8))
    }

    static func replay(seed: UInt64, profile: Profile, _ arguments: [String]) -> String {
        (["mneme-sim", "--seed", "\(seed)", "--profile", profile.rawValue] + arguments).joined(separator: " ")
    }
}
