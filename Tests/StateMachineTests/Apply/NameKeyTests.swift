import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// The composed and decomposed forms of `é` give the same name, which keeps the spelling it was first stored with.
@Suite struct NameKeyTests {
    private static let composed = "caf\u{E9}"
    private static let decomposed = "cafe\u{301}"

    private static func raise(_ index: UInt64, to level: UInt16) -> LogCommand {
        LogCommand(index: index, term: 1, kind: .configuration(featureLevel: level), command: [UInt8(level)])
    }

    private static func store(level: UInt16 = FeatureLevel.max) throws -> TestStore {
        let test = try TestStore()
        _ = try test.store.apply([raise(1, to: level)])
        return test
    }

    private static func bytes(_ text: String?) -> [UInt8] { Array((text ?? "").utf8) }

    @Test(arguments: [(composed, decomposed), (decomposed, composed)])
    func `a title matches in either form and keeps its original spelling`(_ first: String, _ second: String) throws {
        let test = try Self.store()
        try test.apply(.store(storing("a", title: first, content: "old")))
        #expect(
            try test.apply(.store(storing("b", title: second, content: "new")))
                == .stored(id: "a", version: 3, created: false))
        let kept = try test.memory("a")
        #expect(kept?.content == "new" && Self.bytes(kept?.title) == Self.bytes(first))
        try test.apply(.store(storing("c", title: "other")))
        let taken = try test.apply(.update(UpdateCommand(id: "c", title: second, at: time(1))))
        #expect(taken == .titleTaken(title: second, namespace: "global", ownerID: "a"))
        // Renaming a memory to its own title in the other form is not a conflict.
        guard case .updated(let renamed) = try test.apply(.update(UpdateCommand(id: "a", title: second, at: time(2))))
        else {
            Issue.record("not renamed")
            return
        }
        #expect(Self.bytes(renamed.title) == Self.bytes(second))
        #expect(try test.apply(.store(storing("d", title: first))) == .stored(id: "a", version: 7, created: false))
        try test.apply(.delete(DeleteCommand(id: "a")))
        #expect(try test.apply(.store(storing("e", title: first))) == .stored(id: "e", version: 9, created: true))
        #expect(try test.store.problems() == [])
    }

    @Test(arguments: [(composed, decomposed), (decomposed, composed)])
    func `a namespace and a tag are found in either form`(_ first: String, _ second: String) throws {
        let test = try Self.store()
        try test.apply(.store(storing("a", content: "word", namespace: first, tags: [first])))
        try test.apply(.store(storing("b", content: "word", namespace: second, tags: [second])))
        for name in [first, second] {
            let (listed, found, tagged, recalled) = try test.read { reader throws(StoreError) in
                (
                    try reader.list(ListQuery(namespace: name), now: time(9)),
                    try reader.search(SearchQuery(text: "word", namespace: name), now: time(9)),
                    try reader.list(ListQuery(tag: name), now: time(9)),
                    try reader.recall(RecallQuery(context: "word", namespace: name, tags: [name]), now: time(9)).hits
                )
            }
            #expect(listed.count == 2 && found.count == 2 && tagged.count == 2 && recalled.count == 2)
            #expect(listed.allSatisfy { Self.bytes($0.namespace) == Self.bytes(first) })
        }
        #expect(
            try test.apply(
                .forget(ForgetCommand(namespace: second, tier: nil, pattern: nil, archives: false, at: time(9))))
                == .counted(2))
    }

    @Test func `equivalent titles stored before level 3 are neither merged nor lost`() throws {
        let test = try Self.store(level: 2)
        try test.apply(.store(storing("a", title: Self.composed, content: "1")))
        try test.apply(.store(storing("b", title: Self.decomposed, content: "2")))
        _ = try test.store.apply([Self.raise(test.store.applied().index + 1, to: 3)])
        #expect(try test.memory("a")?.content == "1" && test.memory("b")?.content == "2")
        try test.apply(.store(storing("c", title: Self.composed, content: "3")))
        try test.apply(.store(storing("d", title: Self.decomposed, content: "4")))
        #expect(try test.memory("a")?.content == "3" && test.memory("b")?.content == "4")
        guard case .updated = try test.apply(.update(UpdateCommand(id: "a", content: "5", at: time(1)))) else {
            Issue.record("a memory with an equivalent title could not be updated")
            return
        }
        try test.reopen()
        try test.apply(.delete(DeleteCommand(id: "a")))
        #expect(
            try test.apply(.store(storing("e", title: Self.composed))) == .stored(id: "b", version: 9, created: false))
        #expect(try test.store.problems() == [])
    }

    @Test func `migration trims whitespace around stored names unless that causes a conflict`() throws {
        let test = try Self.store(level: 2)
        try test.apply(.store(storing("a", title: "t", namespace: " n", tags: ["x ", "two words"])))
        try test.apply(.store(storing("b", title: "u", namespace: "n ")))
        try test.apply(.store(storing("c", title: "u", namespace: "n")))
        try test.apply(
            .setStandard(
                StandardCommand(
                    namespace: " n", memoryID: "a", placeholderID: "p", parent: nil, policy: nil, at: time(1))))
        _ = try test.store.apply([Self.raise(test.store.applied().index + 1, to: 3)])
        #expect(try test.memory("a")?.namespace == "n" && test.memory("a")?.tags == ["x", "two words"])
        #expect(try test.memory("b")?.namespace == "n " && test.memory("c")?.namespace == "n")
        #expect(try test.inspect { reader throws(StoreError) in try reader.standard(of: "n") }?.memoryID == "a")
        #expect(try test.store.problems() == [])
    }

    @Test func `names match for any mix of composed and decomposed letters`() throws {
        let test = try Self.store()
        var random = SplitMix64(seed: 9)
        let letters = [
            ("\u{E9}", "e\u{301}"), ("\u{FC}", "u\u{308}"), ("\u{AC00}", "\u{1100}\u{1161}"), ("a", "a"),
            ("\u{212B}", "A\u{30A}"),
        ]
        for round in 0..<60 {
            let word = (0..<Int.random(in: 1...6, using: &random)).map { _ in
                Int.random(in: 0..<letters.count, using: &random)
            }
            func typed() -> String {
                word.map { Bool.random(using: &random) ? letters[$0].0 : letters[$0].1 }.joined() + " \(round)"
            }
            let name = typed()
            guard case .stored(let id, _, true) = try test.apply(.store(storing("m\(round)", title: name))) else {
                Issue.record("\(name) matched another title")
                return
            }
            for _ in 0..<3 {
                guard case .stored(id, _, false) = try test.apply(.store(storing("x", title: typed()))) else {
                    Issue.record("\(name) was not matched")
                    return
                }
            }
        }
    }
}
