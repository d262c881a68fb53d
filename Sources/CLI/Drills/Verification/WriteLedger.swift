import Client
import ClusterTools
import Synchronization

/// A thread-safe record of the acknowledged and failed writes of a drill, and their timing.
///
/// Verification relies on this record, so a write is recorded as acknowledged only after a node has confirmed it.
public final class WriteLedger: Sendable {
    private struct State {
        var acknowledged: [AcknowledgedMemory] = []
        var unacknowledgedTitles: Set<String> = []
        var failures: [String] = []
        var writersEnded = false
        var killedAt: ContinuousClock.Instant?
        var firstAfterKill: Duration?
        var longest: Duration = .zero
        var waiters: [(count: Int, continuation: CheckedContinuation<Bool, Never>)] = []

        mutating func takeDue() -> [CheckedContinuation<Bool, Never>] {
            guard !waiters.isEmpty else { return [] }
            let reached = acknowledged.count
            let due = waiters.filter { $0.count <= reached }.map(\.continuation)
            waiters.removeAll { $0.count <= reached }
            return due
        }
    }
    private let state = Mutex(State())

    public init() {}

    public var acknowledged: [AcknowledgedMemory] { state.withLock { $0.acknowledged } }

    /// The violation to report if the acknowledgements cannot show a duplicated write.
    var uncheckable: [String] {
        acknowledged.contains { $0.entityTag == nil }
            ? ["BLIND: an acknowledgement carried no version, so duplicated writes could not be detected"] : []
    }

    public var count: Int { state.withLock { $0.acknowledged.count } }
    /// The titles of writes whose outcome is unknown.
    public var unacknowledgedTitles: Set<String> { state.withLock { $0.unacknowledgedTitles } }
    public var failures: [String] { state.withLock { $0.failures } }
    /// The time from the kill to the first acknowledgement of a write that began after it.
    public var timeToNextAcknowledgement: Duration? { state.withLock { $0.firstAfterKill } }

    /// Returns the highest write latency since the previous call.
    public func takeLongest() -> Duration {
        state.withLock { state in
            defer { state.longest = .zero }
            return state.longest
        }
    }

    /// Records an acknowledged write and resumes the tasks that were waiting for this many writes.
    public func acknowledge(_ memory: AcknowledgedMemory, begunAt: ContinuousClock.Instant) {
        let due = state.withLock { state -> [CheckedContinuation<Bool, Never>] in
            state.acknowledged.append(memory)
            state.longest = max(state.longest, ContinuousClock().now - begunAt)
            // A write that was in flight at the kill may have been committed before it. Only writes that began later
            // show that the cluster has recovered.
            if let killedAt = state.killedAt, state.firstAfterKill == nil, begunAt >= killedAt {
                state.firstAfterKill = ContinuousClock().now - killedAt
            }
            return state.takeDue()
        }
        for continuation in due { continuation.resume(returning: true) }
    }

    /// Records a write that ended without an acknowledgement.
    public func recordFailure(title: String, reason: String) {
        state.withLock { state in
            state.unacknowledgedTitles.insert(title)
            state.failures.append("'\(title)': \(reason)")
        }
    }

    /// Records the time of the kill. Call it just before sending the signal.
    public func markKill() {
        state.withLock { state in
            state.killedAt = ContinuousClock().now
            state.firstAfterKill = nil
        }
    }

    /// Records that all writers have stopped, and resumes every waiting task.
    public func markWritersEnded() {
        let waiting = state.withLock { state -> [CheckedContinuation<Bool, Never>] in
            state.writersEnded = true
            defer { state.waiters = [] }
            return state.waiters.map(\.continuation)
        }
        for continuation in waiting { continuation.resume(returning: false) }
    }

    /// Waits until `count` writes have been acknowledged.
    /// - Returns: False if the writers stopped first.
    public func waitForCount(_ count: Int) async -> Bool {
        await withCheckedContinuation { continuation in
            let result: Bool? = state.withLock { state in
                if state.acknowledged.count >= count { return true }
                if state.writersEnded { return false }
                state.waiters.append((count, continuation))
                return nil
            }
            if let result { continuation.resume(returning: result) }
        }
    }
}
