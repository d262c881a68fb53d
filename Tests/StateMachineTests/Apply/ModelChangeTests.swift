import Foundation
import Testing

@testable import MnemeStore
@testable import StateMachine

/// Changing the embedding model (feature level 6): vectors of two models side by side, the switch, and vectors stored
/// at earlier levels.
@Suite struct ModelChangeTests {
    private static let old = VectorModel(tag: "old", dimension: 4)
    private static let new = VectorModel(tag: "new", dimension: 4)
    private let test: TestStore

    /// Stores two memories with vectors as a level 5 build would, then raises the level.
    init() throws {
        var options = StoreOptions()
        options.vectorModel = Self.old
        test = try TestStore(options: options)
        try test.raise(to: FeatureLevel.accessKeys)
        try test.apply(["a", "b"].map { envelope(.store(storing($0))) })
        let items = zip(["a", "b"], [[1, 0, 0, 0], [0, 1, 0, 0]] as [[Float]]).map { id, vector in
            SetVectorsCommand.Item(id: id, entry: .init(text: Self.digest(id), vector: VectorBytes.bytes(vector)))
        }
        try test.apply(.setVectors(SetVectorsCommand(model: "old", items: items)))
        try test.raise(to: FeatureLevel.max)
    }

    private static func digest(_ id: String) -> TextDigest { TextDigest(title: "title \(id)", content: "content") }

    @discardableResult
    private func set(_ id: String, _ vector: [Float], of model: String) throws -> Outcome {
        let item = SetPassagesCommand.Item(id: id, text: Self.digest(id), vectors: [vector])
        return try test.apply(.setPassages(SetPassagesCommand(model: model, items: [item])))
    }

