import ClusterTools
import Foundation
import Synchronization
import TextFormats

/// The log and the metrics of one source in `mneme-index run`.
package final class IndexMonitor: Sendable {
    /// A condition that is logged when it changes, not each time that it is seen.
    package enum Topic: String {
        case feeding = "feeding the index"
        case vectorIndex = "maintaining the HNSW index"
        case locating = "answering a node"
        case pgvector, silentSources
    }

    private struct State {
        var name: String
        var completeAt = ContinuousClock.now
        var progressLoggedAt = ContinuousClock.now
        var isCopying = false
        var hasVectors = false
        var notes: [Topic: String] = [:]
        var rows = 0
        var vectors = 0
        var errors = 0
        var refused = 0
        var silentSources = 0
    }

    private static let refusalsLoggedMax = 10
    private let state: Mutex<State>

    /// - Parameter name: The label of the metrics until the source has been read.
    init(name: String?) { state = Mutex(State(name: name ?? "")) }

    var hasVectors: Bool { state.withLock { $0.hasVectors } }

    package func log(_ text: String) {
        let now = Timestamp.text(Instant(seconds: Int64(Date().timeIntervalSince1970)))
        Console.error("\(now) mneme-index: \(text)")
    }

    func note(_ text: String?, topic: Topic) {
        let former = state.withLock { exchange(&$0.notes[topic], with: text) }
        if let text, text != former { log(text) }
    }

    package func failed(_ error: IndexError, topic: Topic) {
        state.withLock { $0.errors += 1 }
        note("\(subject(of: topic)) failed, and is being retried: \(error)", topic: topic)
    }

    package func recovered(topic: Topic) {
        if state.withLock({ $0.notes.removeValue(forKey: topic) }) != nil { log("\(subject(of: topic)) works again") }
    }

    /// Each shard of a fleet has its own feeder, so a message about feeding names the source.
    private func subject(of topic: Topic) -> String {
        let name = state.withLock { $0.name }
        return topic == .feeding && !name.isEmpty ? "\(name): \(topic.rawValue)" : topic.rawValue
    }

    /// Takes the lag from the source's row, so that it is right whichever instance writes the pages.
    func observed(_ source: Source) {
        state.withLock { state in
            state.name = source.name
            state.completeAt = .now - .seconds(source.lagSeconds)
            state.isCopying = source.completeIndex == nil
            state.hasVectors = source.modelNumber != nil
        }
    }

    func surveyed(refused: Int, silentSources: Int) {
        state.withLock {
            $0.refused = refused
            $0.silentSources = silentSources
        }
    }

    func committed(_ page: FeedPage, _ refusals: [PageWriter.Refusal]) {
        let (name, logsProgress) = state.withLock { state in
            state.rows += page.memories.count + page.gone.count + page.links.count + page.goneLinks.count
            state.vectors += page.vectors.count
            let isDue = state.progressLoggedAt + .seconds(5) < .now
            if isDue { state.progressLoggedAt = .now }
            return (state.name, isDue)
        }
        if logsProgress, let progress = page.progress { log("\(name): copied \(Int(progress * 100)) %") }
        for refusal in refusals.prefix(Self.refusalsLoggedMax) {
            log(
                "\(name): PostgreSQL refused the \(refusal.kind) with the id \(refusal.id) "
                    + "(SQLSTATE \(refusal.sqlState)); the table mneme.refused has the reason")
        }
        if refusals.count > Self.refusalsLoggedMax {
            log("\(name): \(refusals.count - Self.refusalsLoggedMax) more rows were refused; see mneme.refused")
        }
    }

    fileprivate typealias Metric = (name: String, help: String, value: any CustomStringConvertible)

    fileprivate var metrics: (label: String, values: [Metric]) {
        let state = state.withLock { $0 }
        let lag = Console.fixed((ContinuousClock.now - state.completeAt) / .seconds(1), decimals: 3)
        let values: [Metric] = [
            ("lag_seconds", "Time since the rows last held every write.", lag),
            ("copying", "1 while the cluster is being copied.", state.isCopying ? 1 : 0),
            ("refused_rows", "Rows of this cluster in mneme.refused.", state.refused),
            ("silent_sources", "Other clusters in the index that nobody feeds.", state.silentSources),
            ("rows_written_total", "Memories and links that this instance wrote or deleted.", state.rows),
            ("vectors_written_total", "Memories whose vectors this instance wrote.", state.vectors),
            ("errors_total", "Attempts that failed and were retried.", state.errors),
        ]
        return (state.name, values)
    }
}

/// The monitors of all sources that one process feeds.
package final class IndexMonitors: Sendable {
    private let monitors: Mutex<[IndexMonitor]>

    /// - Parameter name: The label of the first source's metrics until it has been read.
    package init(name: String?) { monitors = Mutex([IndexMonitor(name: name)]) }

    /// Never empty.
    package var all: [IndexMonitor] { monitors.withLock { $0 } }

    func add(name: String) -> IndexMonitor {
        let monitor = IndexMonitor(name: name)
        monitors.withLock { $0.append(monitor) }
        return monitor
    }

    func remove(_ monitor: IndexMonitor) { monitors.withLock { $0.removeAll { $0 === monitor } } }

    /// The metrics in Prometheus's text format.
    package var metrics: String {
        let sources = all.map(\.metrics)
        var text = PrometheusText(prefix: "mneme_index_")
        for (position, metric) in sources[0].values.enumerated() {
            text.family(metric.name, metric.name.hasSuffix("_total") ? .counter : .gauge, metric.help)
            for (label, values) in sources {
                text.sample(metric.name, labels: [("source", label)], text: values[position].value.description)
            }
        }
        return text.string
    }
}
