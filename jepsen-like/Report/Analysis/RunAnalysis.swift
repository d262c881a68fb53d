import HistoryCheckers
import JSON

/// The data that a report derives from a history, computed once: operations, time range, faults, roles and per-second
/// series.
struct RunAnalysis: Sendable {
    let calls: [Call]
    /// Maps the position of each event in the history to the index of its call, or to nil for a nemesis event.
    private let callOfEvent: [Int?]
    private let nanosecondsOfEvent: [Int64]
    /// The error that prevented the events from being paired into calls, if any.
    let problem: String?
    /// The time of the first event on the run's clock, which need not start at zero. The checkers' messages use the
    /// same clock.
    let beganNanoseconds: Int64
    /// The time of the last event, which is always later than `beganNanoseconds`.
    let endedNanoseconds: Int64
    let faults: [FaultSpan]
    let roles: [RoleSpan]
    let seconds: SecondSeries

    init(_ history: RunHistory) {
        let times = history.events.map(\.nanoseconds)
        beganNanoseconds = times.min() ?? 0
        endedNanoseconds = max(times.max() ?? 0, beganNanoseconds + 1)
        nanosecondsOfEvent = times
        do throws(HistoryError) {
            calls = try history.calls()
            callOfEvent = RunAnalysis.numbers(history.events)
            problem = nil
        } catch {
            calls = []
            callOfEvent = history.events.map { _ in nil }
            problem = error.description
        }
        faults = FaultSpan.spans(of: history.events)
        roles = RoleSpan.spans(of: history.events, endingAt: endedNanoseconds)
        seconds = SecondSeries(calls, beganNanoseconds: beganNanoseconds, endedNanoseconds: endedNanoseconds)
    }

    /// Assigns each event the same call index as `Call.pair`, which numbers calls in order of invocation.
    private static func numbers(_ events: [Event]) -> [Int?] {
        var open: [Int: Int] = [:]
        var count = 0
        return events.map { event in
            guard event.process != Event.nemesis else { return nil }
            guard event.kind == .invoke else { return open.removeValue(forKey: event.process) }
            open[event.process] = count
            count += 1
            return count - 1
        }
    }

    /// Returns the indices of the calls that a finding refers to, sorted and without duplicates.
    func calls(of finding: CheckResult.Finding) -> [Int] {
        let numbers = finding.events.compactMap { callOfEvent.indices.contains($0) ? callOfEvent[$0] : nil }
        return Set(numbers).sorted()
    }

    /// Returns the time of the first event that a finding refers to.
    func moment(of finding: CheckResult.Finding) -> Int64? {
        finding.events.filter(nanosecondsOfEvent.indices.contains).map { nanosecondsOfEvent[$0] }.min()
    }

    /// Returns the number of calls with this outcome.
    func count(_ outcome: Call.Outcome) -> Int { calls.count { $0.outcome == outcome } }

    /// The kinds of faults, in order of their first occurrence.
    var faultKinds: [String] {
        var kinds: [String] = []
        for fault in faults where !kinds.contains(fault.kind) { kinds.append(fault.kind) }
        return kinds
    }
}

extension Call {
    /// The period in which the client waited for the call.
    var nanoseconds: ClosedRange<Int64> { invokedNanoseconds...max(invokedNanoseconds, endedNanoseconds ?? .min) }

    /// The value returned, where JSON null means that nothing was found. Nil if the call did not succeed, or if it was
    /// a write that was only acknowledged.
    var returnedValue: JSONValue? {
        let isAcknowledgement = output.isNull && !input.isNull && !StatisticsChecker.readFunctions.contains(function)
        return outcome != .ok || isAcknowledgement ? nil : output
    }
}
