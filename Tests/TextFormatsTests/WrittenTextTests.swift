import Foundation
import Testing
import TextFormats

import struct RaftCore.SplitMix64

/// Decoding of text files: byte order marks, encodings, line endings and invisible control characters.
@Suite struct WrittenTextTests {
    private static let text = "{\"title\":\"Grüße 🎉\",\r\n\"n\":1}"

    @Test func `UTF-8 is returned without its byte-order mark`() {
        let plain = Array(Self.text.utf8)
        #expect(WrittenText.utf8(plain) == plain)
        #expect(WrittenText.utf8([0xEF, 0xBB, 0xBF] + plain) == plain)
        #expect(WrittenText.utf8([]) == [])
        #expect(WrittenText.utf8(plain + [0]) == plain + [0])
    }

    @Test(
        arguments: [[0xFF, 0xFE, 0x41, 0], [0xFE, 0xFF, 0, 0x41], [0x41, 0], [0, 0x41], [0x41, 0xE9]] as [[UInt8]])
    func `UTF-16 with or without a mark, and Latin-1, are refused`(bytes: [UInt8]) {
        #expect(WrittenText.utf8(bytes) == nil)
    }

    @Test(arguments: [
        ("a\u{1B}[0m", "U+001B (escape) at line 1, column 2"), ("é\r\nx\u{0}", "U+0000 (null) at line 2, column 2"),
        ("50 %\r100 %", "U+000D (carriage return without a line feed) at line 1, column 5"),
        ("\n\n\u{85}", "U+0085 (next line) at line 3, column 1"),
        ("a\r", "U+000D (carriage return without a line feed) at line 1, column 2"),
        ("\u{9F}", "U+009F at line 1, column 1"),
        ("\r\r\n", "U+000D (carriage return without a line feed) at line 1, column 1"),
    ])
    func `a control character is reported with its name and position`(_ text: String, _ words: String) {
        #expect(WrittenText.controlCharacter(in: text)?.description == words)
    }

    @Test func `printable text, tabs and line endings are accepted, and CRLF becomes LF`() {
        var random = SplitMix64(seed: 22)
        let pieces = ["\r\n", "\n", "\t", " ", "a", "é", "e\u{301}", "漢字", "ไทย", "🎉", "\u{A0}", "ß", "Ⅷ", "\u{200D}"]
        for _ in 0..<2_000 {
            let parts = (0..<Int.random(in: 0...20, using: &random)).map { _ in
                pieces.randomElement(using: &random) ?? ""
            }
            #expect(WrittenText.controlCharacter(in: parts.joined()) == nil)
            let plain = parts.map { $0 == "\r\n" ? "\n" : $0 }.joined()
            #expect(Array(WrittenText.withPlainLineEnds(parts.joined()).utf8) == Array(plain.utf8))
            let mark = Unicode.Scalar(UInt8.random(in: 0...8, using: &random))
            #expect(WrittenText.controlCharacter(in: parts.joined() + String(Character(mark)))?.scalar == mark)
        }
    }

    @Test func `whitespace is trimmed around a name but not inside it`() {
        #expect(WrittenText.trimmed(" \u{A0}team/a b\r\n") == "team/a b")
        #expect(WrittenText.trimmed("\t ") == "" && WrittenText.trimmed("x") == "x")
    }

    @Test func `punctuation is composed as Foundation composes it`() {
        for scalar in (0x1FF0...0x2130 as ClosedRange<UInt32>).compactMap(Unicode.Scalar.init) {
            let text = "a\(scalar)\(scalar)="
            #expect(ComposedText.of(text).utf8.elementsEqual(text.precomposedStringWithCanonicalMapping.utf8))
            let decomposed = text.decomposedStringWithCanonicalMapping
            #expect(ComposedText.variants(of: text).contains { $0.utf8.elementsEqual(decomposed.utf8) })
        }
    }
}
