import FleetSimulator
import Testing

/// Moves subtrees between simulated shards. `make fleet-sim` runs more and longer seeds.
@Suite struct FleetRunTests {
    @Test func `a fleet keeps its promises under faults, and a seed always gives the same run`() throws {
        let report = try FleetRun.perform(.faults, seed: 1, seconds: 2)
        #expect(report.violations == [:])
        #expect(report.finishedMoves > 0)
        #expect(try FleetRun.perform(.faults, seed: 1, seconds: 2) == report)
    }

    @Test func `a fleet survives its operator, and a seed always gives the same run`() throws {
        let report = try FleetRun.perform(.operators, seed: 1)
        #expect(report.violations == [:])
        #expect(try FleetRun.perform(.operators, seed: 1) == report)
    }

    @Test func `a fleet whose subtrees move behaves as one cluster`() throws {
        let report = try FleetRun.perform(.model, seed: 1, seconds: 5)
        #expect(report.violations == [:])
        #expect(report.finishedMoves > 0)
    }
}
