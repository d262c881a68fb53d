import MnemeStore
import StoreSimulation
import Testing

/// Checks the guarantees given to users, under clocks that are wrong by minutes to years. `make sim` runs more seeds.
@Suite struct PromiseRunTests {
    @Test(arguments: 1...5 as ClosedRange<UInt64>)
    func `every guarantee holds`(_ seed: UInt64) throws {
        var run = try PromiseRun(seed: seed)
        #expect(try run.perform() == [:], "seed \(seed)")
    }

    @Test func `the checker finds that the rules of feature level 2 violate every guarantee`() throws {
        var seeds: [Promise: Int] = [:]
        for seed in 1...10 as ClosedRange<UInt64> {
            var run = try PromiseRun(seed: seed, level: 2)
            for promise in try run.perform().keys { seeds[promise, default: 0] += 1 }
        }
        // That level has no records, and cannot be searched.
        for promise in Promise.allCases where promise != .records && promise != .search {
            #expect(seeds[promise, default: 0] > 0, "\(promise.rawValue) was not found broken in ten seeds: \(seeds)")
        }
    }
}
