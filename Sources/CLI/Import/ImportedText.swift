import Foundation

/// Decodes the files and pipes that `import`, `mine` and `store` read. Unlike keys and settings, they may be UTF-16 or
/// UTF-32 with a byte-order mark, as Windows programs save them.
package enum ImportedText {
    static let utf8Mark: [UInt8] = [0xEF, 0xBB, 0xBF]
    /// A mark of UTF-32 begins like one of UTF-16, so it comes first.
    private static let wideMarks: KeyValuePairs<[UInt8], String.Encoding> = [
        [0xFF, 0xFE, 0, 0]: .utf32, [0, 0, 0xFE, 0xFF]: .utf32, [0xFF, 0xFE]: .utf16, [0xFE, 0xFF]: .utf16,
    ]

    /// Converts a whole input to UTF-8 without a mark.
    package static func utf8(_ bytes: [UInt8]) -> [UInt8] { utf8(start: bytes) { bytes } }

    /// Converts the start of an input to UTF-8 without a mark. Invalid text is returned for the caller to report.
    /// - Parameter whole: Reads the input from its start to its end. Only a wide encoding needs that, so that UTF-8 can
    ///   be streamed.
    static func utf8<Failure>(start: [UInt8], whole: () throws(Failure) -> [UInt8]) throws(Failure) -> [UInt8] {
        guard let (mark, encoding) = wideMarks.first(where: { start.starts(with: $0.key) }) else {
            return start.starts(with: utf8Mark) ? Array(start.dropFirst(utf8Mark.count)) : start
        }
        let bytes = try whole()
        // Foundation would silently drop an incomplete last unit.
        guard bytes.count.isMultiple(of: mark.count), let text = String(bytes: bytes, encoding: encoding) else {
            return bytes
        }
        return Array(text.utf8)
    }
}
