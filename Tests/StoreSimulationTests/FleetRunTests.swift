import FleetSimulator
import Testing

/// Moves subtrees between simulated shards. `make fleet-sim` runs more seeds.
@Suite struct FleetRunTests {
    @Test func `a fleet keeps its promises, and a seed always gives the same run`() throws {
        let report = try FleetRun.perform(seed: 1)
        #expect(report.violations == [:])
        #expect(report.finishedMoves > 0)
        #expect(try FleetRun.perform(seed: 1) == report)
    }
}
