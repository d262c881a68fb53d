import Service
import Synchronization

/// Lets writes enter the log in order of arrival, while the work of the admitted ones stays within a limit.
///
/// Every read and every small write waits behind what is in the log, on all nodes at once. So writes that take long to
/// apply wait here instead, where they delay nothing else and can still be refused without effect.
final class WriteQueue: Sendable {
    private struct Waiter {
        var ticket: UInt64
        var work: Int
        var timer: Task<Void, any Error>
        var continuation: CheckedContinuation<ServiceError?, Never>
    }
    private struct State {
        var admittedWork = 0
        var waiters: [Waiter] = []
        var lastTicket: UInt64 = 0

        /// One write is always admitted, whatever its size.
        mutating func admit(_ work: Int, limit: Int) -> Bool {
            guard admittedWork == 0 || admittedWork + work <= limit else { return false }
            admittedWork += work
            return true
        }
    }

    static let timeoutError = ServiceError.overloaded(
        reason: "other large writes are still being applied, and nothing was written; retry, or send fewer at once")

    private let workMax: @Sendable () -> Int
    private let state = Mutex(State())

    init(workMax: @escaping @Sendable () -> Int) { self.workMax = workMax }

    var waitingCount: Int { state.withLock { $0.waiters.count } }

    /// Waits for the write's turn. Unless this throws, call `leave` when the write has ended.
    /// - Returns: Whether it had to wait.
    @discardableResult
    func enter(work: Int, until deadline: ContinuousClock.Instant) async throws(ServiceError) -> Bool {
        var isAdmitted = false
        let limit = workMax()
        let refusal: ServiceError? = await withCheckedContinuation { continuation in
            isAdmitted = state.withLock { state in
                if state.waiters.isEmpty, state.admit(work, limit: limit) { return true }
                state.lastTicket += 1
                let timer = Task { [ticket = state.lastTicket] in
                    try await Task.sleep(until: deadline)
                    refuse(Self.timeoutError) { $0.ticket == ticket }
                }
                state.waiters.append(
                    Waiter(ticket: state.lastTicket, work: work, timer: timer, continuation: continuation))
                return false
            }
            if isAdmitted { continuation.resume(returning: nil) }
        }
        if let refusal { throw refusal }
        return !isAdmitted
    }

    func leave(work: Int) {
        let limit = workMax()
        let admitted = state.withLock { state in
            state.admittedWork -= work
            var admitted: [Waiter] = []
            while let next = state.waiters.first, state.admit(next.work, limit: limit) {
                admitted.append(state.waiters.removeFirst())
            }
            return admitted
        }
        Self.resume(admitted, with: nil)
    }

    func refuseAll(_ error: ServiceError) { refuse(error) { _ in true } }

    private func refuse(_ error: ServiceError, where isRefused: (Waiter) -> Bool) {
        let refused = state.withLock { state in
            defer { state.waiters.removeAll(where: isRefused) }
            return state.waiters.filter(isRefused)
        }
        Self.resume(refused, with: error)
    }

    private static func resume(_ waiters: [Waiter], with error: ServiceError?) {
        for waiter in waiters {
            waiter.timer.cancel()
            waiter.continuation.resume(returning: error)
        }
    }
}
