import Testing

@testable import MnemeStore
@testable import StateMachine

/// What a node checks before it proposes something that it has computed from a text.
@Suite struct DerivedCommandTests {
    private let test: TestStore

    init() throws {
        test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        for id in ["kept", "erased", "edited"] { try test.apply(.store(storing(id, title: id, content: "text"))) }
        try test.apply(.erase(EraseCommand(id: "erased")))
        try test.apply(.update(UpdateCommand(id: "edited", content: "other", at: time(1))))
    }

    private func checked(_ command: Command) throws -> Command {
        #expect(command.isDerivedFromText)
        return try test.read { reader throws(StoreError) in try reader.withoutRemovedTexts(command) }
    }

    @Test func `only the vectors of current texts remain`() throws {
        func passages(_ ids: [String]) -> Command {
            let items = ids.map {
                SetPassagesCommand.Item(id: $0, text: TextDigest(title: $0, content: "text"), vectors: [[1, 0]])
            }
            return .setPassages(SetPassagesCommand(model: "m", items: items))
        }
        func vectors(_ ids: [String]) -> Command {
            let items = ids.map { id in
                let entry = TextVectors.Entry(text: TextDigest(title: id, content: "text"), vector: [0, 0, 0, 0])
                return SetVectorsCommand.Item(id: id, entry: entry)
            }
            return .setVectors(SetVectorsCommand(model: "m", items: items))
        }
        #expect(try checked(passages(["erased", "kept", "edited"])) == passages(["kept"]))
        #expect(try checked(vectors(["erased", "kept", "edited"])) == vectors(["kept"]))
    }

    @Test func `a peer's rejection of an erased memory keeps only its status`() throws {
        func progress(_ reasons: KeyValuePairs<String, String>) -> Command {
            let letters = reasons.map {
                DeadLetter(change: 1, kind: "stored", id: $0.key, reason: DeadLetter.rejectionPrefix + $0.value)
            }
            return .recordProgress(
                RecordProgressCommand(peers: [.init(address: "p", deadLetters: letters)], at: time(2)))
        }
        let rejected = progress(["erased": "400: text", "kept": "400: text"])
        #expect(try checked(rejected) == progress(["erased": "400", "kept": "400: text"]))
    }

    @Test func `a correction inherits tags and details in apply, so that its entry holds neither`() throws {
        let metadata = #"{"agent_id":"ada","note":"secret"}"#
        try test.apply(.store(storing("old", tags: ["private"], metadata: metadata)))
        let sent = storing("new", tags: ["private"], metadata: metadata)
        var correction = CorrectCommand(id: "old", store: sent, caller: "ada")
        correction.inherit(tags: true, details: true)
        let entry = String(decoding: CommandCodec.encode(envelope(.correct(correction))), as: UTF8.self)
        #expect(!entry.contains("secret"))
        #expect(!entry.contains("private"))
        try test.apply(.correct(correction))
        #expect(try test.memory("new")?.tags == ["private"])
        #expect(try test.memory("new")?.metadata == metadata)
    }

    @Test func `an erasure is recognized whatever precedes it in its entry`() {
        var erasure = envelope(.erase(EraseCommand(id: "kept")), key: "key")
        #expect(CommandCodec.mayErase(CommandCodec.encode(erasure)))
        erasure.caller = "ada"
        erasure.options = CommandOptions()
        #expect(CommandCodec.mayErase(CommandCodec.encode(erasure)))
        #expect(!CommandCodec.mayErase(CommandCodec.encode(envelope(.store(storing("A"))))))
    }
}
