import Testing

@testable import Operations

/// What the reranker reads of a memory when its time is short.
@Suite struct CondensedTextTests {
    @Test(arguments: [
        ("D1:3", "[1:56 pm on 8 May, 2023] Ana: Wow, I've sold the boat! Did you?", "boat", "Ana: sold boat!"),
        ("Ana, 2023-05-08 #4", "I didn't sell it, not yet.", "boat", "Ana didn't sell not yet."),
        ("S6-8", "[21 May 2026] Will: Is it yours?", "What happened in May 2026?", "May 2026 Will: yours?"),
        ("Invoice 4711", "IT paid it on 8 May, at db1:8080.", "invoice", "Invoice 4711 IT paid 8 May db1:8080."),
        ("We deploy on", "We deploy on Tuesdays", "deploy", "deploy Tuesdays"),
        ("部署", "我们每周二部署。", "deploy", "部署 我们每周二部署。"),
    ])
    func `fillers and the dates of a heading are removed`(title: String, content: String, query: String, kept: String) {
        #expect(CondensedText(for: query).of(title: title, content: content) == kept)
    }

    @Test(arguments: [("lanterns in the shed", 41...80), ("hill", 0...39), ("w99", 60...99)])
    func `a long text is cut to the part with the words of the query`(query: String, kept: ClosedRange<Int>) {
        var words = (0..<100).map { "w\($0)" }
        (words[5], words[60], words[61]) = ("shed", "lantern", "shed")
        let text = CondensedText(for: query).of(title: "", content: words.joined(separator: " "))
        #expect(text == words[kept].joined(separator: " "))
    }

    @Test func `any text yields only its own words, and a bounded number of them`() {
        let pieces = ["a", "I", "'s", "’", "[", "]", ":", ".", "-", " ", " ", "\n", "May", "8", "é", "\u{301}", "sea"]
        var state: UInt64 = 1
        func text(_ count: Int) -> String {
            (0..<count).map { _ in
                state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
                return pieces[Int(state >> 33) % pieces.count]
            }.joined()
        }
        for round in 0..<200 {
            let (title, content) = (text(round % 7), text(3 * round))
            let condensed = CondensedText(for: text(5)).of(title: title, content: content)
            let words = Array(condensed.utf8).split(separator: UInt8(ascii: " "))
            let given = Array((title + " " + content).utf8)
            // The last byte may be the mark of a removed word.
            #expect(words.allSatisfy { $0.count == 1 || given.firstRange(of: $0.dropLast()) != nil })
            #expect(words.count <= 80)
        }
    }
}
