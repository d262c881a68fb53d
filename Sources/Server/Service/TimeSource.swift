/// The clock of background jobs that work through the service.
public protocol TimeSource: Sendable {
    /// For measuring intervals. It never goes back.
    func monotonicNanoseconds() -> UInt64
    /// Nanoseconds since 1970 UTC.
    func wallNanoseconds() -> Int64
}
