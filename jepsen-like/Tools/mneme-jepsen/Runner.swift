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
            Console.error("Error: \(error)\n  repeat it with: mneme-jepsen \(options.command)")
            throw ExitCode.harnessFailed
        }
    }

    static func printResult(_ result: RunResult, console: Console) {
        for judgement in result.judgements {
            let facts = judgement.statistics.prefix(6).map { "\($0.name) \($0.value.text)" }.joined(separator: ", ")
            console.line("  \(judgement.name.padded(16)) \(judgement.validity.rawValue.padded(8)) \(facts.prefix(150))")
            for violation in judgement.violations.prefix(5) { console.line("    BROKEN: \(violation.text)") }
            for doubt in judgement.unknownReasons.prefix(5) { console.line("    unknown: \(doubt.text)") }
        }
        let faults = result.faults.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.proven)" }.joined(
            separator: ", ")
        console.line(
            "\(result.calls) operations, \(result.acknowledged) acknowledged; "
                + "faults that happened: \(faults.isEmpty ? "none" : faults)"
        )
        // There is no report if the nodes never started.
        let report = "\(result.options.directory)/report.html"
        if FileManager.default.fileExists(atPath: report) { console.line("report: \(report)") }
        switch result.verdict {
        case .valid: console.line("PASSED: every guarantee held")
        case .invalid:
            console.line("FAILED: a guarantee was violated. Repeat with: mneme-jepsen \(result.options.command)")
        case .unknown:
            console.line(
                "INCONCLUSIVE: something could not be checked. Repeat with: mneme-jepsen \(result.options.command)")
        }
    }
}
