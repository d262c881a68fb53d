import Foundation
import Logging
import TextFormats

/// A node's standard output and standard error. Writing to them never blocks the node.
public enum NodeOutput {
    private static let log = LineWriter(descriptor: STDERR_FILENO)
    private static let announcements = LineWriter(descriptor: STDOUT_FILENO)

    /// Returns a logger that writes to standard error without blocking.
    public static func logger(label: String) -> Logger {
        Logger(label: label, factory: { StreamLogHandler(label: $0, stream: log) })
    }

    /// Waits up to `milliseconds` for queued lines to be written. Call it before the process exits.
    public static func drain(milliseconds: Int = 1_000) {
        let deadline = DispatchTime.now() + .milliseconds(milliseconds)
        announcements.drain(until: deadline)
        log.drain(until: deadline)
    }

    /// Prints a line to standard output. It first drains the log, to keep the order when both outputs go to one reader.
    static func announce(_ line: String) {
        log.drain(until: .now() + .milliseconds(100))
        announcements.write(line + "\n")
    }

    static func metricsText(nodeID: UInt64) -> String {
        var text = PrometheusText(prefix: "mneme_log_", labels: [("node", "\(nodeID)")])
        text.metric(
            "lines_dropped_total", .counter, "Log lines dropped because standard error was blocked or failed.",
            log.droppedLines)
        return text.string
    }
}
