import MnemeStore
import Raft
import RaftAdapter
import Simulator

/// Hosts the real SQLite store on a simulated disk, so that its database, write-ahead log, generations and snapshots
/// are all subject to that disk's faults and power losses.
///
/// No part of the store is mocked. Each `open` corresponds to one process. To end the process, call
/// `MemoryDisk.powerLoss` or `processKill`. All files that the old store has open then fail, and the next `open` starts
/// a new process.
public final class MemoryStoreHost: StateMachineHost {
    /// The store's directory on the node's disk. The root directory is reserved for the log.
    public static let directory = "store"

    /// Small caches and early checkpoints, so that short runs exercise the same paths as long ones.
    public static var options: StoreOptions {
        var options = StoreOptions()
        options.cacheBytes = 1 << 20
        options.readerCacheBytes = 1 << 20
        options.walCheckpointBytes = 256 << 10
        options.apply.textTailEntriesMax = 12
        options.mergeRowsMin = 2
        options.vacuumBytes = (8 << 10)...(128 << 20)
        options.vacuumFreeFraction = 0
        options.vectorModel = StoreWorkload.model
        return options
    }

    private let disk: MemoryDisk
    private let options: StoreOptions
    private var random: SplitMix64

    /// Creates a host without opening the store.
    /// - Parameters:
    ///   - disk: The node's disk, which may also hold its log.
    ///   - seed: Seeds the random bytes that SQLite requests from its file system.
    ///   - options: The options that the store is opened with.
    public init(disk: MemoryDisk, seed: UInt64, options: StoreOptions = MemoryStoreHost.options) {
        self.disk = disk
        self.options = options
        self.random = SplitMix64(seed: seed)
    }

    public func open(featureLevelMax: UInt16) throws -> any ReplicatedStateMachine { try openStore() }

    /// Like `open`, but returns the concrete type so that callers can inspect the store.
    /// - Throws: Any error that would prevent a real node from starting.
    public func openStore() throws(StoreError) -> MemoryMachine {
        let files = try SimulatedFileSystem(disk: disk, seed: random.next())
        return MemoryMachine(store: try MemoryStore.open(directory: Self.directory, options: options, files: files))
    }

    // All persistent state is on the simulated disk, which handles crashes, wipes and copies itself.
    public func end(_ end: CrashKind) {}
    public func wipe() {}
    public func copy() -> () -> Void { {} }
}
