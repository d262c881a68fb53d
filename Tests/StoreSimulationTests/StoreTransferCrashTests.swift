import MnemeStore
import Raft
import RaftAdapter
import Simulator
import StoreSimulation
import Testing

/// Cuts the power at every disk operation while the real store receives and installs a snapshot. The next process must
/// resume from the durable data and end with the complete state.
@Suite struct StoreTransferCrashTests {
    private static let chunkBytes = 12 << 10

    /// Opens a store that syncs the incoming snapshot after every second chunk.
    private func open(_ disk: MemoryDisk, seed: UInt64) throws -> MemoryMachine {
        var options = MemoryStoreHost.options
        options.incomingSyncBytes = UInt64(2 * Self.chunkBytes)
        return try MemoryStoreHost(disk: disk, seed: seed, options: options).openStore()
    }
    private func content(_ history: StoreHistory) -> IncomingSnapshot {
        IncomingSnapshot(
            position: StoreHistory.position(UInt64(history.entries.count)), totalBytes: UInt64(history.snapshot.count),
            digest: history.snapshotDigest, format: history.snapshotFormat)
    }
    /// Receives the rest of the snapshot and installs it.
    /// - Parameter written: Called with the number of bytes passed to the store so far.
    /// - Returns: The offset at which the transfer started.
    private func receive(
        _ machine: MemoryMachine, _ history: StoreHistory, identifier: UInt64, written: (Int) -> Void
    ) throws -> Int {
        let content = content(history)
        let begin = Int(try machine.beginIncoming(identifier: identifier, content: content))
        var offset = begin
        while offset < history.snapshot.count {
            let end = min(offset + Self.chunkBytes, history.snapshot.count)
            // Count the chunk before writing it, because an interrupted write may leave part of it.
            written(end)
            try machine.writeIncoming(
                identifier: identifier, atBytes: UInt64(offset), bytes: Array(history.snapshot[offset..<end]))
            offset = end
        }
        try machine.installIncoming(
            identifier: identifier, totalBytes: content.totalBytes, digest: content.digest, position: content.position)
        return begin
    }

    @Test(arguments: [UnsyncedFate.lost, .kept, .torn(seed: 3), .torn(seed: 4)])
    func `a power cut while receiving or installing loses only unsynced chunks`(
        fate: UnsyncedFate
    ) throws {
        let history = try StoreHistory.make(seed: 21, count: 40)
        try #require(history.snapshot.count > 5 * Self.chunkBytes, "\(history.snapshot.count) bytes")
        let last = UInt64(history.entries.count)
        var resumed = 0
        var cuts = 0
        var operation = 0
        while true {
            let disk = MemoryDisk()
            var machine = try open(disk, seed: 1)
            _ = try machine.apply(Array(history.entries[0..<3]))
            _ = try machine.checkpoint()
            disk.inject(DiskFault(.powerLoss, after: operation))
            var handed = 0
            var isCut = false
            do {
                _ = try receive(machine, history, identifier: 1) { handed = max(handed, $0) }
            } catch {
                isCut = true
            }
            guard isCut || disk.isPowerLost else { break }
            cuts += 1
            disk.powerLoss(fate)
            machine = try open(disk, seed: 2)
            let applied = machine.appliedPosition()
            #expect(
                [3, last].contains(applied.position.index.rawValue),
                "operation \(operation): the state must be entirely old or entirely new")
            #expect(
                try StoreHistory.digests(machine) == history.expected[Int(applied.position.index.rawValue)],
                "operation \(operation)")
            if applied.position.index.rawValue == 3 {
                let begin = try receive(machine, history, identifier: 2) { _ in }
                #expect(begin <= handed, "operation \(operation): the resume offset is beyond the bytes written")
                // An install that was interrupted between moving the file and switching to it has consumed the file.
                let isConsumed = handed == history.snapshot.count && begin == 0
                #expect(
                    begin >= handed - 3 * Self.chunkBytes || isConsumed,
                    "operation \(operation): resumed at \(begin) of \(handed)")
                if begin > 0 { resumed += 1 }
            } else {
                #expect(applied.installed == applied.position)
            }
            #expect(try StoreHistory.digests(machine) == history.expected[Int(last)], "operation \(operation)")
            #expect(try disk.names(in: MemoryStoreHost.directory).filter { $0.hasPrefix("incoming") } == [])
            #expect(try machine.store.problems() == [])
            machine.store.close()
            operation += operation < 60 ? 1 : 3
        }
        #expect(cuts > 30 && resumed > 10, "\(cuts) cuts, \(resumed) resumed")
    }

    @Test func `a corrupt snapshot is detected before the install, and the retry starts at zero`() throws {
        let history = try StoreHistory.make(seed: 22, count: 20)
        let disk = MemoryDisk()
        let machine = try open(disk, seed: 1)
        let content = content(history)
        _ = try machine.beginIncoming(identifier: 1, content: content)
        var damaged = history.snapshot
        damaged[damaged.count / 2] ^= 8
        try machine.writeIncoming(identifier: 1, atBytes: 0, bytes: damaged)
        do throws(StateMachineError) {
            try machine.installIncoming(
                identifier: 1, totalBytes: content.totalBytes, digest: content.digest, position: content.position)
            Issue.record("a damaged snapshot was installed")
        } catch {
            #expect(!error.leavesStateInDoubt && error.description.contains("SHA-256"), "\(error)")
        }
        // Discard the rejected snapshot, as the receiver does.
        machine.discardIncoming(identifier: 1)
        #expect(try receive(machine, history, identifier: 2) { _ in } == 0)
        #expect(try StoreHistory.digests(machine) == history.expected[20])
    }
}
