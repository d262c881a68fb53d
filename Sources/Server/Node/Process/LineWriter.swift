import Foundation
import JSON
import MnemeThreads
import Posix
import Synchronization

/// Writes lines to a file descriptor on a dedicated thread, so that a stalled reader cannot block the callers.
///
/// The descriptor stays blocking: `O_NONBLOCK` would also affect every process that shares it, and has no effect for a
/// file on a hung disk. Lines that do not fit in the buffer or cannot be written are dropped and counted.
final class LineWriter: TextOutputStream, Sendable {
    private struct State {
        var lines: [String] = []
        /// The bytes not yet written, including the lines that the thread has already dequeued.
        var waitingBytes = 0
        var droppedLines: UInt64 = 0
        var reportedLines: UInt64 = 0
        var hasThread = false
    }

    private let descriptor: Int32
    private let waitingBytesMax: Int
    private let startThread: SystemThread.Start
    private let state = Mutex(State())
    private let work = DispatchSemaphore(value: 0)
    private let unwritten = DispatchGroup()

    /// The writer and its thread live as long as the process.
    init(
        descriptor: Int32, waitingBytesMax: Int = 1 << 20,
        startThread: @escaping SystemThread.Start = SystemThread.start
    ) {
        self.descriptor = descriptor
        self.waitingBytesMax = waitingBytesMax
        self.startThread = startThread
        ensureThread()
    }

    var droppedLines: UInt64 { state.withLock { $0.droppedLines } }

    /// - Parameter line: The text, including its trailing newline.
    func write(_ line: String) {
        ensureThread()
        state.withLock { state in
            guard state.waitingBytes + line.utf8.count <= waitingBytesMax else {
                state.droppedLines += 1
                return
            }
            state.waitingBytes += line.utf8.count
            state.lines.append(line)
            guard state.lines.count == 1 else { return }
            unwritten.enter()
            work.signal()
        }
    }

    /// Blocks until all queued lines are written or the deadline passes.
    func drain(until deadline: DispatchTime) {
        ensureThread()
        _ = unwritten.wait(timeout: deadline)
    }

    private func ensureThread() {
        state.withLock { state in
            guard !state.hasThread else { return }
            // There is nowhere to report a failure. The lines stay in the buffer, and the next call tries again.
            do { try startThread("mneme-output") { self.run() } } catch { return }
            state.hasThread = true
        }
    }

    private func run() {
        while true {
            work.wait()
            for line in state.withLock({ exchange(&$0.lines, with: []) }) {
                let isWritten = put(line)
                state.withLock { state in
                    state.waitingBytes -= line.utf8.count
                    if !isWritten { state.droppedLines += 1 }
                }
            }
            let gap = state.withLock { $0.droppedLines - $0.reportedLines }
            if gap > 0, put("mneme: \(gap) lines were dropped because this output was blocked or failed\n") {
                state.withLock { $0.reportedLines += gap }
            }
            unwritten.leave()
        }
    }

    private func put(_ line: String) -> Bool { Descriptor.write(Array(line.escapedBlock.utf8), to: descriptor) == nil }
}
