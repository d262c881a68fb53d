/// What a node keeps on its disk, beside what its budget allows.
public struct StorageReport: Hashable, Sendable {
    public enum Part: String, CaseIterable, Sendable {
        case database, log, snapshots, spares, vectors
        case writeAhead = "write_ahead"
    }

    /// The budget is made of shares of this: what the node held at its start, plus what was free.
    public var roomBytes: UInt64 = 0
    /// nil: the file system does not tell.
    public var freeBytes: UInt64?
    /// With less free than this, new writes are refused.
    public var wantedBytes: UInt64 = 0
    public var isLow = false
    public var bytes: [Part: UInt64] = [:]
    public var budgetBytes: [Part: UInt64] = [:]
    /// What the node cannot do at present, in words for operators.
    public var problems: [String] = []

    public init() {}

    /// The share of the room, to a tenth of a percent.
    public func percent(_ bytes: UInt64) -> Double {
        (Double(bytes) / Double(max(1, roomBytes)) * 1_000).rounded() / 10
    }
}
