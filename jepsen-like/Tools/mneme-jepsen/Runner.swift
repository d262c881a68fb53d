import ArgumentParser
import ClusterTools
import Foundation
import Harness
import HistoryCheckers
import Posix

/// Performs a run interactively: a signal stops it cleanly, and the result is printed to the console.
enum Runner {
    /// - Throws: `ExitCode` after an interruption, or if the harness itself failed.
    static func run(_ options: RunOptions, console: Console, isQuiet: Bool = false) async throws -> RunResult {
        let (outcome, signal) = await SignalTrap.run {
            () async -> Result<RunResult, HarnessError> in
            do throws(HarnessError) {
                return .success(try await Run(options) { if !isQuiet { console.step($0) } }.run())
            } catch {
                return .failure(error)
            }
        }
        if let signal {
            Console.error("interrupted; all nodes were stopped and their files removed")
            throw ExitCode(128 + signal)
        }
        switch outcome {
        case .success(let result): return result
        case .failure(let error):
            RunDirectory.releaseIfEmpty(options.directory)
            Console.error(block: "Error: \(error)\n  repeat it with: \(options.commandLine)")
            throw ExitCode.harnessFailed
        }
    }

    /// Prints the results of a run.
    /// - Throws: `ExitCode` unless it passed.
    static func conclude(_ result: RunResult, console: Console) throws {
        for line in result.summary.lines { console.line(line) }
        let faults = result.faults.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.proven)" }.joined(
            separator: ", ")
        let injected = "; faults that happened: \(faults.isEmpty ? "none" : faults)"
        console.line(
            "\(result.calls) operations, \(result.acknowledged) acknowledged"
                + (result.options.endpoints.isEmpty ? injected : ""))
        // There is no report if the nodes never started.
        let report = "\(result.options.directory)/report.html"
        if FileManager.default.fileExists(atPath: report) { console.line("report: \(report)") }
        switch result.verdict {
        case .valid: console.line("PASSED: every guarantee held")
        case .invalid:
            console.line("FAILED: a guarantee was violated. Repeat with: \(result.options.commandLine)")
            throw ExitCode.broken
        case .unknown:
            console.line("INCONCLUSIVE: something could not be checked. Repeat with: \(result.options.commandLine)")
            throw ExitCode.undecided
        }
    }
}
