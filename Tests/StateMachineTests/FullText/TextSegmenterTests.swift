import Foundation
import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// `TextSegmenter` tokenizes stored text and queries with the same rules.
@Suite struct TextSegmenterTests {
    private static func tokens(_ text: String, _ purpose: TextSegmenter.Purpose = .document) -> String {
        var text = text
        var words: [String] = []
        let code = text.withUTF8 { bytes in
            TextSegmenter().tokenize(UnsafeRawBufferPointer(bytes), for: purpose) { word, isColocated in
                words.append((isColocated ? "=" : "") + String(decoding: word, as: UTF8.self))
                return 0
            }
        }
        #expect(code == 0)
        return words.joined(separator: " ")
    }

    @Test(arguments: [
        ("Grafana runs on localhost:3000", "grafana runs on localhost 3000"), ("C, C++ and C#.", "c c++ and c#"),
        ("c++17 F#5 a#b i+1", "c++ 17 f# 5 a b i 1"), ("Первы\u{438}\u{306} первый", "первый первый"),
        ("deploy ⭐ 🇩🇪", "deploy ⭐ 🇩 🇪"), ("the ﬁle in the oﬃce", "the file in the office"),
        ("ＡＢＣ１２", "abc12"), ("Café CAFE\u{301} Ấn Łódź STRASSE straße", "cafe cafe an lodz strasse strasse"),
        ("ёж Ёж чай", "еж еж чай"), ("Ὀδυσσεύς ΟΔΥΣΣΕΥΣ", "οδυσσευσ οδυσσευσ"),
        ("הַסֵּפֶר كِتَابٌ", "הספר كتاب"), ("می\u{200C}خواهم", "ميخواهم"), ("हिन्दी", "हिन्दी"), ("٣ ३ ３", "3 3 3"),
        ("soft\u{AD}ware", "software"), ("½ m² 3½ ⑩ CO₂ fact¹", "1 2 m 3 1 2 10 co2 fact"),
        ("12㎏ 25℃ Mneme™ №5", "12kg 25 c mneme no 5"), ("C++-Entwickler i++", "c++ entwickler i"),
        ("✅ done 🚀🚀", "✅ done 🚀 🚀"),
        ("", ""), (" .,-", ""),
    ])
    func `variant spellings of a word normalize to the same token`(text: String, words: String) {
        #expect(Self.tokens(text) == words)
        #expect(Self.tokens(text, .query) == words)
    }

    @Test func `text without spaces yields a token at every position`() {
        #expect(Self.tokens("升级redis后") == "升 =升级 级 redis 后")
        #expect(Self.tokens("升级redis后", .query) == "升级 级 redis 后")
        #expect(Self.tokens("部署。", .query) == "部署")
        #expect(Self.tokens("使用C#。") == "使 =使用 用 c#")
        #expect(Self.tokens("猫", .query) == "猫")
        #expect(Self.tokens("ปีนี้", .query) == "ปีน ีนี นี้")
        #expect(Self.tokens("ไป", .query) == "ไป")
        #expect(Self.tokens("ไปa", .query) == "ไป ป a")
        #expect(Self.tokens("ไปa") == "ไป ป a")
        #expect(Self.tokens("한국\u{1112}\u{1161}\u{11AB}") == "한 =한국 국 =국한 한")
        #expect(Self.tokens("ｶﾞか\u{3099}") == "ガ =ガが が")
    }

    @Test func `a single line break does not split a word in text without spaces`() {
        #expect(Self.tokens("部\n署").contains("=部署") && Self.tokens("部\r\n署").contains("=部署"))
        #expect(Self.tokens("部\n\n署") == "部 署" && Self.tokens("ab\ncd") == "ab cd")
        #expect(Self.tokens("น้ำ", .query) == Self.tokens("น้ํา", .query))
        #expect(TextSegmenter().segments(of: "น้ำ") == ["น้ํ", "้ํา"])
    }

    @Test func `every word of a random text is found by search`() throws {
        let test = try DefaultRecallTests.store()
        let alphabet = Array("abzAÉ0 9+#:-/\"{}()*._'’é\u{301}ßﬁΣςйЁ部署环境カﾞさ한국배ประชุมไทยक्षि٣ＡＢ\u{200D}🚀✓\n\t\r")
        var random = SplitMix64(seed: 7)
        let segmenter = TextSegmenter()
        var texts: [String] = []
        for number in 0..<150 {
            let text = String(
                (0..<Int.random(in: 1...24, using: &random)).compactMap { _ in
                    alphabet.randomElement(using: &random)
                })
            texts.append(text)
            try test.apply(.store(StateMachineTests.storing("m\(number)", title: "t\(number)", content: text)))
        }
        for (number, text) in texts.enumerated() {
            for word in text.split(whereSeparator: \.isWhitespace).map(String.init)
            where !segmenter.words(of: word).isEmpty {
                let ids = try test.read { reader throws(StoreError) in
                    try reader.search(SearchQuery(text: word, limit: 1_000), now: time(0)).map(\.id)
                }
                #expect(ids.contains("m\(number)"), "\(word.debugDescription) in \(text.debugDescription)")
            }
        }
    }

    @Test func `arbitrary bytes are tokenized without an error`() {
        var random = SplitMix64(seed: 3)
        let segmenter = TextSegmenter()
        for _ in 0..<500 {
            let bytes = (0..<Int.random(in: 0...40, using: &random)).map { _ in
                UInt8.random(in: 0...255, using: &random)
            }
            for purpose in [TextSegmenter.Purpose.document, .query] {
                let code = bytes.withUnsafeBytes { segmenter.tokenize($0, for: purpose) { _, _ in 0 } }
                #expect(code == 0)
            }
        }
    }
}
