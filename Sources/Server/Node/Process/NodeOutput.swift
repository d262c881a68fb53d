import Foundation
import Logging

/// The standard output and standard error of a node. Neither can block it.
public enum NodeOutput {
    private static let log = LineWriter(descriptor: STDERR_FILENO)
    private static let announcements = LineWriter(descriptor: STDOUT_FILENO)

    public static func logger(label: String) -> Logger {
        Logger(label: label, factory: { StreamLogHandler(label: $0, stream: log) })
    }

    /// Gives the last lines a moment to get out before the process ends.
    public static func drain(milliseconds: Int = 1_000) {
        let deadline = DispatchTime.now() + .milliseconds(milliseconds)
        announcements.drain(until: deadline)
        log.drain(until: deadline)
    }

    /// Prints a line to standard output. Where both outputs lead to one reader, it follows what was logged before.
    static func announce(_ line: String) {
        log.drain(until: .now() + .milliseconds(100))
        announcements.write(line + "\n")
    }

    static func metricsText(nodeID: UInt64) -> String {
        """
        # HELP mneme_log_lines_dropped_total Lines that standard error did not take.
        # TYPE mneme_log_lines_dropped_total counter
        mneme_log_lines_dropped_total{node="\(nodeID)"} \(log.droppedLines)

        """
    }
}
