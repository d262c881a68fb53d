import StoreSimulation
import Testing

/// Recalls beside an open transaction, compared with those of a store that commits every entry.
@Suite struct RecallHistoryTests {
    @Test(arguments: 1...6)
    func `a recall that leaves a transaction open sees every acknowledged write`(seed: UInt64) throws {
        var run = try RecallHistoryRun(seed: seed)
        #expect(try run.perform() == nil)
        #expect(run.savedCommitCount > 10)
    }
}
