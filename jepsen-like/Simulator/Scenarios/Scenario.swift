import Raft

/// A scripted test on a small cluster. The seed determines delays and clocks, and in `invariants` also the steps.
public struct Scenario: Sendable {
    public var name: String
    /// One sentence that states the property under test.
    public var purpose: String
    /// Adjusts the options before the cluster is created.
    var prepare: @Sendable (inout SimulatedCluster.Options) -> Void = { _ in }
    var play: @Sendable (ScenarioFixture) throws -> Void
    /// Whether the standard checkers run afterwards. False for scenarios that deliberately roll back disks, which those
    /// checkers would report.
    var runsCheckers = true

    public static let all: [Scenario] =
        leadership + leases + flow + storage + copies + neighbours + slowDisks + slowLinks + invariants

    /// Runs the scenario with one seed. `trace` receives each line of the trace.
    public func run(seed: UInt64, trace: ((String) -> Void)? = nil) -> RunOutcome {
        var options = ScenarioFixture.options
        prepare(&options)
        let fixture = ScenarioFixture(seed: seed, options: options)
        fixture.trace = trace
        do {
            try fixture.begin()
            try play(fixture)
            if runsCheckers { fixture.checkResults() }
        } catch {
            fixture.recordFinding(.liveness, "the scenario \(name) does not get on: \(error)")
        }
        return fixture.finish()
    }
}

/// A scenario could not reach its next step. This says nothing about the property under test.
struct ScenarioError: Error, CustomStringConvertible {
    var description: String
    init(_ description: String) { self.description = description }
}
