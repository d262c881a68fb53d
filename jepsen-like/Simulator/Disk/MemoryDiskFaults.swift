// The faults that can be injected into a `MemoryDisk`, and the data that survives a power loss.

import Raft

/// A failure that a `MemoryDisk` injects into a future matching operation.
public struct DiskFault: Hashable, Sendable {
    /// How the operation fails.
    public enum Effect: Hashable, Sendable {
        /// The operation fails with this error number and has no effect. The exception is a failed sync: as on Linux,
        /// the written bytes stay readable and are marked clean, so a later sync succeeds without persisting them.
        case error(Int32)
        /// Power is lost during the operation. Any subset of a write's sectors may survive, and every later operation
        /// fails until `MemoryDisk.powerLoss(_:)` is called.
        case powerLoss
    }
    /// The operation to fail. Nil matches every mutating operation (not read, list, size, or opening an existing file).
    public var operation: DiskError.Operation?
    /// Restricts the fault to files whose name has this prefix. Nil matches all files.
    public var namePrefix: String?
    /// The number of matching operations that succeed before the fault fires.
    public var after: Int
    public var effect: Effect
    /// Whether the fault keeps firing instead of firing once.
    public var repeats: Bool

    public init(
        _ effect: Effect, on operation: DiskError.Operation? = nil, namePrefix: String? = nil, after: Int = 0,
        repeats: Bool = false
    ) {
        self.operation = operation
        self.namePrefix = namePrefix
        self.after = after
        self.effect = effect
        self.repeats = repeats
    }

    public static let inputOutputError: Int32 = 5
    public static let noSpace: Int32 = 28
}

/// Determines how much unsynced data survives a power loss.
public enum UnsyncedFate: Hashable, Sendable {
    /// No unsynced data survives. This is the worst case that the disk contract allows.
    case lost
    /// All unsynced data survives, as after `kill -9`, which leaves the page cache intact.
    case kept
    /// Each 512-byte sector and each directory change survives at random, based on `seed`. Changes to one name keep
    /// their order.
    case torn(seed: UInt64)
}
