import Synchronization

/// How often each route was asked, how it answered, and how long that took.
///
/// There is one row per route, whatever clients send, so memory does not grow with traffic.
final class RequestCounters: Sendable {
    private struct Row {
        /// Answers by first digit of the status, 1xx at index 0.
        var byClass: [UInt64] = Array(repeating: 0, count: 5)
        var durations = DurationHistogram()
    }
    private struct State {
        var rows: [Row]
        var unrouted: UInt64 = 0
        var similarTitlesFailures: UInt64 = 0
    }

    private let labels: [String]
    private let state: Mutex<State>

    /// - Parameter labels: one per route, in the order of the indexes given to `count`.
    init(labels: [String]) {
        self.labels = labels
        state = Mutex(State(rows: Array(repeating: Row(), count: labels.count)))
    }

    func count(route index: Int, status: Int, duration: Duration) {
        state.withLock { state in
            state.rows[index].durations.add(duration)
            state.rows[index].byClass[min(max(status / 100, 1), 5) - 1] += 1
        }
    }

    func countUnrouted() { state.withLock { $0.unrouted += 1 } }
    func countSimilarTitlesFailure() { state.withLock { $0.similarTitlesFailures += 1 } }

    /// Routes never asked are left out.
    func write(to text: inout PrometheusText) {
        let (rows, unrouted, failures) = state.withLock { ($0.rows, $0.unrouted, $0.similarTitlesFailures) }
        let duration = "mneme_http_request_seconds"
        text.family(duration, .histogram, "Time from a parsed request to its answer.")
        for (label, row) in zip(labels, rows) where row.durations.count > 0 {
            text.samples(duration, labels: [("route", label)], row.durations)
        }
        text.family("mneme_http_requests_total", .counter, "Answers by route and class of status.")
        for (label, row) in zip(labels, rows) where row.durations.count > 0 {
            // A series that first appears with a 1 has no rate, so the first failure of a route would raise no alert.
            for (index, count) in row.byClass.enumerated() where count > 0 || index == 4 {
                text.sample(
                    "mneme_http_requests_total", labels: [("route", label), ("status", "\(index + 1)xx")], count)
            }
        }
        text.family(
            "mneme_http_unrouted_total", .counter, "Requests for an unknown path or method, or refused at the door.")
        text.sample("mneme_http_unrouted_total", unrouted)
        text.family("mneme_similar_titles_failures_total", .counter, "Contradiction hints lost to a failed lookup.")
        text.sample("mneme_similar_titles_failures_total", failures)
    }
}
