import Client
import Foundation
import JSON
import Posix
import Synchronization

/// Writes the commands' terminal output, including timed steps and progress lines that are overwritten.
///
/// Escape codes are sent only to a terminal, so redirected output stays plain. All command output goes through this
/// class, which escapes control characters because the text may quote a store, a node or a file. Line feeds in a
/// multi-line block are preserved, so code that builds a block must escape quoted fields with `escapedLine`.
public final class Console: Sendable {
    private let start = ContinuousClock().now
    private let isTerminal: Bool
    private let hasOpenLine = Mutex(false)

    public init() { isTerminal = SystemText.isTerminal(1) }

    /// Prints a line, replacing any progress line.
    public func line(_ text: String = "") {
        hasOpenLine.withLock { isOpen in
            Console.write(styled: (isOpen ? "\r\u{1b}[K" : "") + text.escapedBlock + "\n")
            isOpen = false
        }
    }

    /// Prints a line prefixed with the seconds elapsed since this console was created.
    public func step(_ text: String) {
        line("\(Console.seconds(ContinuousClock().now - start).leftPadded(to: 6)) s  \(text)")
    }

    /// Shows a temporary line that the next output overwrites. Does nothing unless standard output is a terminal.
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
        // A failure to write to standard error cannot be reported anywhere.
        _ = Descriptor.write(Array("\(text.escapedBlock)\n".utf8), to: STDERR_FILENO)
    }

    /// Writes a block to standard output, without adding a line feed.
    public static func write(_ text: String) { write(styled: text.escapedBlock) }

    /// Writes text that contains its own escape codes to standard output. The caller must escape any text that it
    /// quotes.
    ///
    /// After a failed write the command continues but writes nothing more, so that the output never has a gap in the
    /// middle.
    public static func write(styled text: String) {
        guard outputFailure == nil, let code = Descriptor.write(Array(text.utf8), to: STDOUT_FILENO) else { return }
        failure.withLock { $0 = code }
    }

    /// The `errno` of the first failed write to standard output, or nil if none has failed.
    public static var outputFailure: Int32? { failure.withLock { $0 } }
    private static let failure = Mutex<Int32?>(nil)

    /// Formats a duration as seconds with two decimals.
    public static func seconds(_ duration: Duration) -> String {
        fixed(Double(duration.milliseconds) / 1000, decimals: 2)
    }

    /// Formats a number in fixed-point notation.
    public static func fixed(_ value: Double, decimals: Int) -> String {
        String(format: "%.\(decimals)f", value)
    }
}

extension String {
    /// Right-aligns the string by adding leading spaces. A longer string is not truncated.
    package func leftPadded(to width: Int) -> String {
        count >= width ? self : String(repeating: " ", count: width - count) + self
    }
    /// Left-aligns the string by adding trailing spaces. A longer string is not truncated.
    package func rightPadded(to width: Int) -> String {
        count >= width ? self : self + String(repeating: " ", count: width - count)
    }
}
