import Foundation
import JSON
import Posix
import Synchronization

/// A progress indicator on standard error. It prints nothing unless standard error is a terminal.
///
/// A timer redraws it, so reporting progress only costs a lock, and the line keeps updating while the work blocks.
public final class ProgressLine: Sendable {
    private struct State {
        var estimate: ProgressEstimate?
        var isShown = false
        var isFinished = false
    }

    /// The redraw interval. Work that finishes sooner shows no progress.
    private static let interval = DispatchTimeInterval.milliseconds(200)
    private static let erase = "\r\u{1b}[K"

    private let state = Mutex(State())

    /// - Parameter isWanted: false disables the indicator even on a terminal.
    public init(isWanted: Bool = true) {
        let isDumb = ProcessInfo.processInfo.environment["TERM"] == "dumb"
        if isWanted, !isDumb, SystemText.isTerminal(STDERR_FILENO) { drawLater() }
    }

    /// Reports the progress of the stage `label`. A new label starts a new stage with its own rate.
    public func show(_ label: String, done: Int, of total: Int, _ unit: ProgressEstimate.Unit = .bytes) {
        state.withLock { state in
            if state.estimate?.label != label { state.estimate = ProgressEstimate(label, at: .now) }
            state.estimate?.amount = (done, total)
            state.estimate?.unit = unit
        }
    }

    /// Starts a stage whose progress is unknown.
    public func show(_ label: String) { show(label, done: 0, of: 0) }

    /// Prints a permanent line to standard error, whether or not that is a terminal.
    public func note(_ text: String) {
        state.withLock { state in
            Self.clear(&state)
            Console.error(text)
        }
    }

    /// Removes the indicator permanently. Call this before printing anything else.
    public func finish() {
        state.withLock { state in
            Self.clear(&state)
            state.isFinished = true
        }
    }

    private func drawLater() {
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.interval) { [weak self] in self?.draw() }
    }

    private func draw() {
        state.withLock { state in
            guard !state.isFinished else { return }
            drawLater()
            // A background job must not overwrite what the user is typing.
            let foreground = tcgetpgrp(STDERR_FILENO)
            guard foreground <= 0 || foreground == getpgrp(),
                let line = state.estimate?.line(at: .now, columns: Self.columns - 1)
            else { return }
            Self.write(Self.erase + line.escapedLine)
            state.isShown = true
        }
    }

    private static func clear(_ state: inout State) {
        if state.isShown { write(erase) }
        state.isShown = false
    }

    /// Ignores write errors, because a closed terminal should not abort the work.
    private static func write(_ text: String) { _ = Descriptor.write(Array(text.utf8), to: STDERR_FILENO) }

    private static var columns: Int {
        var size = winsize()
        return ioctl(STDERR_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0 ? Int(size.ws_col) : 80
    }
}
