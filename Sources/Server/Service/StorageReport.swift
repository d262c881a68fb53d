/// A node's disk usage compared with its storage budget.
public struct StorageReport: Hashable, Sendable {
    /// A category of files that has its own share of the budget.
    public enum Part: String, CaseIterable, Sendable {
        case database, log, snapshots, spares, vectors
        case writeAhead = "write_ahead"
    }

    /// The total that the budget divides among the parts: the node's disk usage at startup plus the free space at that
    /// time.
    public var capacityBytes: UInt64 = 0
    /// The free disk space, or nil if the file system does not report it.
    public var freeBytes: UInt64?
    /// The minimum free space. Below it, new writes are rejected.
    public var minimumFreeBytes: UInt64 = 0
    public var isLow = false
    /// The file system's error message, if it refuses new files although enough bytes are free.
    public var refusal: String?
    public var bytes: [Part: UInt64] = [:]
    public var budgetBytes: [Part: UInt64] = [:]
    /// Operator messages that describe current storage problems.
    public var problems: [String] = []

    public init() {}

    /// Returns `bytes` as a percentage of the capacity, rounded to one decimal place.
    public func percent(_ bytes: UInt64) -> Double {
        (Double(bytes) / Double(max(1, capacityBytes)) * 1_000).rounded() / 10
    }
}
