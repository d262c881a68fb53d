import MnemeStore
import Raft
import RaftAdapter
import Simulator
import StoreSimulation
import Testing

/// A log and the expected store state after each of its entries, computed on a disk without faults.
struct StoreHistory {
    struct Digests: Hashable {
        var digest: [UInt8]
        var content: [UInt8]
    }
    /// The log. The first element has index 1.
    let entries: [CommittedCommand]
    /// The expected digests by log index. Element 0 is the empty store.
    let expected: [Digests]
    /// A snapshot of the whole log.
    let snapshot: [UInt8]
    let snapshotDigest: [UInt8]
    let snapshotFormat: UInt16

    static func make(seed: UInt64, count: Int) throws -> StoreHistory {
        var workload = StoreWorkload(seed: seed)
        let entries = (1...UInt64(count)).map { index in
            // Include some no-ops, because every new leader writes one.
            index % 9 == 4
                ? CommittedCommand(position: position(index), kind: .noop, command: [])
                : CommittedCommand(position: position(index), kind: .command, command: workload.nextBytes())
        }
        let machine = try MemoryStoreHost(disk: MemoryDisk(), seed: seed).openStore()
        var marks = [try digests(machine)]
        for entry in entries {
            _ = try machine.apply([entry])
            marks.append(try digests(machine))
        }
        let file = try machine.prepareSnapshot()().get()
        let bytes = try machine.readSnapshot(file, atBytes: 0, count: Int(file.sizeBytes))
        #expect(try machine.store.problems() == [])
        machine.store.close()
        return StoreHistory(
            entries: entries, expected: marks, snapshot: bytes, snapshotDigest: file.digest,
            snapshotFormat: file.format)
    }

    static func position(_ index: UInt64) -> LogPosition { LogPosition(index: LogIndex(index), term: Term(1)) }

    static func digests(_ machine: MemoryMachine) throws -> Digests {
        Digests(digest: machine.appliedPosition().digest, content: try machine.store.contentDigest())
    }
}

/// Runs every operation that a node performs on its store, and tracks what must survive if it is interrupted.
struct StoreScript {
    let history: StoreHistory
    /// The highest index passed to `apply`, whether or not the call returned.
    var attempted: UInt64 = 0
    /// The highest index for which `apply` or an install succeeded.
    var applied: UInt64 = 0
    /// The highest index for which a checkpoint or an install succeeded. It must survive any failure.
    var durable: UInt64 = 0
    /// The index of the snapshot whose install was attempted.
    var installing: UInt64?

    init(_ history: StoreHistory) { self.history = history }

    /// Runs batches, checkpoints, reads and a snapshot that overlaps later batches. If `installs` is set, it then
    /// installs a received snapshot that replaces the store.
    mutating func run(on machine: MemoryMachine, installs: Bool = true) throws {
        let last = UInt64(history.entries.count) / 3 * 2
        try checkpointBehindReader(machine)
        var batch: UInt64 = 1
        while applied < last {
            try apply(on: machine, through: min(last, applied + batch))
            batch = batch % 4 + 1
            if applied % 3 == 0 {
                _ = try machine.store.readAtAnyLevel { reader throws(StoreError) in try reader.count() }
            }
            if applied % 5 == 0 { try checkpoint(machine) }
            if applied % 7 == 0 {
                let copy = try machine.prepareSnapshot()
                try apply(on: machine, through: min(last, applied + 1))
                // The snapshot's pinned reader obstructs this checkpoint.
                try checkpoint(machine)
                let file = try copy().get()
                #expect(file.position.index.rawValue < applied || applied == last)
                machine.discardSnapshot(file)
            }
        }
        if installs { try install(on: machine) }
    }

    mutating func apply(on machine: MemoryMachine, through index: UInt64) throws {
        guard index > applied else { return }
        attempted = index
        _ = try machine.apply(Array(history.entries[Int(applied)..<Int(index)]))
        applied = index
    }

    mutating func checkpoint(_ machine: MemoryMachine) throws {
        let covered = try machine.checkpoint().index.rawValue
        #expect(covered == applied)
        durable = covered
    }

    /// Checkpoints while a reader that started on an empty WAL is open. SQLite then copies and syncs nothing.
    private mutating func checkpointBehindReader(_ machine: MemoryMachine) throws {
        let copy = try machine.prepareSnapshot()
        try apply(on: machine, through: applied + 2)
        try checkpoint(machine)
        machine.discardSnapshot(try copy().get())
    }

    mutating func install(on machine: MemoryMachine) throws {
        let index = UInt64(history.entries.count)
        try receive(on: machine)
        installing = index
        try machine.installIncoming(
            identifier: 7, totalBytes: UInt64(history.snapshot.count), digest: history.snapshotDigest,
            position: StoreHistory.position(index))
        applied = index
        durable = index
    }

    /// Receives the snapshot, resuming an earlier transfer if there was one.
    /// - Returns: The offset at which the transfer started.
    @discardableResult
    func receive(on machine: MemoryMachine) throws -> Int {
        let begun = try machine.beginIncoming(
            identifier: 7,
            content: IncomingSnapshot(
                position: StoreHistory.position(UInt64(history.entries.count)),
                totalBytes: UInt64(history.snapshot.count), digest: history.snapshotDigest))
        for start in stride(from: Int(begun), to: history.snapshot.count, by: 20_000) {
            let chunk = Array(history.snapshot[start..<min(start + 20_000, history.snapshot.count)])
            try machine.writeIncoming(identifier: 7, atBytes: UInt64(start), bytes: chunk)
        }
        return Int(begun)
    }

    /// Reopens the store and checks that all durable data is present. Then checks that the rest of the log, or the
    /// snapshot, produces the expected final state.
    /// - Parameter isProcessOnly: Only the process died, so every applied entry must be present.
    func verify(_ disk: MemoryDisk, seed: UInt64, isProcessOnly: Bool, _ context: String) throws {
        let machine = try MemoryStoreHost(disk: disk, seed: seed).openStore()
        let found = machine.appliedPosition()
        let index = found.position.index.rawValue
        let least = isProcessOnly ? max(applied, durable) : durable
        let isInstalled = installing == index
        #expect(
            isInstalled || (least...max(attempted, least)).contains(index), "\(context): at \(index), least \(least)")
        #expect(try StoreHistory.digests(machine) == history.expected[Int(index)], "\(context): state at \(index)")
        #expect(try machine.store.problems() == [], "\(context)")
        #expect(found.installed == (isInstalled ? StoreHistory.position(index) : .zero), "\(context)")
        if index < UInt64(history.entries.count) {
            if seed % 2 == 0 {
                _ = try machine.apply(Array(history.entries[Int(index)...]))
            } else {
                var again = StoreScript(history)
                try again.install(on: machine)
            }
        }
        _ = try machine.checkpoint()
        #expect(try StoreHistory.digests(machine) == history.expected.last, "\(context): after the rest of the log")
        machine.store.close()
    }
}
