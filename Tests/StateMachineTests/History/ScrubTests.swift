import Foundation
import Testing
import VectorIndex

@testable import MnemeStore
@testable import StateMachine

/// After an erasure no file of the store contains the text, and a clean copy contains no removed text at all.
@Suite struct ScrubTests {
    private static let secret = "Zanzibarite Quokkaphone"
    /// FTS5 stores words in lower case, and without the prefix that they share with the preceding word.
    private static let traces = ["Zanzibarite", "zanzibarite", "uokkaphone"]
    private let test: TestStore

    init() throws { test = try Self.makeStore() }

    private static func makeStore(_ adjust: (inout StoreOptions) -> Void = { _ in }) throws -> TestStore {
        var options = StoreOptions()
        adjust(&options)
        let test = try TestStore(options: options)
        try test.raise(to: FeatureLevel.max)
        try test.apply((0..<60).map { envelope(.store(storing("m\($0)", content: "lantern \($0)"))) })
        let content = String(repeating: secret + " ", count: 400)
        try test.apply(.store(storing("secret", title: secret, content: content)), key: "first")
        try test.apply(.update(UpdateCommand(id: "secret", content: secret, at: time(1))), key: "second")
        _ = try test.store.checkpoint()
        return test
    }

    @discardableResult
    private func erase(in other: TestStore? = nil) throws -> UInt64 {
        let test = other ?? test
        #expect(try test.apply(.erase(EraseCommand(id: "secret"))) == .counted(Int(test.store.applied().index)))
        return test.store.applied().index
    }

    private func hasTraces(_ path: String) throws -> Bool {
        let paths = FileManager.default.subpaths(atPath: path).map { $0.map { "\(path)/\($0)" } } ?? []
        // A directory has no contents.
        return (paths + [path]).compactMap(FileManager.default.contents).contains { bytes in
            Self.traces.contains { bytes.range(of: Data($0.utf8)) != nil }
        }
    }

    private func names(_ test: TestStore) throws -> [String] { try test.store.files.names(in: test.directory.path) }

    @Test func `a rewrite removes the text from every file, changes no row, and is not repeated`() throws {
        let erasure = try erase()
        let (rows, applied) = (try test.store.logicalDump(), test.store.applied())
        #expect(try hasTraces(test.directory.path) && test.store.needsRewrite(for: erasure))
        #expect(try test.store.rewriteDatabase())
        #expect(try !hasTraces(test.directory.path) && test.store.scrubStage(ofOtherFilesFor: erasure) == .done)
        try test.reopen()
        #expect(try test.store.logicalDump() == rows && test.store.applied() == applied)
        #expect(try test.store.problems() == [] && !test.store.needsRewrite(for: erasure))
    }

