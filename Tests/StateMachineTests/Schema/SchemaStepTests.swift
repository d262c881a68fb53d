import Testing

@testable import MnemeStore
@testable import StateMachine

/// `SchemaStep` and the tables that it declares agree with the database.
@Suite struct SchemaStepTests {
    @Test func `at every level, the digests cover exactly the tables of the database`() throws {
        let test = try TestStore()
        for level in 0...FeatureLevel.max {
            try test.raise(to: level)
            let names = try test.inspect { reader throws(StoreError) in
                try reader.database.rows("SELECT name FROM sqlite_master WHERE type = 'table'", []) { $0.text(0) }
            }
            let replicated = names.filter { !$0.hasPrefix("memories_fts") }
            let digests = try test.inspect { reader throws(StoreError) in try reader.tableDigests() }
            #expect(digests.map(\.table).sorted() == replicated.sorted(), "level \(level)")
        }
    }

    @Test func `every level has a step, except those that leave the store unchanged`() {
        let levels = SchemaStep.allCases.map(\.definition.level)
        #expect(levels == (0...FeatureLevel.max).filter { $0 != 1 && $0 != 7 })
    }

    @Test func `a level reaches its released schema version, in one entry or in several`() throws {
        let versions: [Int64] = [2, 2, 3, 5, 7, 9, 11, 11, 13, 15, 17, 19, 21, 23]
        let gradual = try TestStore()
        for (level, version) in zip(UInt16(0)..., versions) {
            for test in [gradual, try TestStore()] {
                try test.raise(to: level)
                let found = try test.inspect { $0.database.schemaVersion }
                #expect(found == version, "level \(level)")
            }
        }
    }
}
