// File input for certificates, keys and allowlists.

import TextFormats

#if canImport(Glibc)
import Glibc
#elseif canImport(Musl)
import Musl
#else
import Darwin
#endif

/// Reads small, hand-edited text files such as certificates, keys and allowlists.
///
/// The size is limited, so that a wrong path cannot load a huge file into memory.
enum TextFile {
    /// The size limit. For comparison, the bundle of all public CAs is a quarter of a megabyte.
    static let bytesMax = 16 << 20

    struct Problem: Error {
        var reason: String
    }

    /// Returns the file's UTF-8 without a byte-order mark.
    static func read(_ path: String) throws(Problem) -> [UInt8] {
        guard let file = fopen(path, "rb") else { throw Problem(reason: String(cString: strerror(errno))) }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = fread(&chunk, 1, chunk.count, file)
            bytes += chunk.prefix(count)
            guard bytes.count <= bytesMax else { throw Problem(reason: "larger than \(bytesMax) bytes") }
            if count < chunk.count { break }
        }
        // Opening a directory succeeds, so that error shows up only here.
        guard ferror(file) == 0 else { throw Problem(reason: String(cString: strerror(errno))) }
        guard let text = WrittenText.utf8(bytes) else { throw Problem(reason: WrittenText.notUTF8) }
        return text
    }
}
