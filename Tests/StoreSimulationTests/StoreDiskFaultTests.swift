import MnemeStore
import Raft
import RaftAdapter
import Simulator
import StoreSimulation
import Testing

/// Tests the real SQLite store on disks that fail but keep running: errors at every operation, syncs that lose data,
/// and full disks.
@Suite struct StoreDiskFaultTests {
    /// Runs the script on a disk with one fault. The error must reach the caller, unless it hit work that is allowed to
    /// fail.
    private static func run(_ history: StoreHistory, on disk: MemoryDisk) -> (script: StoreScript, failure: String?) {
        var script = StoreScript(history)
        do {
            let machine = try MemoryStoreHost(disk: disk, seed: 1).openStore()
            try script.run(on: machine)
            return (script, nil)
        } catch {
            return (script, "\(error)")
        }
    }

    @Test(arguments: [DiskError.Operation.write, .sync, .truncate, .open, .rename, .remove, .createDirectory, .read])
    func `an I/O error at any operation loses no durable data, after either a kill or a power cut`(
        _ operation: DiskError.Operation
    ) throws {
        let history = try StoreHistory.make(seed: 12, count: 18)
        var failures = 0
        var reached = 0
        for count in 0... {
            // Sample the reads, because there are many similar ones.
            let after = operation == .read ? count * 7 : count
            let disk = MemoryDisk()
            disk.inject(DiskFault(.error(DiskFault.inputOutputError), on: operation, after: after))
            let (script, failure) = Self.run(history, on: disk)
            if failure != nil { failures += 1 }
            // The run finished before the fault was triggered.
            if disk.faultCount > 0 { break }
            reached += 1
            disk.clearFaults()
            let isPowerCut = count % 2 == 0
            if isPowerCut { disk.powerLoss(.torn(seed: UInt64(count))) } else { disk.processKill() }
            try script.verify(
                disk, seed: UInt64(count), isProcessOnly: !isPowerCut,
                "\(operation.rawValue) \(after) fails: \(failure ?? "no error reported")")
        }
        #expect(failures > 0 && reached >= failures)
    }

    @Test func `the state that a restart finds after a missing directory sync survives a power cut`() throws {
        let history = try StoreHistory.make(seed: 12, count: 18)
        var installedCount = 0
        for after in 0... {
            let disk = MemoryDisk()
            var script = StoreScript(history)
            let first = try MemoryStoreHost(disk: disk, seed: 1).openStore()
            disk.inject(DiskFault(.error(DiskFault.inputOutputError), on: .sync, after: after))
            let outcome = Result { try script.install(on: first) }
            if disk.faultCount > 0 { break }
            disk.processKill()
            let second = try MemoryStoreHost(disk: disk, seed: 2).openStore()
            script.durable = try second.checkpoint().index.rawValue
            if case .failure = outcome, script.durable > 0 { installedCount += 1 }
            disk.powerLoss(.lost)
            try script.verify(disk, seed: 3, isProcessOnly: false, "sync \(after) fails")
        }
        #expect(installedCount > 0)
    }

    @Test func `a disk that fills up at any point rejects whole batches and loses nothing`() throws {
        let history = try StoreHistory.make(seed: 13, count: 18)
        var refusals = 0
        for kilobytes in stride(from: 40, to: 1_000, by: 17) {
            let disk = MemoryDisk(capacityBytes: kilobytes << 10)
            let (script, failure) = Self.run(history, on: disk)
            guard let failure else { break }
            refusals += 1
            #expect(failure.contains("full") || failure.contains("no space"), "\(kilobytes) KiB: \(failure)")
            disk.setCapacity(bytes: nil)
            let isPowerCut = kilobytes % 2 == 0
            if isPowerCut { disk.powerLoss(.torn(seed: UInt64(kilobytes))) } else { disk.processKill() }
            try script.verify(disk, seed: UInt64(kilobytes), isProcessOnly: !isPowerCut, "\(kilobytes) KiB")
        }
        #expect(refusals > 5)
    }

    @Test func `the same seed produces the same disk operations and contents`() throws {
        let history = try StoreHistory.make(seed: 14, count: 18)
        var traces: [[String]] = []
        for _ in 0..<2 {
            let disk = MemoryDisk()
            var script = StoreScript(history)
            let machine = try MemoryStoreHost(disk: disk, seed: 5).openStore()
            try script.run(on: machine)
            let mark = try StoreHistory.digests(machine)
            machine.store.close()
            disk.powerLoss(.torn(seed: 3))
            var trace = ["\(disk.operationCount) \(disk.syncCount) \(mark.content)"]
            for directory in ["store", "store/generation-2"] {
                for name in try disk.names(in: directory) {
                    trace.append("\(name) \(disk.content(of: "\(directory)/\(name)")?.count ?? -1)")
                }
            }
            // Unlike the journals, the database file contains no random bytes.
            trace.append("\(disk.content(of: "store/generation-2/state.db") ?? [])")
            traces.append(trace)
        }
        #expect(traces[0] == traces[1])
        #expect(traces[0].count > 4)
    }
}
