/// The times at which calls succeeded, and the periods in which clients waited without a success.
///
/// Each measure starts at a given time, and its cost is proportional to the part of the run that it covers.
struct SuccessTimeline {
    /// A period in which clients sent requests and none succeeded.
    private struct Span {
        var start: Int64
        var end: Int64
    }
    private static let second: Int64 = 1_000_000_000
    /// The baseline rate is the mean over this period before a fault, or since the start of the run if that is shorter.
    private static let baselineNanoseconds = 5 * second
    /// After this long without a pending call, clients count as idle rather than waiting.
    private static let idleNanoseconds = second

    /// The invocation positions of all calls, in ascending order.
    private let invoked: [Int]
    /// For each call, the earliest completion time of a success among it and all later calls.
    private let earliestEnds: [Int64]
    /// The completion times of the successful calls, in ascending order.
    private let successes: [Int64]
    /// The waiting periods, sorted and non-overlapping.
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
        var last: Int64 = 0
        for event in events where event.process != Event.nemesis && event.function != WebhookChecker.eventFunction {
            let isIdle = openCalls == 0 && event.nanoseconds - last > idleNanoseconds
            if isIdle, let since = waitingSince {
                // The clients stopped sending requests, which ends the gap.
                gaps.append(Span(start: since, end: last))
                waitingSince = nil
            }
            switch event.kind {
            case .invoke:
                waitingSince = waitingSince ?? event.nanoseconds
                openCalls += 1
            case .ok:
                openCalls -= 1
                gaps.append(Span(start: waitingSince ?? event.nanoseconds, end: event.nanoseconds))
                waitingSince = openCalls > 0 ? event.nanoseconds : nil
            case .fail, .info: openCalls -= 1
            }
            last = event.nanoseconds
        }
        if let since = waitingSince { gaps.append(Span(start: since, end: last)) }
        return gaps
    }

    /// Returns the time from `nanoseconds` to the first successful completion of a call invoked after the given history
    /// position, or nil if there is none.
    func firstSuccess(after position: Int, _ nanoseconds: Int64) -> Int64? {
        let end = earliestEnds[SuccessTimeline.firstIndex(invoked) { $0 > position }]
        return end == .max ? nil : end - nanoseconds
    }

    /// Returns the time from `nanoseconds` to the start of the first second with 80 % of the baseline rate, or nil if
    /// there is no such second or no baseline.
    func fullRate(after nanoseconds: Int64) -> Int64? {
        let from = max(start, nanoseconds - SuccessTimeline.baselineNanoseconds)
        let next = SuccessTimeline.firstIndex(successes) { $0 > nanoseconds }
        let before = next - SuccessTimeline.firstIndex(successes) { $0 >= from }
        guard before > 0, nanoseconds > from else { return nil }
        // The number of successes needed in one second is rounded up.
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

    /// Returns the longest gap that overlaps the period from `start` to `end`, excluding any part before `start`.
    /// Returns nil if clients sent no requests.
    func longestGap(from start: Int64, until end: Int64) -> Int64? {
        var longest: Int64?
        var number = SuccessTimeline.firstIndex(gaps) { $0.end > start }
        while number < gaps.count, gaps[number].start < end {
            longest = max(longest ?? 0, gaps[number].end - max(gaps[number].start, start))
            number += 1
        }
        return longest
    }

    /// Binary search for the first element that satisfies `isBeyond`, which must be false for a prefix and true for the
    /// rest.
    private static func firstIndex<Element>(_ ascending: [Element], where isBeyond: (Element) -> Bool) -> Int {
        var (low, high) = (0, ascending.count)
        while low < high {
            let middle = (low + high) / 2
            if isBeyond(ascending[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
