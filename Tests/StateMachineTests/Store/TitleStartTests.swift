import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// `mayHaveTitle` finds every spelling of a stored text, and rules out other texts without a commit.
@Suite struct TitleStartTests {
    private static let words = [
        "the", "deploy", "runs", "on", "x", "3", "caf\u{E9}", "a.b", "(now)", " ", "\n", "港", "internationalisation",
    ]

    private func store(_ text: String, id: String, in test: TestStore, mayStayOpen: Bool) throws {
        let command = storing(id, title: DerivedTitle(of: text).text, content: text, namespace: "notes")
        try test.apply([envelope(.store(command))], mayStayOpen: mayStayOpen)
    }

    @Test(arguments: [false, true]) func `every spelling of a stored text may have a title`(isOpen: Bool) throws {
        var random = SplitMix64(seed: 1)
        let test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        for number in 0..<150 {
            let words = ["ship"] + (0..<Int.random(in: 0..<20, using: &random)).map { _ in random.pick(Self.words) }
            func spelling() -> String {
                let cased = words.map { random.pick([$0, $0.prefix(1).uppercased() + $0.dropFirst()]) }
                let text = WrittenText.trimmed(cased.joined(separator: " "))
                return random.pick([text, text.replacing("\u{E9}", with: "e\u{301}")])
                    + random.pick(["", ".", "?!", "…"])
            }
            try store(spelling(), id: "m\(number)", in: test, mayStayOpen: isOpen)
            let other = spelling()
            #expect(try test.store.mayHaveTitle(TitleStart(of: other, in: "notes")), "\(other)")
        }
    }

    @Test(arguments: [("at 4 \u{212A} now", "at 4 k now"), ("a\u{37E} b c", "a; b c"), ("a \u{1FEF}b c", "a `b c")])
    func `a character that equals an ASCII one is a spelling of it`(stored: String, other: String) throws {
        let test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        try store(stored, id: "m", in: test, mayStayOpen: false)
        #expect(try test.store.mayHaveTitle(TitleStart(of: other, in: "notes")))
    }

    @Test func `another text or namespace is ruled out, and the transaction stays open`() throws {
        let test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        try store("The deploy runs on Monday", id: "committed", in: test, mayStayOpen: false)
        try store("The deploy runs on Friday", id: "open", in: test, mayStayOpen: true)
        #expect(try !test.store.mayHaveTitle(TitleStart(of: "The deploy runs on Sunday", in: "notes")))
        for day in ["Monday", "Friday"] {
            #expect(try test.store.mayHaveTitle(TitleStart(of: "the deploy runs on \(day).", in: "notes")))
            #expect(try !test.store.mayHaveTitle(TitleStart(of: "The deploy runs on \(day)", in: "other")))
        }
        #expect(test.store.hasOpenTransaction)
    }

    @Test func `the title of an ASCII text is that of the same text with other white space`() {
        let line = "Deploy on Friday"
        for text in ["Deploy\ton \r\n Friday\u{7F}", "\u{1}Deploy  on\u{B}Friday", "Deploy\u{A0}on\u{85}Friday"] {
            let title = DerivedTitle(of: text)
            #expect(title.text == "\(line) #\(title.hash)")
        }
    }
}
