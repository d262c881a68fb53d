import Foundation
import Synchronization
import TestFiles
import Testing

@testable import MnemeStore
@testable import StateMachine

/// Transactions that stay open after their entries are acknowledged: visibility to readers, commit triggers and
/// recovery from failures.
@Suite struct OpenTransactionTests {
    private let test: TestStore

    init() throws {
        var options = StoreOptions()
        options.openEntriesMax = 50
        test = try TestStore.readable(options: options)
        let many = (0...SmallStoreLookup.rowsMax).map { storing("old\($0)", title: "filler\($0)") }
        try test.apply(many.map { envelope(.store($0)) })
    }

    private func applyLeavingOpen(_ commands: Command...) throws {
        try test.apply(commands.map { envelope($0) }, mayStayOpen: true)
    }

    private func similar(to title: String, in namespace: String = "global") throws -> [String]? {
        try test.store.loadSimilarTitles(SimilarTitlesQuery(title: title, namespace: namespace))
    }

    private func expectSameAsReplay() throws {
        let other = try TestStore()
        _ = try other.store.apply(test.log)
        #expect(try other.store.contentDigest() == test.store.contentDigest())
        #expect(try other.store.applied() == test.store.applied() && test.store.problems() == [])
    }

    @Test func `a read sees acknowledged entries and makes the next batch commit immediately`() throws {
        try applyLeavingOpen(.store(storing("a")), .store(storing("b")))
        #expect(test.store.hasOpenTransaction)
        #expect(try test.store.readIfIdle { $0.appliedIndex } == nil)
        #expect(try test.memory("b") != nil && !test.store.hasOpenTransaction)
        try applyLeavingOpen(.store(storing("c")))
        #expect(!test.store.hasOpenTransaction)
        try applyLeavingOpen(.store(storing("d")))
        #expect(test.store.hasOpenTransaction)
        try expectSameAsReplay()
    }

    @Test func `a remembered text shares the transaction, which only a read of its namespace commits`() throws {
        try applyLeavingOpen(
            .remember(RememberCommand(store: storing("a", namespace: "n"), caller: "c", pendingID: "p")))
        #expect(test.store.hasOpenTransaction)
        for (namespace, needsCommit) in [("other", false), ("n", true)] {
            let reach = try #require(RecallReach(RecallQuery(context: "", namespace: namespace), readable: nil))
            #expect(test.store.writerLock.announceRecall(within: reach).needsCommit == needsCommit)
        }
    }

    @Test func `vectors commit the transaction that they join`() throws {
        try applyLeavingOpen(.store(storing("a")))
        try applyLeavingOpen(.setPassages(SetPassagesCommand(model: "m", items: [])))
        #expect(!test.store.hasOpenTransaction)
        #expect(try test.store.readIfIdle { $0.appliedIndex } == test.store.applied().index)
    }

    @Test func `entries and bytes of an open transaction are bounded`() throws {
        for number in 1..<50 { try applyLeavingOpen(.store(storing("small\(number)"))) }
        #expect(test.store.hasOpenTransaction)
        try applyLeavingOpen(.store(storing("last")))
        #expect(!test.store.hasOpenTransaction)
        try applyLeavingOpen(.store(storing("large", content: String(repeating: "word ", count: 4_000))))
        #expect(!test.store.hasOpenTransaction)
    }

    @Test func `the end of a background checkpoint ends the open transaction`() async throws {
        test.options.walCheckpointBytes = 1 << 20
        try test.reopen()
        let writer = try #require(test.store.writerForTests)
        try writer.checkpoint()
        try writer.reorganize("CREATE TABLE ballast AS SELECT zeroblob(1200000)")
        try writer.checkpointIfDue()
        for _ in 0..<3_000 where !writer.isCommitDue { try await Task.sleep(for: .milliseconds(10)) }
        try applyLeavingOpen(.store(storing("a")))
        #expect(!test.store.hasOpenTransaction)
        #expect(writer.durableIndex == test.store.applied().index)
    }

    @Test func `a checkpoint and a snapshot include the entries of an open transaction`() throws {
        try applyLeavingOpen(.store(storing("a")))
        #expect(try test.store.checkpoint().index == test.store.applied().index)
        try applyLeavingOpen(.store(storing("b")))
        let answered = test.store.applied().index
        #expect(try test.store.prepareSnapshot()().get().index == answered)
        try test.reopen()
        #expect(test.store.applied().index == answered)
    }

    @Test func `replaying an open transaction lost in a crash gives the same outcomes`() throws {
        let commands = [envelope(.store(storing("a")), key: "k"), envelope(.store(storing("b", title: "title a")))]
        let first = try test.apply(commands, mayStayOpen: true)
        try test.reopen()
        #expect(try test.memory("a") == nil)
        #expect(try test.store.apply(test.log.suffix(2)).map(OutcomeCodec.decode) == first)
    }

