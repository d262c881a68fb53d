import Raft
import StoreSimulation
import Testing

/// Tests whole clusters with the real SQLite store on simulated disks.
@Suite struct StoreRunTests {
    @Test(arguments: 1...6 as ClosedRange<UInt64>)
    func `bugs 51 to 54: all stores are intact and equal after crashes, power cuts and disk errors`(
        _ seed: UInt64
    ) throws {
        let outcome = try StoreRun(seed: seed).perform()
        #expect(outcome.findings == [], "seed \(seed)")
        #expect(outcome.lastIndex > 50 && outcome.counts[.acknowledged, default: 0] > 30, "\(outcome.counts)")
    }

    @Test func `on small disks work waits for space, no node stops and all stores converge`() throws {
        var waited: Set<StorageProblems.Kind> = []
        for seed in 1...6 as ClosedRange<UInt64> {
            let outcome = try StoreRun(seed: seed, hasSmallDisks: true).perform()
            #expect(outcome.findings == [], "seed \(seed)")
            waited.formUnion(outcome.problems)
        }
        #expect(waited.contains(.apply) && !waited.isDisjoint(with: [.snapshotIn, .snapshotOut]), "\(waited)")
    }

    @Test func `seed 44: closing the store does not checkpoint after a failed sync of the WAL`() throws {
        // In this seed, closing the last connection would copy pages from a WAL whose sync had failed, and the power
        // fails during the copy.
        #expect(try StoreRun(seed: 44).perform().findings == [])
    }

    @Test func `storage seeds are deterministic, and together they cover the counted events`() throws {
        let first = try StoreRun(seed: 20).perform()
        let second = try StoreRun(seed: 20).perform()
        #expect(first.eventHash == second.eventHash && first.content == second.content)
        #expect(first.counts == second.counts && first.findings == [])
        var sum: [StoreLedger.Count: Int] = [:]
        for seed in 34...39 as ClosedRange<UInt64> {
            for (kind, count) in try StoreRun(seed: seed).perform().counts { sum[kind, default: 0] += count }
        }
        for kind in StoreLedger.Count.allCases where kind != .installsFailed && kind != .commitsWithoutRoom {
            #expect(sum[kind, default: 0] > 0, "no \(kind.rawValue) in six seeds: \(sum)")
        }
    }
}
