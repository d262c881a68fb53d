import Posix

/// Bytes that are read one chunk at a time.
package struct ByteStream {
    package static let chunkBytes = 1 << 16
    /// The limit for what is held in memory at once: a conversation's JSON, a note, or a file in UTF-16.
    package static let heldBytesMax = 256 << 20

    /// Returns the next chunk, which is never empty, or nil at the end.
    package let next: () throws(ToolError) -> [UInt8]?

    package init(next: @escaping () throws(ToolError) -> [UInt8]?) { self.next = next }

    /// Reads the rest and appends it to `start`.
    package func remainder(after start: [UInt8] = [], of path: String) throws(ToolError) -> [UInt8] {
        var bytes = start
        while let chunk = try next() {
            bytes += chunk
            guard bytes.count <= Self.heldBytesMax else {
                throw ToolError("\(path) is larger than \(Self.heldBytesMax >> 20) MiB: split it into several files")
            }
        }
        return bytes
    }
}