    @Test func `acknowledged entries survive a disk-full rollback, and no read misses them`() throws {
        test.options.apply.textTailEntriesMax = 0
        try test.reopen()
        let words = (0..<1_500).map { "w\($0)" }.joined(separator: " ")
        try applyLeavingOpen(.store(storing("a", content: words)))
        // The rows already have their pages, but the full-text index allocates its pages at commit.
        try #require(test.store.writerForTests).database.execute("PRAGMA max_page_count = 1")
        let error = #expect(throws: StoreError.self) { try test.memory("a") }
        #expect(error?.isDiskFull == true && test.store.hasOpenTransaction)
        #expect(try similar(to: "w7") == ["a"])
        #expect(throws: StoreError.self, "only the apply queue retries the commit") { try test.memory("a") }
        // The page limit belonged to the failed connection, which has been replaced.
        try applyLeavingOpen(.store(storing("b")))
        #expect(try test.memory("a")?.content == words)
        try expectSameAsReplay()
    }

    @Test func `similar titles are found in an open transaction without committing it`() throws {
        try test.apply(.store(storing("indexed", title: "Deploy window")))
        try applyLeavingOpen(
            .store(storing("both", title: "deploy DAY")), .store(storing("text", title: "x", content: "a good day")),
            .store(storing("other", title: "deploy day", namespace: "else")), .store(storing("none", title: "lunch")),
            .store(storing("again", title: "deploy DAY", content: "changed")))
        let open = try similar(to: "Deploy day")
        #expect(open == ["both", "indexed", "text"] && test.store.hasOpenTransaction)
        try test.store.endTransaction()
        #expect(try similar(to: "Deploy day") == open)
    }

    @Test(arguments: [
        ("Café Zürich", "zurich"), ("Straße", "strasse"), ("Ёлка", "елка"), ("ＡＢＣ１", "abc1"), ("明日の会議", "会議室"),
    ])
    func `words in an open transaction are normalized as in the index`(stored: String, asked: String) throws {
        try applyLeavingOpen(.store(storing("a", title: stored)))
        #expect(try similar(to: asked) == ["a"] && test.store.hasOpenTransaction)
    }

    /// With a 1 MiB cache, SQLite writes frames before the commit, reads them back and overwrites them.
    @Test func `the write-ahead file holds every commit of transactions that outgrow the cache`() throws {
        test.options.cacheBytes = 1 << 20
        try test.reopen()
        for round in 0..<3 {
            let text = String(repeating: "round\(round) ", count: 2_000)
            try test.apply((0..<300).map { envelope(.store(storing("big\($0 * 7 % 150)", content: text + "\($0)"))) })
            // A copy of the files has no shared memory, so SQLite has to trust the frames and their checksums alone.
            let copy = try TestDirectory()
            try FileManager.default.removeItem(atPath: copy.path)
            try FileManager.default.copyItem(atPath: test.directory.path, toPath: copy.path)
            try FileManager.default.removeItem(atPath: copy.path + "/generation-1/state.db-shm")
            #expect(try TestStore(directory: copy).store.contentDigest() == test.store.contentDigest())
        }
    }

    @Test func `a deletion commits immediately, so that no hint refers to the deleted row`() throws {
        try applyLeavingOpen(.store(storing("a", title: "deploy day")))
        try applyLeavingOpen(.delete(DeleteCommand(id: "a", expectedVersion: nil)))
        #expect(try similar(to: "deploy") == [] && !test.store.hasOpenTransaction)
    }

    @Test func `readers on other threads see every entry acknowledged before they began`() throws {
        let (store, progress) = (test.store, Progress())
        let readers = DispatchGroup()
        for _ in 0..<2 {
            readers.enter()
            Thread.detachNewThread {
                defer { readers.leave() }
                while progress.asked.wait(timeout: .now() + 60) == .success, !progress.isDone.load(ordering: .acquiring)
                {
                    let answered = store.applied().index
                    let seen = Result { try store.read { $0.appliedIndex } }
                    if case .success(answered...) = seen { continue }
                    progress.misses.withLock { $0.append("\(answered): \(seen)") }
                }
            }
        }
        for number in 0..<600 {
            try applyLeavingOpen(.store(storing("m\(number)")))
            if number % 4 == 0 { progress.asked.signal() }
        }
        progress.isDone.store(true, ordering: .releasing)
        for _ in 0..<2 { progress.asked.signal() }
        #expect(readers.wait(timeout: .now() + 60) == .success)
        #expect(progress.misses.withLock { $0 } == [])
        try expectSameAsReplay()
    }

    private final class Progress: Sendable {
        let asked = DispatchSemaphore(value: 0)
        let isDone = Atomic(false)
        let misses = Mutex([String]())
    }
}
