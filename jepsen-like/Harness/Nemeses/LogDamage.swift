import Foundation
import JSON

/// A bit that turns in the newest part of a log, with records behind it.
///
/// There it can only be damage: a record is written when the one before is durable. A node that takes it for the end of
/// an interrupted write forgets what follows, which it may have acknowledged. The place is found by the fixed part of
/// the disk format (docs/disk-format.md). The last records are spared, because there a node may rightly take damage for
/// an interrupted write.
enum LogDamage {
    struct Record: Hashable {
        var offset: Int
        var isEntries: Bool
        var body: Range<Int>
    }
    private static let pageBytes = 4_096
    private static let headerBytes = 48
    private static let entriesType: UInt8 = 1
    /// So many of the last records with entries come into question, and so many stay behind the damage.
    private static let newest = 24
    private static let following = 4
    /// Behind the fields of an entry, so that its payload is hit.
    private static let fieldBytes = 40

    /// Those of a segment, from the first to the end of what was written.
    static func records(in segment: Data) -> [Record] {
        var records: [Record] = []
        var offset = pageBytes
        let bytes = [UInt8](segment)
        let number = { (place: Int) in (0..<4).reduce(0) { $0 | Int(bytes[place + $1]) << (8 * $1) } }
        while offset + headerBytes <= bytes.count {
            let length = number(offset)
            // Each says where it stands. Zeros, and what is left of an older file, do not.
            guard number(offset + 40) == offset / 8, offset + headerBytes + length <= bytes.count else { break }
            let start = offset + headerBytes
            records.append(
                Record(offset: offset, isEntries: bytes[offset + 4] == entriesType, body: start..<start + length))
            offset = start + (length / 8 + 1) * 8
        }
        return records
    }

    /// - Returns: where to turn a bit; nil when too little was written.
    static func place(in segment: Data, _ dice: inout Dice) -> Int? {
        let entries = records(in: segment).filter(\.isEntries)
        let candidates = entries.dropLast(following).suffix(newest - following).filter { $0.body.count > fieldBytes }
        guard !candidates.isEmpty else { return nil }
        let body = dice.pick(candidates).body
        return Int.random(in: body.lowerBound + fieldBytes..<body.upperBound, using: &dice)
    }

    /// - Parameter directory: the data directory of a node that does not run.
    /// - Returns: what was done; nil when there was no such place.
    static func strike(_ directory: String, _ dice: inout Dice) throws(HarnessError) -> JSONValue? {
        // The numbers in the names have leading zeros.
        let segments = RunDirectory.files(below: directory + "/log").filter { $0.hasSuffix(".log") }
        guard let path = segments.last else { throw HarnessError("\(directory) has no log") }
        guard let bytes = FileManager.default.contents(atPath: path) else { throw HarnessError("cannot read \(path)") }
        guard let place = place(in: bytes, &dice) else { return nil }
        let file = open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { throw HarnessError("cannot open \(path)") }
        defer { close(file) }
        var byte = bytes[place] ^ 1
        guard pwrite(file, &byte, 1, off_t(place)) == 1 else { throw HarnessError("cannot write \(path)") }
        return ["file": .string((path as NSString).lastPathComponent), "bit_turned_at": .integer(Int64(place))]
    }
}
