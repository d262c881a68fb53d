import HTTPServer
import Synchronization
import TextFormats

/// Request counts, status classes and latencies for each route.
///
/// There is exactly one row per route, so memory use does not depend on what clients send.
final class RequestCounters: Sendable {
    private struct Row {
        /// Response counts by status class, with 1xx at index 0.
        var byClass: [UInt64] = Array(repeating: 0, count: 5)
        var durations = DurationHistogram()
    }
    private struct State {
        var rows: [Row]
        var unrouted: UInt64 = 0
        var similarTitlesFailures: UInt64 = 0
    }

    private let labels: [String]
    private let listener: HTTPServerOptions
    private let state: Mutex<State>

    /// - Parameter labels: One label per route, in the order of the indexes passed to `count`.
    init(labels: [String], listener: HTTPServerOptions = HTTPServerOptions()) {
        self.listener = listener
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

    /// Writes the metrics, omitting routes that have had no requests.
    func write(to text: inout PrometheusText) {
        let (rows, unrouted, failures) = state.withLock { ($0.rows, $0.unrouted, $0.similarTitlesFailures) }
        text.family("mneme_http_connections", .gauge, "Open client connections.")
        text.sample("mneme_http_connections", listener.counters.open)
        text.family(
            "mneme_http_connections_evicted_total", .counter, "Idle connections closed to make room for new ones.")
        text.sample("mneme_http_connections_evicted_total", listener.counters.evicted)
        text.family("mneme_http_connections_max", .gauge, "The limit on client connections.")
        text.sample("mneme_http_connections_max", listener.connectionsMax)
        let duration = "mneme_http_request_seconds"
        text.family(duration, .histogram, "Time from parsing a request to its response.")
        for (label, row) in zip(labels, rows) where row.durations.count > 0 {
            text.samples(duration, labels: [("route", label)], row.durations)
        }
        text.family("mneme_http_requests_total", .counter, "Responses by route and status class.")
        for (label, row) in zip(labels, rows) where row.durations.count > 0 {
            // Always export the 5xx series. A series that first appears with the value 1 has no rate, so a route's
            // first failure would not trigger an alert.
            for (index, count) in row.byClass.enumerated() where count > 0 || index == 4 {
                text.sample(
                    "mneme_http_requests_total", labels: [("route", label), ("status", "\(index + 1)xx")], count)
            }
        }
        text.family(
            "mneme_http_unrouted_total", .counter,
            "Requests for an unknown path or method, or rejected by authentication or browser checks.")
        text.sample("mneme_http_unrouted_total", unrouted)
        text.family(
            "mneme_similar_titles_failures_total", .counter,
            "Failed lookups of similar titles, each of which omits a contradiction hint.")
        text.sample("mneme_similar_titles_failures_total", failures)
    }
}
