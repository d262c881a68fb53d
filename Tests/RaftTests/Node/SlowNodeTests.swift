import Simulator
import Testing

/// Runs the simulator's scenarios of lasting faults with one seed. `make sim` runs them with many.
@Suite struct SlowNodeTests {
    @Test(arguments: [
        "slow-disks", "slow-election", "slow-voters", "slow-apply", "hung-members", "hung-spare", "slow-spare",
        "full-spare", "slow-favourite", "relapsing-favourite", "narrow-link", "addresses", "pacing", "handover",
        "handover-5",
    ])
    func `the cluster makes progress and reports the truth`(name: String) throws {
        let scenario = try #require(Scenario.all.first { $0.name == name })
        #expect(scenario.run(seed: 1).findings == [])
    }
}
