import Testing

@testable import MnemeStore
@testable import StateMachine

/// Changes to the size limits of the stored outcomes and of the change stream, and the metrics about them.
@Suite struct CapacityTests {
    @Test func `a raised limit keeps outcomes that were evicted before, also after a restart`() throws {
        var options = StoreOptions()
        options.apply.outcomeRowsMax = 5
        let test = try TestStore(options: options)
        try test.raise(to: FeatureLevel.max)
        func write(_ key: String, at seconds: Int64 = 0) throws -> Outcome {
            try test.apply(.setRegister(SetRegisterCommand(key: "r", value: [])), at: seconds, key: key)
        }
        let lost = try write("lost")
        for number in 0..<5 { _ = try write("k\(number)") }
        let evictions = test.store.evictions()
        #expect(evictions.outcomes == 1)
        #expect(evictions.lastOutcomeAgeSeconds == 0)
        #expect(evictions.changes == 0)
        #expect(try write("lost") != lost)

        var change = CapacityCommand()
        change.outcomes = 1_000
        try test.apply(.capacity(change))
        let kept = try write("kept")
        for number in 5..<15 { _ = try write("k\(number)") }
        try test.reopen()
        for number in 15..<25 { _ = try write("k\(number)") }
        #expect(try write("kept") == kept)
        #expect(try test.read { reader throws(StoreError) in try reader.oldestRetained() }.outcomeNanoseconds != nil)
    }

    @Test(arguments: [(Int64(1_000), true), (200_000, false)])
    func `the stream is shortened at the chosen limit`(limit: Int64, isShortened: Bool) throws {
        let test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        var change = CapacityCommand()
        change.streamChanges = limit
        try test.apply(.capacity(change))
        try test.store.withWriter("fill") { (writer) throws(StoreError) in
            let first = Change.number(index: test.store.applied().index) + 1
            try writer.database.execute(
                """
                WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < \(min(limit, 100_000)))
                INSERT INTO changes (number, at, kind, id, namespace) SELECT \(first) + i, i, 1, 's', 'red' FROM n
                """)
        }
        try test.reopen()
        try test.apply(.store(storing("s")))
        #expect(test.store.evictions().changes == (isShortened ? 256 : 0))
        let oldest = try test.read { reader throws(StoreError) in try reader.oldestRetained() }
        #expect(oldest.changeNanoseconds == (isShortened ? 256 : 0))
    }
}
