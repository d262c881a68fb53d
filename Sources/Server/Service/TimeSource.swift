/// The clock of background jobs that read and write through `MemoryService`.
public protocol TimeSource: Sendable {
    /// For measuring intervals. It never goes back.
    func monotonicNanoseconds() -> UInt64
    /// Nanoseconds since 1970 UTC.
    func wallNanoseconds() -> Int64
}
