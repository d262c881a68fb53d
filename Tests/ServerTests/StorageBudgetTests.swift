import Raft
import RaftAdapter
import StateMachine
import Testing

/// The limits that a node derives from the size of its disk.
@Suite struct StorageBudgetTests {
    @Test(arguments: [(UInt64(64) << 20, 257), (UInt64(4) << 40, 512)])
    func `a step of a removal stays short on a disk of any size`(capacityBytes: UInt64, rowsMax: Int) {
        #expect(RemovalStep(bytesMax: StorageBudget(capacityBytes: capacityBytes).removalStepBytes).rowsMax == rowsMax)
    }
}
