import Foundation
import JSON
/// The line on standard error that shows long work going on. Unless that is a terminal, nothing is written.
///
/// A timer draws it, so reporting costs the work only a lock, and the line moves on while the work blocks.
import Posix
import Synchronization

public final class ProgressLine: Sendable {
    private struct State {
        var estimate: ProgressEstimate?
        var isShown = false
        var isFinished = false
    }

    /// Work that ends within one of these shows nothing.
    private static let interval = DispatchTimeInterval.milliseconds(200)
    private static let erase = "\r\u{1b}[K"

    private let state = Mutex(State())

    /// - Parameter isWanted: false keeps it quiet on a terminal too.
    public init(isWanted: Bool = true) {
        let isDumb = ProcessInfo.processInfo.environment["TERM"] == "dumb"
        if isWanted, !isDumb, SystemText.isTerminal(STDERR_FILENO) { drawLater() }
    }

    /// Says how far the stage `label` is. Another label begins a new stage, with a rate of its own.
    public func show(_ label: String, done: Int, of total: Int, _ unit: ProgressEstimate.Unit = .bytes) {
        state.withLock { state in
            if state.estimate?.label != label { state.estimate = ProgressEstimate(label, at: .now) }
            state.estimate?.amount = (done, total)
            state.estimate?.unit = unit
        }
    }

    /// Begins a stage that cannot tell how far it is.
    public func show(_ label: String) { show(label, done: 0, of: 0) }

    /// Prints a line that stays, on standard error, whether or not that is a terminal.
    public func note(_ text: String) {
        state.withLock { state in
            Self.clear(&state)
            Console.error(text)
        }
    }

    /// Takes the line away for good. Call it before anything else is printed.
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
            // A job in the background would write into what the person types.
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

    /// A terminal that is gone is no reason to give up the work.
    private static func write(_ text: String) { _ = Descriptor.write(Array(text.utf8), to: STDERR_FILENO) }

    private static var columns: Int {
        var size = winsize()
        return ioctl(STDERR_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0 ? Int(size.ws_col) : 80
    }
}
