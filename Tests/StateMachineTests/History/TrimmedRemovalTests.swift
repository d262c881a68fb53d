import Testing

@testable import MnemeStore
@testable import StateMachine

/// Retention makes an old row unverifiable only once it has dropped a purge or an erasure.
@Suite struct TrimmedRemovalTests {
    private static let day: Int64 = 86_400

    /// Lets the audit log drop all that has happened so far.
    private func trim(_ test: TestStore, onDay day: Int64 = 40) throws {
        // A single entry cannot move the agreed time that far.
        for number in 0..<3 {
            try test.apply(.store(storing("later \(day) \(number)")), at: day * Self.day)
            try test.apply(.trimHistory(TrimHistoryCommand()), at: day * Self.day)
        }
        try #require(try test.count("changes WHERE id = 'a'") == 0)
    }

    private func store(level: UInt16 = FeatureLevel.max) throws -> TestStore {
        let test = try TestStore()
        try test.raise(to: level)
        try test.apply(.store(storing("a")))
        return test
    }

    private func purge(_ test: TestStore) throws {
        try test.archive("a")
        try test.apply(.purge(PurgeCommand(archivedBefore: nil)))
    }

    private func mayLackRemoval(_ test: TestStore) throws -> Bool {
        try test.read { reader throws(StoreError) in
            var coverage = try AuditCoverage(reader)
            return try coverage.mayLackRemoval(ofMemoryIn: "other", createdAt: nil)
        }
    }

    @Test func `a store that never removed anything verifies every row`() throws {
        try expectRule(from: FeatureLevel.removals) { test in
            try test.apply(.store(storing("a")))
            try trim(test)
            try test.raise(to: FeatureLevel.max)
            return try !mayLackRemoval(test)
        }
    }

    @Test func `a purge counts once it has left the log`() throws {
        let test = try store()
        try trim(test)
        try purge(test)
        #expect(try !mayLackRemoval(test))
        try trim(test, onDay: 80)
        #expect(try mayLackRemoval(test))
    }

    @Test func `an erasure of records does not count for memories`() throws {
        let test = try store()
        try test.apply(.eraseRecords(EraseRecordsCommand(RecordSelection(RecordSpace(["s"])))))
        try trim(test)
        #expect(try test.count("trimmed_removals") == 1)
        #expect(try !mayLackRemoval(test))
    }

    @Test func `what an earlier level has dropped may have been a purge`() throws {
        let test = try store(level: FeatureLevel.removals - 1)
        try purge(test)
        try trim(test)
        try test.raise(to: FeatureLevel.removals)
        #expect(try mayLackRemoval(test))
    }
}
