import StateMachine
import StoreSimulation
import Testing

/// What people were promised, under clocks that are wrong by minutes to years.
@Suite struct PromiseRunTests {
    @Test(arguments: 1...25 as ClosedRange<UInt64>)
    func `every promise is kept`(_ seed: UInt64) throws {
        var run = try PromiseRun(seed: seed)
        #expect(try run.perform() == [:], "seed \(seed)")
    }

    @Test func `the rules of the first release break every one of them, and the judge says so`() throws {
        var seeds: [Promise: Int] = [:]
        for seed in 1...10 as ClosedRange<UInt64> {
            var run = try PromiseRun(seed: seed, level: 2)
            for promise in try run.perform().keys { seeds[promise, default: 0] += 1 }
        }
        for promise in Promise.allCases {
            #expect(seeds[promise, default: 0] > 0, "\(promise.rawValue) was not found broken in ten seeds: \(seeds)")
        }
    }
}
