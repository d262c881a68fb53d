import Foundation
import Testing
import VectorIndex

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// The vector index file and the job that writes it. Whatever the file contains, the in-memory index must end up
/// matching the database.
@Suite struct VectorIndexingJobTests {
    private static let model = VectorModel(tag: "test", dimension: 20)

    private static func store(saveChangesMin: Int = 1 << 30, saveAtEndMin: Int = 1) throws -> TestStore {
        var options = StoreOptions()
        options.vectorModel = model
        options.vectorIndexing.saveChangesMin = saveChangesMin
        options.vectorIndexing.saveAtEndMin = saveAtEndMin
        let test = try TestStore(options: options)
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        return test
    }

    private static func vector(_ seed: Int) -> [Float] {
        var generator = SplitMix64(seed: UInt64(seed))
        return (0..<model.dimension).map { _ in Float.random(in: -1...1, using: &generator) }
    }

    private static func storing(_ id: String, _ seed: Int, model tag: String = "test") -> CommandEnvelope {
        let command = StateMachineTests.storing(id, content: "text \(seed)")
        var envelope = envelope(.store(command))
        envelope.vectors = TextVectors(
            model: tag,
            entries: [
                .init(
                    text: TextDigest(title: command.title, content: command.content),
                    vector: VectorBytes.bytes(vector(seed)))
            ])
        return envelope
    }

    private static func fill(_ test: TestStore, _ numbers: Range<Int>) throws {
        for first in stride(from: numbers.lowerBound, to: numbers.upperBound, by: 100) {
            let batch = first..<min(first + 100, numbers.upperBound)
            try test.apply(batch.map { storing("m\($0)", $0) })
        }
    }

    private static func nearest(_ test: TestStore, _ seed: Int) throws -> String? {
        var query = RecallQuery(context: "nothing", limit: 1)
        query.vector = vector(seed)
        query.ranking = .vector
        return try test.read { [query] reader throws(StoreError) in
            try reader.recall(query, now: time(0)).hits.first?.memory.id
        }
    }

    private static func file(_ test: TestStore) throws -> String {
        let generation = try #require(
            FileManager.default.contentsOfDirectory(atPath: test.directory.path).first { $0.hasPrefix("generation-") })
        let directory = test.directory.path + "/" + generation
        let names = try FileManager.default.contentsOfDirectory(atPath: directory).filter { $0.hasSuffix(".hnsw") }
        return directory + "/" + (try #require(names.count == 1 ? names.first : nil, "\(names)"))
    }

    /// Waits up to 60 seconds for the indexing job's report to satisfy `isReached`.
    private static func wait(_ test: TestStore, for isReached: (VectorReport) throws -> Bool) throws {
        let deadline = ContinuousClock.now + .seconds(60)
        try test.store.waitForVectors { report in
            try #require(ContinuousClock.now < deadline, "\(report)")
            return try isReached(report)
        }
    }

    @Test func `opening loads vectors from the index file and later changes from the database`() throws {
        let test = try Self.store()
        try Self.fill(test, 0..<500)
        _ = try test.store.checkpoint()
        try Self.fill(test, 500..<510)
        test.store.index.vectorIndexes.first?.requestGraph()
        try Self.wait(test) { $0.unlinked == 0 }
        try test.reopen()
        #expect(test.store.takeVectorWarning() == nil)
        let index = try #require(test.store.index.vectorIndexes.first)
        #expect(index.slotCount == 510 && index.unlinkedCount == 0, "the index was not rebuilt")
        #expect(try VectorIndexFile.open(Self.file(test)).coveredIndex > 1)
        #expect(try test.store.problems() == [])
        #expect(try Self.nearest(test, 7) == "m7" && Self.nearest(test, 505) == "m505")
    }

