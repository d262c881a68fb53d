/// Encodes one line of text with a checksum, for the small files that identify a store's current data.
///
/// Without a checksum, a flipped bit in `CURRENT` or `installed` would yield a different but valid number. The format
/// is `TEXT CHECKSUM\n`, where the checksum is the first half of the text's SHA-256 in hexadecimal.
enum ChecksummedLine {
    private static let checksumCharacters = 32

    static func encode(_ text: String) -> [UInt8] { Array("\(text) \(checksum(text))\n".utf8) }

    /// Returns the text of an encoded line, or throws if its checksum does not match.
    /// - Parameters:
    ///   - path: the file's path, for error messages.
    ///   - expected: describes the expected content for error messages, such as "a generation number".
    static func decode(_ bytes: [UInt8], path: String, expected: String) throws(StoreError) -> String {
        let line = String(decoding: bytes, as: UTF8.self)
        // The line is re-encoded and compared byte by byte, so only the canonical encoding is accepted.
        guard let space = line.utf8.lastIndex(of: UInt8(ascii: " ")) else {
            throw StoreError(doing: "read \(path)", message: "does not contain \(expected)")
        }
        let text = String(line[..<space])
        guard encode(text) == bytes else {
            throw StoreError(
                doing: "read \(path)",
                message:
                    """
                    the file is corrupt: it does not contain \(expected) with a valid checksum. Nothing was changed; \
                    restore the directory, or move it aside and rejoin the cluster under a new node id
                    """
            )
        }
        return text
    }

    private static func checksum(_ text: String) -> String {
        let digits = Array("0123456789abcdef".utf8)
        let hexadecimal = SHA256Digest.of(Array(text.utf8)).flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }
        return String(decoding: hexadecimal.prefix(checksumCharacters), as: UTF8.self)
    }
}
