import Foundation
import Testing

@testable import MnemeStore
@testable import StateMachine

/// The cluster configuration is part of the replicated state. The store keeps it as opaque bytes with the index of its
/// log entry.
@Suite struct ConfigurationTests {
    private func entry(_ index: UInt64, _ bytes: [UInt8], term: UInt64 = 1) -> LogCommand {
        LogCommand(index: index, term: term, kind: .configuration(featureLevel: 1), command: bytes)
    }
    private func command(_ index: UInt64, _ id: String) -> LogCommand {
        LogCommand(index: index, term: 1, command: CommandCodec.encode(envelope(.store(storing(id)))))
    }

    @Test func `a store has no configuration until an entry sets one, then keeps it with its index`()
        throws
    {
        let test = try TestStore()
        #expect(test.store.applied().configuration == nil)
        // These bytes are not a valid command, so apply fails if they reach the command decoder.
        let outcomes = try test.store.apply([command(1, "a"), entry(2, [0xFF, 0xFF, 0]), command(3, "b")])
        #expect(try OutcomeCodec.decode(outcomes[1]) == .none)
        let expected = StoredConfiguration(index: 2, bytes: [0xFF, 0xFF, 0])
        #expect(test.store.applied().configuration == expected)
        try test.reopen()
        #expect(test.store.applied().configuration == expected)
        #expect(test.store.applied().index == 3)
        _ = try test.store.apply([command(4, "c")])
        #expect(test.store.applied().configuration == expected, "other entries do not change it")
    }

    @Test func `the last of several configurations in one transaction is kept`() throws {
        let test = try TestStore()
        _ = try test.store.apply([entry(1, [1]), entry(2, [2, 2]), entry(3, [3])])
        try test.reopen()
        #expect(test.store.applied().configuration == StoredConfiguration(index: 3, bytes: [3]))
    }

    @Test func `a failed batch leaves the previous configuration in place`() throws {
        let test = try TestStore()
        _ = try test.store.apply([entry(1, [1])])
        #expect(throws: StoreError.self) {
            try test.store.apply([entry(2, [2]), LogCommand(index: 3, term: 1, command: [9, 9])])
        }
        try test.reopen()
        #expect(test.store.applied().index == 1)
        #expect(test.store.applied().configuration == StoredConfiguration(index: 1, bytes: [1]))
    }

    @Test func `the digest covers every configuration and does not depend on batching`() throws {
        let together = try TestStore()
        _ = try together.store.apply([entry(1, [1]), entry(2, [2])])
        let apart = try TestStore()
        for each in [entry(1, [1]), entry(2, [2])] { _ = try apart.store.apply([each]) }
        #expect(together.store.applied() == apart.store.applied())
        let other = try TestStore()
        _ = try other.store.apply([entry(1, [7]), entry(2, [2])])
        #expect(other.store.applied().digest != apart.store.applied().digest)
        let without = try TestStore()
        _ = try without.store.apply([
            LogCommand(index: 1, term: 1, command: []), LogCommand(index: 2, term: 1, command: []),
        ])
        #expect(without.store.applied().digest != apart.store.applied().digest)
    }

    @Test func `bug 32: a snapshot carries the last committed configuration as of its index, not a later one`() throws {
        let source = try TestStore()
        _ = try source.store.apply([command(1, "a"), entry(2, [4, 5, 6]), command(3, "b")])
        let pinned = source.store.applied()
        let work = try source.store.prepareSnapshot()
        _ = try source.store.apply([entry(4, [9])])
        let snapshot = try work().get()
        let target = try TestStore()
        _ = try target.store.apply([entry(1, [1])])
        let path = target.store.incomingSnapshotPath(identifier: 1)
        try FileManager.default.copyItem(atPath: snapshot.path, toPath: path)
        try target.store.install(snapshotPath: path, index: snapshot.index, term: snapshot.term)
        #expect(target.store.applied() == pinned)
        #expect(target.store.applied().configuration == StoredConfiguration(index: 2, bytes: [4, 5, 6]))
        try target.reopen()
        #expect(target.store.applied().configuration == pinned.configuration)
    }

    @Test func `an unsupported old schema is refused with the found and supported versions`() throws {
        let test = try TestStore()
        try test.apply(.store(storing("a")))
        test.store.close()
        do {
            let database = try Database(
                path: test.directory.path + "/generation-1/state.db", mode: .readWrite, cacheBytes: 1 << 20)
            try database.execute("UPDATE meta SET schema_version = 1")
        }
        let error = #expect(throws: StoreError.self) { try test.reopen() }
        #expect(error?.description.contains("schema version 1, but this build supports 2 to 33") == true)
    }
}