    @Test func `entries that are applied during a rewrite reach the new database`() throws {
        try erase()
        test.store.installStep = { [test] step in
            guard step == .opened else { return }
            #expect(throws: Never.self) {
                try test.apply((0..<600).map { envelope(.store(storing("late\($0)", content: "beacon"))) })
                try test.apply(.erase(EraseCommand(id: "m1")))
                let register = SetRegisterCommand(key: "open", value: [1], expectedVersion: nil)
                try test.apply([envelope(.setRegister(register))], mayStayOpen: true)
            }
        }
        #expect(try test.store.rewriteDatabase())
        let applied = test.store.applied()
        #expect(test.store.needsRewrite(for: applied.index - 1), "the copy is older than the second erasure")
        #expect(try test.store.problems() == [])
        try test.reopen()
        #expect(try test.store.applied() == applied && test.memory("late599") != nil && test.memory("m1") == nil)
    }

    @Test func `a rewrite that falls too far behind leaves the store as it was`() throws {
        let test = try Self.makeStore { $0.rewriteBacklogBytesMax = 10 }
        let erasure = try erase(in: test)
        test.store.installStep = { step in
            if step == .opened { #expect(throws: Never.self) { try test.apply(.store(storing("late"))) } }
        }
        #expect(try !test.store.rewriteDatabase() && test.store.needsRewrite(for: erasure))
        #expect(try names(test) == ["CURRENT", "generation-1"] && test.memory("late") != nil)
        test.store.installStep = nil
    }

    @Test func `a snapshot that is installed during a rewrite wins`() throws {
        let ahead = try Self.makeStore()
        try erase()
        try erase(in: ahead)
        try ahead.apply(.store(storing("ahead")))
        let snapshot = try ahead.store.prepareSnapshot()().get()
        test.store.installStep = { [store = test.store] (step) throws(StoreError) in
            guard step == .opened else { return }
            store.installStep = nil
            try store.install(snapshotPath: snapshot.path, index: snapshot.index, term: snapshot.term)
        }
        #expect(try !test.store.rewriteDatabase() && test.memory("ahead") != nil)
        #expect(try names(test) == ["CURRENT", "generation-3"])
        #expect(try hasTraces(ahead.directory.path) && !hasTraces(test.directory.path), "the sender was not scrubbed")
    }

    @Test(arguments: InstallStep.allCases)
    func `an interrupted rewrite is either finished or still due`(moment: InstallStep) throws {
        let erasure = try erase()
        let rows = try test.store.logicalDump()
        test.store.installStep = { (step) throws(StoreError) in
            if step == moment { throw StoreError(doing: "test", message: "interrupted") }
        }
        #expect(throws: StoreError.self) { try test.store.rewriteDatabase() }
        try test.reopen()
        #expect(test.store.needsRewrite(for: erasure) == (moment != .switched))
        #expect(try hasTraces(test.directory.path) == (moment != .switched) && test.store.logicalDump() == rows)
    }

    @Test func `a rewrite needs disk space and can be cancelled`() throws {
        let full = try Self.makeStore { $0.snapshotMarginBytes = 1 << 60 }
        #expect(#expect(throws: StoreError.self) { try full.store.rewriteDatabase() }?.isDiskFull == true)
        #expect(throws: StoreError.self) { try test.store.rewriteDatabase { true } }
        for test in [full, test] { #expect(try names(test) == ["CURRENT", "generation-1"] && test.store.isUsable) }
    }

    @Test func `earlier readers and snapshots delay completion`() throws {
        let snapshot = try test.store.prepareSnapshot()().get()
        var pinned = try test.read { (reader) throws(StoreError) in try reader.pin() }
        let erasure = try erase()
        #expect(try test.store.rewriteDatabase())
        #expect(try test.store.scrubStage(ofOtherFilesFor: erasure) == .awaitingReaders)
        #expect(try pinned?.read { (reader) throws(StoreError) in try reader.count() } == 61)
        pinned = nil
        #expect(try test.store.scrubStage(ofOtherFilesFor: erasure) == .awaitingTransfer)
        test.store.discardSnapshot(path: snapshot.path)
        #expect(try test.store.scrubStage(ofOtherFilesFor: erasure) == .done && !hasTraces(test.directory.path))
    }

    @Test func `a clean copy has nothing of a purged memory`() throws {
        try test.apply(.archive(ArchiveCommand(ids: ["secret"], reason: "test", at: time(2))))
        try test.apply(.purge(PurgeCommand(archivedBefore: nil)))
        #expect(try hasTraces(test.store.prepareSnapshot()().get().path))
        let snapshot = try test.store.prepareSnapshot(isClean: true)().get()
        #expect(try !hasTraces(snapshot.path))
        let restored = try TestStore()
        try restored.store.install(snapshotPath: snapshot.path, index: snapshot.index, term: snapshot.term)
        #expect(try restored.store.logicalDump() == test.store.logicalDump() && restored.store.problems() == [])
    }

    @Test(arguments: [true, false]) func `a copy ends when it is cancelled`(isClean: Bool) throws {
        let test = try Self.makeStore()
        let copy = try test.store.prepareSnapshot(isClean: isClean) { true }
        let error = #expect(throws: StoreError.self) { try copy().get() }
        #expect(error?.message == "it was cancelled")
    }

    @Test func `the vector index is saved again without the erased vector`() throws {
        let test = try Self.makeStore {
            $0.vectorModel = VectorModel(tag: "test", dimension: 4)
            $0.vectorIndexing.saveAtEndMin = 1
            $0.vectorIndexing.freeBytesMin = 0
        }
        let items = try ["secret", "m1", "m2"].enumerated().map { number, id in
            let memory = try #require(try test.memory(id))
            let text = TextDigest(title: memory.title, content: memory.content)
            return SetVectorsCommand.Item(
                id: id, entry: .init(text: text, vector: VectorBytes.bytes([1, Float(number), 0, 0])))
        }
        try test.apply(.setVectors(SetVectorsCommand(model: "test", items: items)))
        try erase(in: test)
        #expect(test.store.index.vectorIndexes.first?.slotCount == 3)
        #expect(try test.store.rewriteDatabase())
        test.store.close()
        let directory = test.directory.path + "/generation-2"
        let name = try #require(try test.store.files.names(in: directory).first { $0.hasSuffix(".hnsw") })
        let saved = try VectorIndexFile.open("\(directory)/\(name)").index
        #expect((0..<3).map { saved.vector(slot: $0)?.first == 0 } == [true, false, false])
    }

    @Test func `an id is erased a second time only if it has come back`() throws {
        let first = try erase()
        #expect(try test.apply(.erase(EraseCommand(id: "secret"))) == .counted(Int(first)))
        #expect(try test.apply(.erase(EraseCommand(id: "unknown"))) == .notFound)
        try test.apply(.store(storing("secret")))
        try test.apply(.delete(DeleteCommand(id: "secret")))
        #expect(try erase() > first)
    }
}
