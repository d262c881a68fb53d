/// What operations need to know about this node's clock besides its reading.
public protocol ClockSynchronization: Sendable {
    /// Compares the cluster's clocks if the last comparison is outdated. Normally it returns at once.
    func synchronize() async throws(ServiceError)
    /// The time from which a TTL is counted, in nanoseconds since 1970.
    func ttlStartNanoseconds() -> Int64
    /// Describes how the machine's clock differs from the time that requests go by; nil if it does not.
    func disagreement() -> String?
    /// Why nothing may be removed by age now; nil if it may.
    func collectionObstacle() -> String?
}

extension MemoryOperations {
    func synchronizeClock() async throws(OperationError) {
        do throws(ServiceError) { try await options.clockSynchronization?.synchronize() } catch {
            throw failure(error, during: "clock comparison")
        }
    }

    /// The time for a write that sets or checks an expiry.
    func synchronizedNow() async throws(OperationError) -> Moment {
        try await synchronizeClock()
        var moment = now()
        if let clock = options.clockSynchronization, let disagreement = clock.disagreement() {
            moment.laterClockNanoseconds = clock.ttlStartNanoseconds()
            moment.clockDisagreement = disagreement
        }
        return moment
    }

    /// The time for a removal by age. Apply would silently remove nothing by a time that it does not trust.
    func collectionTime() async throws(OperationError) -> Moment {
        try await synchronizeClock()
        if let obstacle = options.clockSynchronization?.collectionObstacle() {
            throw OperationError(.conflict("nothing can be removed by age yet: \(obstacle)"))
        }
        return now()
    }
}
