import Synchronization

/// What a node keeps in memory to route requests.
final class FleetRouter: Sendable {
    private struct Counts {
        var byResult: [Result: UInt64] = [:]
        var time = Duration.zero
    }

    /// How a forwarded request ended.
    enum Result: String, CaseIterable { case answered, misdirected, failed }

    private let hint = Mutex<FleetMap?>(nil)
    private let counts = Mutex<[String: Counts]>([:])

    func map(ifNewerThan version: UInt64) -> FleetMap? { hint.withLock { $0?.version ?? 0 > version ? $0 : nil } }
    func learn(_ map: FleetMap) { hint.withLock { if map.version > $0?.version ?? 0 { $0 = map } } }

    func count(_ result: Result, to shard: String, time: Duration) {
        counts.withLock {
            $0[shard, default: Counts()].byResult[result, default: 0] += 1
            $0[shard, default: Counts()].time += time
        }
    }

    /// The metrics in Prometheus text format. They are empty until a request has been forwarded.
    var metricsText: String {
        let rows = counts.withLock { $0 }.sorted { $0.key < $1.key }
        if rows.isEmpty { return "" }
        var text = PrometheusText(prefix: "mneme_fleet_forwarded_")
        text.family("seconds_total", .counter, "Time spent waiting for other shards.")
        for (shard, row) in rows { text.sample("seconds_total", labels: [("shard", shard)], row.time / .seconds(1)) }
        text.family("total", .counter, "Requests forwarded to other shards, by result.")
        for (shard, row) in rows {
            for result in Result.allCases {
                text.sample(
                    "total", labels: [("shard", shard), ("result", result.rawValue)], row.byResult[result] ?? 0)
            }
        }
        return text.string
    }
}