    @Test func `vectors are linked only once the graph is wanted, and from then on also after a restart`() throws {
        let test = try Self.store()
        func index() throws -> VectorIndex { try #require(test.store.index.vectorIndexes.first) }
        try Self.fill(test, 0..<60)
        try Self.wait(test) { $0.unlinked == 0 }
        #expect(try Self.nearest(test, 7) == "m7")
        try test.reopen()
        #expect(try VectorIndexFile.open(Self.file(test)).index.unlinkedCount == 60)
        try index().requestGraph()
        try Self.wait(test) { $0.unlinked == 0 }
        try test.reopen()
        #expect(try VectorIndexFile.open(Self.file(test)).index.unlinkedCount == 0)
        try Self.fill(test, 60..<70)
        try Self.wait(test) { $0.unlinked == 0 }
        #expect(try index().unlinkedCount == 0)
    }

    @Test func `a stale index file is brought up to date with the database`() throws {
        let test = try Self.store()
        try Self.fill(test, 0..<60)
        _ = try test.store.checkpoint()
        try test.reopen()
        let file = try Self.file(test)
        let old = try Data(contentsOf: URL(fileURLWithPath: file))
        // One row is deleted, one changed without a vector, one with a new vector, one with another model's vector, and
        // one is new.
        try test.apply(.delete(DeleteCommand(id: "m3")))
        try test.apply(.update(UpdateCommand(id: "m4", content: "without", at: time(1))))
        try test.apply([Self.storing("m5", 1_005), Self.storing("m6", 1_006, model: "another")])
        try test.apply([Self.storing("new", 2_000)])
        test.store.close()
        try old.write(to: URL(fileURLWithPath: file))
        test.store = try MemoryStore.open(directory: test.directory.path, options: test.options)
        #expect(test.store.takeVectorWarning() == nil)
        #expect(try test.store.problems() == [])
        #expect(try Self.nearest(test, 3) != "m3" && Self.nearest(test, 4) != "m4")
        #expect(try Self.nearest(test, 1_005) == "m5" && Self.nearest(test, 2_000) == "new")
        #expect(test.store.vectorReport().vectors == 58)
    }

    @Test func `an index file that is ahead of the store is corrected, and a corrupt or incompatible one is not used`()
        throws
    {
        let test = try Self.store()
        try Self.fill(test, 0..<40)
        try test.reopen()
        let file = try Self.file(test)
        let good = try Data(contentsOf: URL(fileURLWithPath: file))
        func reopen(after change: () throws -> Void) throws -> String? {
            test.store.close()
            try change()
            test.store = try MemoryStore.open(directory: test.directory.path, options: test.options)
            #expect(try test.store.problems() == [])
            #expect(try Self.nearest(test, 7) == "m7")
            return test.store.takeVectorWarning()
        }
        let ahead = try reopen {
            let index = try VectorIndexFile.open(file).index
            try index.append(key: 8, vector: #require(index.vector(key: 9)))
            index.remove(key: 10)
            try index.save(to: file, coveredIndex: 1 << 40)
        }
        #expect(ahead == nil)
        let damaged = try reopen { try good.prefix(70_000).write(to: URL(fileURLWithPath: file)) }
        #expect(damaged?.contains("corrupt") == true)
        let other = try VectorIndex(parameters: VectorIndexParameters(dimension: 64))
        let alien = try reopen { try other.save(to: file, coveredIndex: 1) }
        #expect(alien?.contains("different parameters") == true)
        #expect(
            try reopen { try FileManager.default.removeItem(atPath: file) } == nil,
            "a missing file causes no warning, as on a first start")
    }

    @Test func `vectors whose file is damaged during use are loaded from the database again`() throws {
        let test = try Self.store()
        try Self.fill(test, 0..<600)
        try test.reopen()
        let view = test.store.index.view()
        #expect(try truncate(Self.file(test) + ".floats", 0) == 0)
        #expect(view.vector(8) == nil)
        #expect(throws: StoreError.self) { try view.requireReadableVectors() }
        #expect(!test.store.hasVectors())
        while try test.store.loadVectors() {}
        #expect(test.store.takeVectorWarning()?.contains(".floats ends early") == true)
        #expect(try Self.nearest(test, 7) == "m7")
        #expect(try test.store.problems() == [])
    }

    @Test func `a store finds a damaged file of vectors before a search does`() throws {
        let test = try Self.store()
        try Self.fill(test, 0..<600)
        try test.reopen()
        #expect(try truncate(Self.file(test) + ".floats", 0) == 0)
        test.store.startVerifyingVectors()
        try Self.wait(test) { _ in !test.store.hasVectors() }
        #expect(!test.store.hasVectors())
    }

    @Test func `the index is compacted after deletions while writes and reads continue`() throws {
        let test = try Self.store()
        try Self.fill(test, 0..<3_000)
        let large = test.store.index.vectorIndexes.first
        large?.requestGraph()
        for first in stride(from: 0, to: 1_600, by: 100) {
            try test.apply((first..<first + 100).map { envelope(.delete(DeleteCommand(id: "m\($0)"))) })
        }
        // Keep writing, so that the compacted copy has changes to catch up with.
        for number in stride(from: 3_000, to: 5_000, by: 5) {
            if test.store.index.vectorIndexes.first !== large { break }
            try Self.fill(test, number..<number + 5)
            try test.apply(.delete(DeleteCommand(id: "m\(number)")))
            #expect(try Self.nearest(test, number + 4) == "m\(number + 4)")
            #expect(try Self.nearest(test, number) != "m\(number)")
        }
        try Self.wait(test) { _ in test.store.index.vectorIndexes.first !== large }
        // More than a thousand vectors had been removed when the copy began, and few were written afterwards.
        let (before, now) = (try #require(large), try #require(test.store.index.vectorIndexes.first))
        #expect(now.slotCount + 900 < before.slotCount)
        try Self.wait(test) { $0.unlinked == 0 }
        #expect(try test.store.problems() == [])
        #expect(try Self.nearest(test, 2_000) == "m2000" && Self.nearest(test, 1_000) != "m1000")
    }

    @Test func `the index file is saved as the store grows`() throws {
        let test = try Self.store(saveChangesMin: 50)
        try Self.fill(test, 0..<60)
        try Self.wait(test) { _ in
            let names = try FileManager.default.subpathsOfDirectory(atPath: test.directory.path)
            return names.contains { $0.hasSuffix(".hnsw") }
        }
        #expect(try VectorIndexFile.open(Self.file(test)).index.liveCount >= 50)
    }

    @Test func `installing a snapshot loads its vectors and keeps unchanged ones in their slots`() throws {
        let source = try Self.store()
        let target = try Self.store()
        for test in [source, target] {
            try Self.fill(test, 0..<80)
            try Self.wait(test) { $0.unlinked == 0 }
        }
        try source.apply([Self.storing("m5", 1_005), Self.storing("new", 2_000)])
        try source.apply(.delete(DeleteCommand(id: "m3")))
        let snapshot = try source.store.prepareSnapshot()().get()
        let path = target.store.incomingSnapshotPath(identifier: 1)
        try FileManager.default.copyItem(atPath: snapshot.path, toPath: path)
        let slot = target.store.index.vectorIndexes.first?.slot(of: 10)
        try target.store.install(snapshotPath: path, index: snapshot.index, term: snapshot.term)
        #expect(try target.store.problems() == [])
        #expect(try Self.nearest(target, 1_005) == "m5" && Self.nearest(target, 2_000) == "new")
        #expect(try Self.nearest(target, 3) != "m3")
        #expect(target.store.index.vectorIndexes.first?.slot(of: 10) == slot && slot != nil)
        try target.reopen()
        #expect(try target.store.problems() == [])
    }

    @Test func `a search never misses a row whose vector is being replaced repeatedly`() throws {
        let test = try Self.store()
        try Self.fill(test, 0..<200)
        let store = test.store
        let isDone = StopFlag()
        let reader = Thread {
            var round = 0
            while !isDone.isSet {
                round += 1
                var query = RecallQuery(context: "nothing", limit: 200)
                query.vector = Self.vector(7)
                query.ranking = .vector
                if round % 2 == 0 { query.namespace = "global" }
                let view = store.index.view()
                let filter = RowFilter(query, now: time(0), directory: view.directory)
                do {
                    let rows = try view.nearest(query.vector ?? [], count: 200, filter).map(\.row)
                    #expect(rows.count == Set(rows).count && rows.contains(8), "round \(round)")
                } catch {
                    Issue.record("\(error)")
                }
            }
            isDone.acknowledge()
        }
        reader.start()
        for number in 0..<400 { try test.apply([Self.storing("m7", 10_000 + number)]) }
        isDone.set()
        isDone.waitForAcknowledgement()
        #expect(try test.store.problems() == [])
    }
}

/// Signals a thread to stop and waits for it to acknowledge.
private final class StopFlag: @unchecked Sendable {
    // Sendable: `value` is read and written under the lock.
    private let lock = NSLock()
    private let ended = DispatchSemaphore(value: 0)
    private var value = false
    var isSet: Bool { lock.withLock { value } }
    func set() { lock.withLock { value = true } }
    func acknowledge() { ended.signal() }
    func waitForAcknowledgement() { ended.wait() }
}
