import MnemeStore
import Raft
import RaftAdapter
import Simulator
import StoreSimulation
import Testing

/// Tests the real SQLite store with a power cut or kill at every disk operation. Covers catalogue bugs 51 to 54, and
/// the bug classes of rqlite #2759 and #2747.
@Suite struct StorePowerLossTests {
    enum End: String, CaseIterable {
        case lost, torn, kept, kill
    }

    /// Returns the number of disk operations after opening and after the whole script, without faults.
    private static func operationCount(_ history: StoreHistory) throws -> (opened: Int, all: Int) {
        let disk = MemoryDisk()
        let machine = try MemoryStoreHost(disk: disk, seed: 1).openStore()
        let opened = disk.operationCount
        var script = StoreScript(history)
        try script.run(on: machine)
        machine.store.close()
        return (opened, disk.operationCount)
    }

    @Test(arguments: End.allCases)
    func `bugs 51 to 54: a crash at any disk operation leaves a valid state no older than the checkpoint`(
        _ end: End
    ) throws {
        let history = try StoreHistory.make(seed: 11, count: 24)
        let count = try Self.operationCount(history)
        #expect(count.all > count.opened + 100)
        var indexes: Set<UInt64> = []
        for operation in 0..<count.all {
            let disk = MemoryDisk()
            disk.inject(DiskFault(.powerLoss, after: operation))
            var script = StoreScript(history)
            do {
                let machine = try MemoryStoreHost(disk: disk, seed: 1).openStore()
                try script.run(on: machine)
                // Errors while closing the connections are not reported.
                machine.store.close()
            } catch {
                #expect(disk.isPowerLost, "\(error)")
            }
            #expect(disk.isPowerLost, "operation \(operation) did not happen")
            switch end {
            case .lost: disk.powerLoss(.lost)
            case .torn: disk.powerLoss(.torn(seed: UInt64(operation)))
            case .kept, .kill: disk.powerLoss(.kept)
            }
            try script.verify(
                disk, seed: UInt64(operation), isProcessOnly: end == .kill || end == .kept,
                "\(end.rawValue) at operation \(operation)")
            indexes.insert(script.applied)
        }
        #expect(indexes.count > 8)
    }
}
