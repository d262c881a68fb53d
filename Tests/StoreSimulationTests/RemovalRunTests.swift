import StoreSimulation
import Testing

/// Runs the simulator's check of removals by time with a few seeds. `make sim` runs it with many.
@Suite struct RemovalRunTests {
    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `a wrong clock removes nothing early, and short runs free the space`(seed: UInt64) throws {
        var run = try RemovalRun(seed: seed)
        #expect(try run.perform() == nil)
    }
}
