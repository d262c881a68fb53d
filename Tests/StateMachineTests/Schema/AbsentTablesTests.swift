import Testing

@testable import MnemeStore
@testable import StateMachine

/// A log may have writes before it raises the feature level that creates the auxiliary tables.
@Suite struct AbsentTablesTests {
    @Test func `a memory can be deleted before the tables that refer to it exist`() throws {
        let test = try TestStore()
        try test.apply(.storeBatch([storing("a"), storing("b")]))
        #expect(try test.apply(.delete(DeleteCommand(id: "b"))) == .deleted(id: "b"))
        #expect(try test.inspect { reader throws(StoreError) in try reader.tableDigests().count } == 5)
    }

    @Test func `a vector that arrives before its table exists is ignored`() throws {
        var options = StoreOptions()
        options.vectorModel = VectorModel(tag: "m", dimension: 1)
        let (offered, plain) = (try TestStore(options: options), try TestStore())
        var command = envelope(.store(storing("a")))
        try plain.apply([command])
        let text = TextDigest(title: "title a", content: "content")
        command.vectors = TextVectors(model: "m", entries: [.init(text: text, vector: [0, 0, 0x80, 0x3F])])
        try offered.apply([command])
        try offered.reopen()
        #expect(offered.store.applied() == plain.store.applied())
        #expect(try offered.store.problems().isEmpty)
    }
}