    private func nearest(_ vector: [Float], by model: String) throws -> [String] {
        var query = RecallQuery(context: "nothing")
        query.vector = vector
        query.ranking = .vector
        query.late.model = model
        return try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(0)) }
            .hits.map(\.memory.id)
    }

    private func keep(_ models: [VectorModel]) throws {
        try test.store.keepVectors(of: models)
        while try test.store.loadVectors(rowsMax: 1) {}
    }

    private func dropAll(but kept: Set<String>) throws {
        for _ in 0..<9 {
            let step = try test.read { reader throws(StoreError) in try reader.dropStep(keeping: kept) }
            guard let step else { return }
            try test.apply(.model(.step(step)))
        }
        Issue.record("vectors are left")
    }

    private func count(_ table: String) throws -> Int? {
        try test.read { reader throws(StoreError) in try reader.tableDigests() }.first { $0.table == table }?.rows
    }

    @Test func `old vectors are searchable alongside new ones and are dropped only after the switch`() throws {
        #expect(try test.apply(.model(.use(UseModelCommand(model: "old")))) == .counted(1))
        try test.apply(.model(.step(.finish(model: "old"))))
        try test.apply(.model(.use(UseModelCommand(model: "new"))))
        try keep([Self.old, Self.new])
        try set("a", [0, 1, 0, 0], of: "new")
        try set("b", [1, 0, 0, 0], of: "new")
        #expect(try nearest([1, 0, 0, 0], by: "old") == ["a"] && nearest([1, 0, 0, 0], by: "new") == ["b"])
        for model in ["old", "new"] {
            #expect(try test.apply(.model(.step(.drop(model: model, rows: [1, 2])))) == .counted(0))
        }
        #expect(try test.apply(.model(.step(.finish(model: "other")))) == .counted(0))
        #expect(try test.apply(.model(.step(.finish(model: "new")))) == .counted(1))
        #expect(
            try set("a", [0, 0, 1, 0], of: "old") == .counted(0), "late vectors from a previous leader are ignored")
        try dropAll(but: ["new"])
        #expect(try count("vectors") == 0 && count("passages") == 2 && test.store.problems() == [])

        test.options.vectorModel = Self.new
        try test.reopen()
        #expect(test.store.modelState().current == "new" && test.store.modelState().next == nil)
        #expect(try nearest([1, 0, 0, 0], by: "new") == ["b"])
    }

    @Test func `selecting the current model cancels a model change`() throws {
        try test.apply(.model(.use(UseModelCommand(model: "old"))))
        try test.apply(.model(.step(.finish(model: "old"))))
        try test.apply(.model(.use(UseModelCommand(model: "new"))))
        try set("a", [0, 1, 0, 0], of: "new")
        #expect(try test.apply(.model(.use(UseModelCommand(model: "old")))) == .counted(0))
        #expect(try test.apply(.model(.step(.finish(model: "new")))) == .counted(0))
        try dropAll(but: ["old"])
        #expect(try count("vectors") == 2 && count("passages") == 0)
    }

    @Test func `a model that is loaded during writes ends up consistent with the database`() throws {
        for id in ["a", "b"] { try set(id, [0, 0, 1, 0], of: "new") }
        try test.store.keepVectors(of: [Self.old, Self.new])
        #expect(try test.store.loadVectors(rowsMax: 1) && !test.store.hasVectors(of: "new"))
        #expect(try nearest([0, 0, 1, 0], by: "new") == [], "a partially loaded model is not searched")
        try test.apply(.update(UpdateCommand(id: "a", content: "another", at: time(1))))
        try set("b", [0, 0, 0, 1], of: "new")
        while try test.store.loadVectors(rowsMax: 1) {}
        #expect(try nearest([0, 0, 1, 0], by: "new") == [] && nearest([0, 0, 0, 1], by: "new") == ["b"])
        #expect(try test.store.problems() == [])
        #expect(
            try count("vectors") == 1 && count("passages") == 1, "changing the text drops the vectors of all models")
    }

    @Test func `installing a snapshot unloads dropped vectors even if another model has the row`() throws {
        try set("a", [0, 0, 1, 0], of: "new")
        try test.apply(.model(.step(.report(node: 2, ModelState.Node(files: ["new", "old"], loaded: ["old"])))))
        var options = StoreOptions()
        options.vectorModel = Self.new
        let behind = try TestStore(options: options)
        try behind.install(from: test)
        #expect(behind.store.vectorReport().vectors == 1)
        try dropAll(but: ["old"])
        try behind.install(from: test)
        #expect(try behind.store.vectorReport().vectors == 0 && behind.store.problems() == [])
        #expect(behind.store.modelState().nodesMissing("new", among: [1, 2, 3]) == [1, 3])
        #expect(try behind.store.contentDigest() == test.store.contentDigest())
    }

    @Test func `a refused text is listed and waits for no vector, until its text changes`() throws {
        try set("a", RefusedText.marker[0], of: "old")
        func refused() throws -> [RefusedText] {
            try test.read { reader throws(StoreError) in try reader.refusedTexts(of: "old", limit: 9) }
        }
        let other = try TestStore(options: test.options)
        try other.install(from: test)
        for store in [test.store, other.store] {
            let report = store.vectorReport()
            #expect((report.vectors, report.refusedTexts, report.refused, report.pending) == (1, 1, 0, 0))
        }
        #expect(try refused() == [.memory(id: "a")] && test.store.problems() == [])
        var changed = storing("a")
        changed.content = "other"
        try test.apply(.store(changed))
        #expect(try refused() == [] && test.store.vectorReport().pending == 1)
    }

    @Test func `opening a store reports which models it has vectors for`() throws {
        try set("a", [0, 0, 1, 0], of: "new")
        test.store.close()
        var reported: [String] = []
        test.store = try MemoryStore.open(directory: test.directory.path, options: test.options) { _, stored in
            reported = stored
            return [Self.new]
        }
        #expect(reported == ["new", "old"] && test.store.hasVectors(of: "new") && !test.store.hasVectors(of: "old"))
    }

    @Test func `half-precision vectors are accurate to a thousandth and take about half the bytes`() {
        let exact: [Float] = [0, 1, -2, 0x1p-24, 65_504]
        #expect(VectorBytes.halfBytes(exact) == [0, 0, 0, 0x3c, 0, 0xc0, 1, 0, 0xff, 0x7b])
        #expect(VectorBytes.roundedToHalves(exact + [.nan, .infinity]) == exact + [0, 65_504])
        let ties: [Float] = [0x1.002p0, 0x1.006p0]
        #expect(VectorBytes.roundedToHalves(ties) == [1, 0x1.008p0], "ties go to even")
        let vector = (0..<384).map { Float($0 * 7_919 % 2_001 - 1_000) / 11_311 }
        for (value, rounded) in zip(vector, VectorBytes.roundedToHalves(vector)) {
            #expect(abs(value - rounded) <= abs(value) / 2_000)
        }
        let (id, text) = (String(repeating: "0", count: 36), Self.digest("a"))
        let halves = SetPassagesCommand(model: "m", items: [.init(id: id, text: text, vectors: [vector])])
        let floats = SetVectorsCommand(
            model: "m", items: [.init(id: id, entry: .init(text: text, vector: VectorBytes.bytes(vector)))])
        let sizes = [Command.setPassages(halves), .setVectors(floats)].map { CommandCodec.encode(envelope($0)).count }
        #expect(sizes[0] * 100 <= sizes[1] * 53)
    }
}

extension TestStore {
    fileprivate func install(from source: TestStore) throws {
        let snapshot = try source.store.prepareSnapshot()().get()
        let path = store.incomingSnapshotPath(identifier: snapshot.index)
        try FileManager.default.moveItem(atPath: snapshot.path, toPath: path)
        try store.install(snapshotPath: path, index: snapshot.index, term: snapshot.term)
    }
}
