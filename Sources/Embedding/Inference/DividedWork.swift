import Foundation
import Synchronization

/// Starts a job on another thread, and returns at once. The job may start late, or never.
public typealias HelperThread = (_ job: @escaping @Sendable () -> Void) -> Void

/// A series of steps, each in two halves that may run at the same time.
///
/// A thread takes a half only when it can begin at once. If the helper gets no core, the caller therefore runs both
/// halves, and waits for nobody. A thread waits only for a half that the other one has begun.
final class DividedWork: Sendable {
    /// The halves of a step end at nearly the same time, and to sleep and be woken takes about this long.
    private static let spinMax = Duration.microseconds(50)

    private let halfCount: Int
    private let body: @Sendable (_ step: Int, _ half: Int) -> Void
    private let takenCount = Atomic(0)
    private let finishedCount = Atomic(0)
    private let progress = NSCondition()

    init(stepCount: Int, _ body: @escaping @Sendable (_ step: Int, _ half: Int) -> Void) {
        halfCount = 2 * stepCount
        self.body = body
    }

    /// Returns when all steps have ended. A helper that starts after that calls nothing.
    func run(with helper: HelperThread) {
        helper { self.work() }
        work()
        wait(untilFinished: halfCount)
    }

    private func work() {
        while case let next = takenCount.load(ordering: .relaxed), next < halfCount {
            wait(untilFinished: next - next % 2)
            guard takenCount.compareExchange(expected: next, desired: next + 1, ordering: .relaxed).exchanged else {
                continue
            }
            body(next / 2, next % 2)
            finishedCount.add(1, ordering: .releasing)
            progress.withLock { progress.broadcast() }
        }
    }

    private func wait(untilFinished count: Int) {
        var isReached: Bool { finishedCount.load(ordering: .acquiring) >= count }
        let end = ContinuousClock.now + Self.spinMax
        while ContinuousClock.now < end {
            if isReached { return }
        }
        progress.withLock {
            while !isReached { progress.wait() }
        }
    }
}
