import Foundation
import Testing

import struct RaftCore.SplitMix64

@testable import StateMachine

/// `TextSegmenter` tokenizes stored text and queries with the same rules.
@Suite struct WordCutterTests {
    private static func cut(_ text: String, _ purpose: WordCutter.Purpose = .text) -> String {
        var text = text
        var words: [String] = []
        let code = text.withUTF8 { bytes in
            WordCutter().cut(UnsafeRawBufferPointer(bytes), for: purpose) { word, isColocated in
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
        #expect(Self.cut(text) == words)
        #expect(Self.cut(text, .question) == words)
    }

    @Test func `text without spaces yields a token at every position`() {
        #expect(Self.cut("升级redis后") == "升 =升级 级 redis 后")
        #expect(Self.cut("升级redis后", .question) == "升级 级 redis 后")
        #expect(Self.cut("部署。", .question) == "部署")
        #expect(Self.cut("使用C#。") == "使 =使用 用 c#")
        #expect(Self.cut("猫", .question) == "猫")
        #expect(Self.cut("ปีนี้", .question) == "ปีน ีนี นี้")
        #expect(Self.cut("ไป", .question) == "ไป")
        #expect(Self.cut("ไปa", .question) == "ไป ป a")
        #expect(Self.cut("ไปa") == "ไป ป a")
        #expect(Self.cut("한국\u{1112}\u{1161}\u{11AB}") == "한 =한국 국 =국한 한")
        #expect(Self.cut("ｶﾞか\u{3099}") == "ガ =ガが が")
    }

    @Test func `a single line break does not split a word in text without spaces`() {
        #expect(Self.cut("部\n署").contains("=部署") && Self.cut("部\r\n署").contains("=部署"))
        #expect(Self.cut("部\n\n署") == "部 署" && Self.cut("ab\ncd") == "ab cd")
        #expect(Self.cut("น้ำ", .question) == Self.cut("น้ํา", .question))
        #expect(WordCutter().pieces(of: "น้ำ") == ["น้ํ", "้ํา"])
    }

    @Test func `every word of a random text is found by search`() throws {
        let test = try DefaultRecallTests.store()
        let alphabet = Array("abzAÉ0 9+#:-/\"{}()*._'’é\u{301}ßﬁΣςйЁ部署环境カﾞさ한국배ประชุมไทยक्षि٣ＡＢ\u{200D}🚀✓\n\t\r")
        var random = SplitMix64(seed: 7)
        let segmenter = WordCutter()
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
        let segmenter = WordCutter()
        for _ in 0..<500 {
            let bytes = (0..<Int.random(in: 0...40, using: &random)).map { _ in
                UInt8.random(in: 0...255, using: &random)
            }
            for purpose in [WordCutter.Purpose.text, .question] {
                let code = bytes.withUnsafeBytes { segmenter.cut($0, for: purpose) { _, _ in 0 } }
                #expect(code == 0)
            }
        }
    }
}
