import MnemeStore
import Raft
import RaftAdapter
import Testing

/// The limits that a node derives from the size of its disk.
@Suite struct StorageBudgetTests {
    @Test(arguments: [(UInt64(64) << 20, 257), (UInt64(4) << 40, 512)])
    func `a step of a removal stays short on a disk of any size`(capacityBytes: UInt64, rowsMax: Int) {
        #expect(RemovalStep(bytesMax: StorageBudget(capacityBytes: capacityBytes).removalStepBytes).rowsMax == rowsMax)
    }

    @Test(arguments: [(0, 9_000, 1), (9, 9_000, 4), (500, 9_000, 16), (500, 64, 4), (500, 0, 1)])
    func `small segments follow the data and the free space, and keep the watermarks`(data: Int, free: Int, size: Int) {
        let full = StorageBudget(capacityBytes: 10 << 30, segmentBytesMax: 16 << 20)
        let small = full.withSmallSegments(dataBytes: UInt64(data << 20), freeBytes: UInt64(free << 20))
        let log = small.fit(LogOptions())
        #expect(log.segmentBytes == size << 20 && log.recordBytesMax < log.segmentBytes)
        #expect(small.lowMarkBytes == full.lowMarkBytes && small.commandBytesMax == full.commandBytesMax)
    }
}
