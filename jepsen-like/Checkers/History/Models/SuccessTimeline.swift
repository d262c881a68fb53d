/// When calls succeeded, and when clients waited in vain.
///
/// Each measure starts at a given moment, and its cost grows with the stretch of the run that it covers.
struct SuccessTimeline {
    /// A time in which clients asked and none had success.
    struct Gap {
        var nanoseconds: Int64
        /// Place of the event that ended it.
        var endPlace: Int
    }
    private struct Span {
        var start: Int64
        var end: Int64
        var endPlace: Int
    }
    private static let second: Int64 = 1_000_000_000
    /// The rate before a fault is the mean of this time, or of what there is of it.
    private static let baselineNanoseconds = 5 * second
    /// After so long without a call nobody is waiting any more.
    private static let idleNanoseconds = second

    /// Of all calls, ascending by invocation.
    private let invoked: [Int]
    /// For each of them: the earliest end of a success among it and those after it.
    private let earliestEnds: [Int64]
    /// Ends of successful calls, ascending.
    private let successes: [Int64]
    /// Ascending, without overlap.
    private let gaps: [Span]
    private let start: Int64

    init(_ events: [Event], _ calls: [Call]) {
        invoked = calls.map(\.invoked)
        var ends = [Int64](repeating: .max, count: calls.count + 1)
        for (number, call) in calls.enumerated().reversed() {
            ends[number] = min(ends[number + 1], call.outcome == .ok ? call.endedNanoseconds ?? .max : .max)
        }
        earliestEnds = ends
        successes = calls.filter { $0.outcome == .ok }.compactMap(\.endedNanoseconds).sorted()
        start = calls.first?.invokedNanoseconds ?? 0
        gaps = SuccessTimeline.gaps(events)
    }

    private static func gaps(_ events: [Event]) -> [Span] {
        var gaps: [Span] = []
        var waitingSince: Int64?
        var openCalls = 0
        var last: (nanoseconds: Int64, place: Int) = (0, 0)
        for (place, event) in events.enumerated()
        where event.process != Event.nemesis && event.function != WatchJudge.eventFunction {
            let isIdle = openCalls == 0 && event.nanoseconds - last.nanoseconds > idleNanoseconds
            if isIdle, let since = waitingSince {
                // The clients gave up.
                gaps.append(Span(start: since, end: last.nanoseconds, endPlace: last.place))
                waitingSince = nil
            }
            switch event.kind {
            case .invoke:
                waitingSince = waitingSince ?? event.nanoseconds
                openCalls += 1
            case .ok:
                openCalls -= 1
                gaps.append(Span(start: waitingSince ?? event.nanoseconds, end: event.nanoseconds, endPlace: place))
                waitingSince = openCalls > 0 ? event.nanoseconds : nil
            case .fail, .info: openCalls -= 1
            }
            last = (event.nanoseconds, place)
        }
        if let since = waitingSince { gaps.append(Span(start: since, end: last.nanoseconds, endPlace: last.place)) }
        return gaps
    }

    /// - Returns: from then to the end of the first success among the calls that began later; nil when there was none.
    func firstSuccess(after place: Int, _ nanoseconds: Int64) -> Int64? {
        let end = earliestEnds[SuccessTimeline.firstIndex(invoked) { $0 > place }]
        return end == .max ? nil : end - nanoseconds
    }

    /// - Returns: from then to the beginning of the first second that has 80 % of the rate before; nil when there was
    ///   none, or no rate before.
    func fullRate(after nanoseconds: Int64) -> Int64? {
        let from = max(start, nanoseconds - SuccessTimeline.baselineNanoseconds)
        let next = SuccessTimeline.firstIndex(successes) { $0 > nanoseconds }
        let before = next - SuccessTimeline.firstIndex(successes) { $0 >= from }
        guard before > 0, nanoseconds > from else { return nil }
        // Rounded up.
        let tenth = 10 * (nanoseconds - from)
        let needed = Int((8 * Int64(before) * SuccessTimeline.second + tenth - 1) / tenth)
        var last = next + needed - 1
        while last < successes.count {
            if successes[last] - successes[last - needed + 1] < SuccessTimeline.second {
                return max(0, successes[last] - SuccessTimeline.second - nanoseconds)
            }
            last += 1
        }
        return nil
    }

    /// - Returns: the longest wait of those that went on at `start` or began before `end`, counted from `start`; nil
    ///   when nobody asked for anything.
    func longestGap(from start: Int64, until end: Int64) -> Gap? {
        var longest: Gap?
        var number = SuccessTimeline.firstIndex(gaps) { $0.end > start }
        while number < gaps.count, gaps[number].start < end {
            let length = gaps[number].end - max(gaps[number].start, start)
            if length > longest?.nanoseconds ?? -1 {
                longest = Gap(nanoseconds: length, endPlace: gaps[number].endPlace)
            }
            number += 1
        }
        return longest
    }

    /// - Parameter isBeyond: false for the first elements, true for the others.
    private static func firstIndex<Element>(_ ascending: [Element], where isBeyond: (Element) -> Bool) -> Int {
        var (low, high) = (0, ascending.count)
        while low < high {
            let middle = (low + high) / 2
            if isBeyond(ascending[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
