import Foundation

/// A unique word in a written text, by which copies of the text are recognised in responses and files.
struct Marker: Hashable, CustomStringConvertible {
    /// Always five digits.
    var number = 10_000

    var description: String { "zq\(number)" }

    static func all(in bytes: [UInt8]) -> Set<Marker> {
        bytes.withUnsafeBytes { buffer in
            guard let base = buffer.baseAddress else { return [] }
            var (found, offset) = (Set<Marker>(), 0)
            while let hit = memchr(base + offset, Int32(UInt8(ascii: "z")), buffer.count - offset) {
                offset = UnsafeRawPointer(hit) - base + 1
                guard offset + 6 <= buffer.count, buffer[offset] == UInt8(ascii: "q"),
                    let number = Int(String(decoding: buffer[offset + 1..<offset + 6], as: UTF8.self))
                else { continue }
                found.insert(Marker(number: number))
            }
            return found
        }
    }
}
