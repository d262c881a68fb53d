import Foundation
import JSON
import Randomness

/// Flips a bit in a recent log record that is followed by further records.
///
/// Such damage cannot be a torn write, because a record is written only after the previous one is durable. A node that
/// mistakes it for a torn write discards the later records, which it may have acknowledged. Records are located through
/// the fixed part of the disk format (docs/internals/disk-format.md). The very last records are left intact, because a
/// node may
/// legitimately treat damage there as a torn write.
enum LogDamage {
    struct Record: Hashable {
        var offset: Int
        var isEntries: Bool
        var body: Range<Int>
    }
    private static let pageBytes = 4_096
    private static let headerBytes = 48
    private static let entriesType: UInt8 = 1
    /// The damage hits one of the last `newest` entry records, but none of the last `following`.
    private static let newest = 24
    private static let following = 4
    /// The number of bytes to skip at the start of a record's body, so that the flipped bit is in the entry's payload.
    private static let fieldBytes = 40

    /// Parses the records of a segment, up to the end of the written data.
    static func records(in segment: Data) -> [Record] {
        var records: [Record] = []
        var offset = pageBytes
        let bytes = [UInt8](segment)
        let number = { (start: Int) in (0..<4).reduce(0) { $0 | Int(bytes[start + $1]) << (8 * $1) } }
        while offset + headerBytes <= bytes.count {
            let length = number(offset)
            // A valid record stores its own offset. Zeros and leftovers from a recycled file do not match it.
            guard number(offset + 40) == offset / 8, offset + headerBytes + length <= bytes.count else { break }
            let start = offset + headerBytes
            records.append(
                Record(offset: offset, isEntries: bytes[offset + 4] == entriesType, body: start..<start + length))
            offset = start + (length / 8 + 1) * 8
        }
        return records
    }

    /// Returns the offset of the byte to damage, or nil if the segment has too few records.
    static func damageOffset(in segment: Data, _ rng: inout SplitMix64) -> Int? {
        let entries = records(in: segment).filter(\.isEntries)
        let candidates = entries.dropLast(following).suffix(newest - following).filter { $0.body.count > fieldBytes }
        guard !candidates.isEmpty else { return nil }
        let body = rng.pick(candidates).body
        return Int.random(in: body.lowerBound + fieldBytes..<body.upperBound, using: &rng)
    }

    /// Flips one bit in the newest log segment.
    /// - Parameter directory: The data directory of a stopped node.
    /// - Returns: A description of the damage, or nil if the segment has too few records.
    static func flipBit(_ directory: String, _ rng: inout SplitMix64) throws(HarnessError) -> JSONValue? {
        // Segment numbers are zero-padded, so the last name in sort order is the newest segment.
        let segments = RunDirectory.files(below: directory + "/log").filter { $0.hasSuffix(".log") }
        guard let path = segments.last else { throw HarnessError("\(directory) has no log") }
        guard let bytes = FileManager.default.contents(atPath: path) else { throw HarnessError("cannot read \(path)") }
        guard let offset = damageOffset(in: bytes, &rng) else { return nil }
        let file = open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { throw HarnessError("cannot open \(path)") }
        defer { close(file) }
        var byte = bytes[offset] ^ 1
        guard pwrite(file, &byte, 1, off_t(offset)) == 1 else { throw HarnessError("cannot write \(path)") }
        return ["file": .string((path as NSString).lastPathComponent), "bit_turned_at": .integer(Int64(offset))]
    }
}
