// Small files as people save them: certificates, keys, lists.
//
// The size is limited, so that a wrong path cannot load a huge file into memory.

#if canImport(Glibc)
import Glibc
#elseif canImport(Musl)
import Musl
#else
import Darwin
#endif

enum TextFile {
    /// The bundle of all public authorities is a quarter of a megabyte.
    static let bytesMax = 16 << 20

    struct Problem: Error {
        var reason: String
    }

    /// The bytes without the mark that some editors put before the text.
    static func read(_ path: String) throws(Problem) -> [UInt8] {
        guard let file = fopen(path, "rb") else { throw Problem(reason: String(cString: strerror(errno))) }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var piece = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = fread(&piece, 1, piece.count, file)
            bytes += piece.prefix(count)
            guard bytes.count <= bytesMax else { throw Problem(reason: "larger than \(bytesMax) bytes") }
            if count < piece.count { break }
        }
        // A directory opens, and fails here.
        guard ferror(file) == 0 else { throw Problem(reason: String(cString: strerror(errno))) }
        let mark: [UInt8] = [0xef, 0xbb, 0xbf]
        return bytes.starts(with: mark) ? Array(bytes.dropFirst(mark.count)) : bytes
    }
}
