/// Gives operations the synchronization state of this node's clock.
public protocol ClockSynchronization: Sendable {
    /// Compares the cluster's clocks if the last comparison is outdated. Usually returns immediately.
    func synchronize() async throws(ServiceError)
    /// The time from which a TTL is counted, in nanoseconds since 1970.
    func ttlStartNanoseconds() -> Int64
    /// Describes how the system clock differs from the time used for requests. Returns nil if they agree.
    func disagreement() -> String?
    /// Returns the reason why time-based deletion is paused, or nil if it is allowed.
    func collectionBlocker() -> String?
}

extension MemoryOperations {
    func synchronizeClock() async throws(OperationError) {
        do throws(ServiceError) { try await options.clockSynchronization?.synchronize() } catch {
            throw failure(error, during: "clock comparison")
        }
    }

    /// Returns the current time for a write that sets or checks an expiry.
    func synchronizedNow() async throws(OperationError) -> Moment {
        try await synchronizeClock()
        var moment = now()
        if let clock = options.clockSynchronization, let disagreement = clock.disagreement() {
            moment.laterClockNanoseconds = clock.ttlStartNanoseconds()
            moment.clockDisagreement = disagreement
        }
        return moment
    }

    /// Returns the current time for a time-based deletion. Throws if the cluster has not confirmed that time yet,
    /// because the state machine would then silently delete nothing.
    func collectionTime() async throws(OperationError) -> Moment {
        try await synchronizeClock()
        if let obstacle = options.clockSynchronization?.collectionBlocker() {
            throw OperationError(.conflict("nothing can be removed by age yet: \(obstacle)"))
        }
        return now()
    }
}
