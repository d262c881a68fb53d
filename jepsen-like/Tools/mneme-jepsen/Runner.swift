import ArgumentParser
import ClusterTools
import Foundation
import Harness
import HistoryCheckers
import Posix

/// Runs with a person in front of them: signals end a run in order, and the end is told in words.
enum Runner {
    /// - Throws: `ExitCode` after an interruption, or when the harness itself failed.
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
            Console.error("interrupted; every process is stopped and every file of the nodes removed")
            throw ExitCode(128 + signal)
        }
        switch outcome {
        case .success(let result): return result
        case .failure(let error):
            Console.error("Error: \(error)\n  repeat it with: mneme-jepsen \(options.command)")
            throw ExitCode.harnessFailed
        }
    }

    static func tell(_ result: RunResult, console: Console) {
        for judgement in result.judgements {
            let facts = judgement.facts.prefix(6).map { "\($0.name) \($0.value.text)" }.joined(separator: ", ")
            console.line("  \(judgement.name.padded(16)) \(judgement.result.rawValue.padded(8)) \(facts.prefix(150))")
            for violation in judgement.violations.prefix(5) { console.line("    BROKEN: \(violation.text)") }
            for doubt in judgement.doubts.prefix(5) { console.line("    unknown: \(doubt.text)") }
        }
        let faults = result.faults.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.proven)" }.joined(
            separator: ", ")
        console.line(
            "\(result.calls) operations, \(result.acknowledged) acknowledged; "
                + "faults that happened: \(faults.isEmpty ? "none" : faults)"
        )
        // Nodes that never started leave none.
        let report = "\(result.options.directory)/report.html"
        if FileManager.default.fileExists(atPath: report) { console.line("report: \(report)") }
        switch result.verdict {
        case .valid: console.line("PASSED: every promise held")
        case .invalid: console.line("FAILED: a promise was broken. Again: mneme-jepsen \(result.options.command)")
        case .unknown:
            console.line("INCONCLUSIVE: something could not be checked. Again: mneme-jepsen \(result.options.command)")
        }
    }
}
