import Foundation
import Import
import Testing

/// The encodings that `import` and `mine` read.
struct ImportedTextTests {
    private static let text = "{\"title\":\"Grüße 🎉\",\r\n\"n\":1}"

    @Test(arguments: [String.Encoding.utf8, .utf16LittleEndian, .utf16BigEndian, .utf32LittleEndian, .utf32BigEndian])
    func `a byte-order mark selects the encoding and is removed`(encoding: String.Encoding) throws {
        let marked = try #require(("\u{FEFF}" + Self.text).data(using: encoding))
        #expect(ImportedText.utf8(Array(marked)) == Array(Self.text.utf8))
    }

    @Test(arguments: [[], [0x41, 0xE9], [0xFF, 0xFE, 0x41], [0xFF, 0xFE, 0x00, 0xD8]] as [[UInt8]])
    func `input without a mark, with half a unit or with a lone surrogate is unchanged`(bytes: [UInt8]) {
        #expect(ImportedText.utf8(bytes) == bytes)
    }
}
