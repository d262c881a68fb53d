import Foundation
import HistoryCheckers

/// Checks the nodes' logs and exits for crashes and failed assertions that no client saw.
///
/// A node that exited by itself fails the run, unless a fault explains the exit.
enum NodeLogs {
    private static let crashMarkers = [
        "Fatal error", "Program crashed", "invariant ", "Precondition failed", "Assertion failed", "Index out of range",
        "AddressSanitizer",
        "panic:", "Segmentation fault",
    ]

    static func check(_ nodes: [NodeProcess]) -> CheckResult {
        var judgement = CheckResult("processes")
        var lines = 0
        for node in nodes {
            for end in node.unexpectedExits { judgement.addViolation("\(end)\(tail(node.logPath))") }
            guard let data = FileManager.default.contents(atPath: node.logPath) else { continue }
            for line in String(decoding: data, as: UTF8.self).split(separator: "\n") {
                lines += 1
                guard let word = crashMarkers.first(where: { line.contains($0) }) else { continue }
                judgement.addViolation("\(node.name) wrote '\(word)': \(line.prefix(300))")
            }
        }
        judgement.addStatistic("log_lines", lines)
        return judgement
    }

    /// Counts the log lines that contain one of these texts, across all restarts of the node.
    static func count(_ texts: [String], in path: String) -> Int {
        let log = String(decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self)
        return log.split(separator: "\n").count { line in texts.contains { line.contains($0) } }
    }

    static func tail(_ path: String) -> String {
        guard let data = FileManager.default.contents(atPath: path) else { return "" }
        return String(decoding: data.suffix(1_500), as: UTF8.self).split(separator: "\n").suffix(4).map { "\n  \($0)" }
            .joined()
    }
}
