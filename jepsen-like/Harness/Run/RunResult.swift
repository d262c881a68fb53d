import Foundation
import HistoryCheckers
import JSON
import Report

/// The checkers' results and the operation and fault counts of a finished run.
public struct RunResult: Sendable {
    public var options: RunOptions
    public var judgements: [CheckResult]
    /// The results in the form that a terminal shows.
    public var summary: TerminalReport
    public var recoveries: [FaultRecovery] = []
    public var faults: [String: FaultSchedule.Tally] = [:]
    public var calls = 0
    public var acknowledged = 0
    /// The number of operations with an unknown outcome.
    public var unknown = 0

    public var verdict: CheckResult.Validity { judgements.overallValidity }
}

extension RunResult {
    /// Checks the history of a run, completes its file and writes the report.
    /// - Parameters:
    ///   - readers: The clients that made the final reads.
    ///   - others: The results of the checks that needed the cluster.
    init(
        checking workload: any Workload, _ bed: TestBed, _ options: RunOptions, readers: [Worker],
        schedule: FaultSchedule?, others: [CheckResult]
    ) throws(HarnessError) {
        let events = options.sabotage == .blindJudges ? [] : bed.recorder.events
        let checked = CheckerSuite(workload: workload, sabotage: options.sabotage).check(events)
        let harness = HarnessChecker.check(events, checked.calls, bed.database, readers, schedule, options)
        let judgements = checked.judgements + others + [harness]
        try bed.recorder.finish(.array(judgements.map(\.json)))
        var history = RunHistory(header: bed.recorder.header, events: bed.recorder.events)
        history.header["skipped"] = .array(
            (schedule?.skipped ?? []).map { ["nemesis": .string($0.name), "reason": .string($0.reason)] })
        let report = RunReport(history: history, judgements: judgements, command: "mneme-jepsen \(options.command)")
        do { try Data(report.html().utf8).write(to: URL(fileURLWithPath: options.directory + "/report.html")) } catch {
            throw HarnessError("the report cannot be written: \(error)")
        }
        self.init(
            options: options, judgements: judgements,
            summary: TerminalReport(history: history, judgements: judgements, recoveries: checked.recoveries),
            recoveries: checked.recoveries, faults: schedule?.results ?? [:], calls: checked.calls.count,
            acknowledged: checked.calls.count { $0.outcome == .ok },
            unknown: checked.calls.count { $0.outcome == .unknown })
        if verdict == .valid { try RunDirectory.markAsPassed(options.directory) }
    }
}
