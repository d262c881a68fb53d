import Raft
import Testing

@testable import Simulator

/// Runs a few simulator seeds as tests. `make sim` runs thousands.
@Suite struct SimulationTests {
    private func run(_ seed: UInt64, _ profile: Profile, _ change: (inout Plan) -> Void = { _ in }) -> RunOutcome {
        var plan = Plan.drawn(seed: seed, profile: profile)
        change(&plan)
        return Simulation(plan: plan).perform()
    }

    @Test(arguments: [Profile.tiny, .swarm, .member, .storage, .liveness])
    func `bugs 42 and 59: seeds of every profile converge and respond without findings`(profile: Profile) {
        // Tier: push
        for seed in UInt64(1_001)...1_003 {
            let outcome = run(seed, profile) { $0.workload.requests = min(60, $0.workload.requests) }
            #expect(outcome.findings == [], "seed \(seed)")
            #expect(outcome.answered > 0, "seed \(seed) proves nothing")
        }
    }

    @Test func `the same seed gives the same run, and a different seed gives a different one`() {
        let first = run(7, .tiny)
        let second = run(7, .tiny)
        #expect(first.eventHash == second.eventHash)
        #expect(first.events == second.events)
        #expect(run(8, .tiny).eventHash != first.eventHash)
    }

    @Test func `dropping one fault from a plan leaves the others unchanged`() {
        let whole = Plan.drawn(seed: 3, profile: .swarm)
        var changes = PlanChanges()
        changes.droppedFaults = [1]
        var fewer = whole
        changes.apply(to: &fewer)
        #expect(fewer.faults == whole.faults.filter { $0.number != 1 })
        #expect(whole.faults.count == fewer.faults.count + 1)
    }

    @Test func `streams of one seed are independent of one another`() {
        let streams = RandomStreams(seed: 5)
        var first = streams.stream(.network)
        var disk = streams.stream(.disk, 1)
        for _ in 0..<100 { _ = disk.next() }
        var second = streams.stream(.network)
        #expect(first.next() == second.next())
        var otherDisk = streams.stream(.disk, 2)
        var sameDisk = streams.stream(.disk, 1)
        #expect(otherDisk.next() != sameDisk.next())
    }

    @Test func `exponential delays have the requested mean`() {
        var random = SplitMix64(seed: 9)
        let sum = (0..<20_000).reduce(UInt64(0)) { sum, _ in sum + random.exponential(mean: 1_000_000) }
        #expect((970_000...1_030_000).contains(sum / 20_000))
    }

    @Test func `there is no leader while a majority is down`() {
        let plan = Plan.drawn(seed: 1, profile: .idle)
        let cluster = SimulatedCluster(seed: 1, options: plan.cluster) { _, _ in ListHome() }
        for id in cluster.ids { #expect(throws: Never.self) { try cluster.start(id) } }
        #expect(cluster.run(forNanoseconds: 10_000_000_000) { cluster.leader != nil })
        for id in cluster.ids.prefix(3) { cluster.crash(id) }
        cluster.run(forNanoseconds: 20_000_000_000)
        #expect(cluster.leader == nil)
    }

    @Test func `a paused queue runs nothing and preserves order when resumed`() {
        let time = VirtualTime()
        let queue = VirtualQueue(time: time, delayNanosecondsMax: 1_000)
        let seen = Seen()
        queue.pause()
        for number in 0..<50 { queue.submit { seen.numbers.append(number) } }
        time.run(forNanoseconds: 1_000_000)
        #expect(seen.numbers == [])
        for number in 50..<100 { queue.submit { seen.numbers.append(number) } }
        queue.resume()
        time.run(forNanoseconds: 1_000_000)
        #expect(seen.numbers == Array(0..<100))
    }

    private final class Seen: @unchecked Sendable {
        // Sendable: used only on the thread that runs virtual time.
        var numbers: [Int] = []
    }
}
