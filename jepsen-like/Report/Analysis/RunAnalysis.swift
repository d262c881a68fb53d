import HistoryCheckers
/// What a report says of a run, worked out once.
///
/// It holds the calls, the time that they span, and the call of each event.
import JSON

struct RunAnalysis: Sendable {
    let calls: [Call]
    /// By place of an event in the history: the number of its call; nil for those of the fault injector.
    private let callOfEvent: [Int?]
    private let nanosecondsOfEvent: [Int64]
    /// Why there are no calls although there are events.
    let problem: String?
    /// On the clock of the run, which need not begin at zero; the texts of the judges use the same clock.
    let beganNanoseconds: Int64
    /// Later than the beginning.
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

    /// The same numbers as `Call.pair` gives, which numbers calls by invocation.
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

    /// The calls that a finding names, ascending, each once.
    func calls(of finding: Judgement.Finding) -> [Int] {
        let numbers = finding.events.compactMap { callOfEvent.indices.contains($0) ? callOfEvent[$0] : nil }
        return Set(numbers).sorted()
    }

    /// When the first event was that a finding names.
    func moment(of finding: Judgement.Finding) -> Int64? {
        finding.events.filter(nanosecondsOfEvent.indices.contains).map { nanosecondsOfEvent[$0] }.min()
    }

    /// How many calls ended so.
    func count(_ outcome: Call.Outcome) -> Int { calls.count { $0.outcome == outcome } }

    /// In the order in which they first struck.
    var faultKinds: [String] {
        var kinds: [String] = []
        for fault in faults where !kinds.contains(fault.kind) { kinds.append(fault.kind) }
        return kinds
    }
}

extension Call {
    /// What was answered, also when that is null: there was nothing. nil when the call did not succeed, and when a
    /// change was only acknowledged.
    var answer: JSONValue? { outcome != .ok || (output.isNull && !input.isNull) ? nil : output }
}
