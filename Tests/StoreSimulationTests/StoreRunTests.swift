import Raft
import StoreSimulation
import Testing

/// Whole clusters over the real SQLite store on simulated disks.
@Suite struct StoreRunTests {
    @Test(arguments: 1...6 as ClosedRange<UInt64>)
    func `bugs 51 to 54: after crashes, power cuts and disk errors every store is sound and equal`(
        _ seed: UInt64
    ) throws {
        let outcome = try StoreRun(seed: seed).perform()
        #expect(outcome.findings == [], "seed \(seed)")
        #expect(outcome.lastIndex > 50 && outcome.counts[.acknowledged, default: 0] > 30, "\(outcome.counts)")
    }

    @Test func `on small and crowded disks work waits for room, no node ends, and all become equal`() throws {
        var waited: Set<StorageProblems.Kind> = []
        for seed in 1...6 as ClosedRange<UInt64> {
            let outcome = try StoreRun(seed: seed, hasSmallDisks: true).perform()
            #expect(outcome.findings == [], "seed \(seed)")
            waited.formUnion(outcome.problems)
        }
        #expect(waited.contains(.apply) && !waited.isDisjoint(with: [.snapshotIn, .snapshotOut]), "\(waited)")
    }

    @Test func `seed 44: a failed sync of the write-ahead file is not followed by another when the store is closed`()
        throws
    {
        // Found by this seed: closing the last connection copied pages out of a file that a failed sync had lost, and
        // the power went in the middle.
        #expect(try StoreRun(seed: 44).perform().findings == [])
    }

    @Test func `a seed of the storage profile is one run, and the seeds together meet everything`() throws {
        let first = try StoreRun(seed: 20).perform()
        let second = try StoreRun(seed: 20).perform()
        #expect(first.eventHash == second.eventHash && first.content == second.content)
        #expect(first.counts == second.counts && first.findings == [])
        var sum: [StoreLedger.Count: Int] = [:]
        for seed in 34...39 as ClosedRange<UInt64> {
            for (what, count) in try StoreRun(seed: seed).perform().counts { sum[what, default: 0] += count }
        }
        for what in StoreLedger.Count.allCases where what != .installsFailed && what != .commitsWithoutRoom {
            #expect(sum[what, default: 0] > 0, "no \(what.rawValue) in six seeds: \(sum)")
        }
    }
}
