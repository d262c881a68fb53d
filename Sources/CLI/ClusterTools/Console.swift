import Client
import Foundation
import JSON
import Posix
import Synchronization

/// Lines for the person at the terminal.
///
/// Lines can carry a time and can be overwritten. Escape codes go only to a terminal, so redirected output stays plain.
/// All output of the commands passes here and has its control characters escaped, because it may quote a store, a node or a
/// file. In a block the line feeds stay, so its builder escapes the fields that it quotes with `escapedLine`.
public final class Console: Sendable {
    private let start = ContinuousClock().now
    private let isTerminal: Bool
    private let hasOpenLine = Mutex(false)

    public init() { isTerminal = SystemText.isTerminal(1) }

    /// A whole line.
    public func line(_ text: String = "") {
        hasOpenLine.withLock { isOpen in
            Console.write(styled: (isOpen ? "\r\u{1b}[K" : "") + text.escapedBlock + "\n")
            isOpen = false
        }
    }

    /// A line with the seconds since the start in front.
    public func step(_ text: String) {
        line("\(Console.seconds(ContinuousClock().now - start).leftPadded(to: 6)) s  \(text)")
    }

    /// A line that the next one replaces; only shown on a terminal.
    public func progress(_ text: String) {
        guard isTerminal else { return }
        hasOpenLine.withLock { isOpen in
            Console.write(styled: "\r\u{1b}[K" + text.escapedLine)
            isOpen = true
        }
    }

    /// Writes one line to standard error.
    public static func error(_ text: String) { error(block: text.escapedLine) }

    /// Writes a text that may have several lines, such as the description of an error, to standard error.
    public static func error(block text: String) {
        // There is nowhere left to report that this failed.
        _ = Descriptor.write(Array("\(text.escapedBlock)\n".utf8), to: STDERR_FILENO)
    }

    /// Writes a block to standard output, without adding a line feed.
    public static func write(_ text: String) { write(styled: text.escapedBlock) }

    /// Writes text with escape codes of its own to standard output. The caller has escaped everything that it quotes.
    ///
    /// After a failure the command goes on, but nothing more is written, so that the output has no hole in the middle.
    public static func write(styled text: String) {
        guard outputFailure == nil, let code = Descriptor.write(Array(text.utf8), to: STDOUT_FILENO) else { return }
        failure.withLock { $0 = code }
    }

    /// The `errno` with which standard output failed, if it has.
    public static var outputFailure: Int32? { failure.withLock { $0 } }
    private static let failure = Mutex<Int32?>(nil)

    /// Formats a duration as seconds with two decimals.
    public static func seconds(_ duration: Duration) -> String {
        fixed(Double(duration.milliseconds) / 1000, decimals: 2)
    }

    public static func fixed(_ value: Double, decimals: Int) -> String {
        String(format: "%.\(decimals)f", value)
    }
}

extension String {
    package func leftPadded(to width: Int) -> String {
        count >= width ? self : String(repeating: " ", count: width - count) + self
    }
    package func rightPadded(to width: Int) -> String {
        count >= width ? self : self + String(repeating: " ", count: width - count)
    }
}
