// The history of a data directory's runs, stored in the file `run-marks` and used to detect an older copy. Every start
// adds a number and a random mark, and the other nodes remember the last run they have seen.
//
// A run must not start before its mark is on disk. Old runs are dropped only when the history is full, because a peer
// may still remember them.

/// Identifies one run, meaning one lifetime of a node's process.
public struct RunMark: Hashable, Sendable {
    /// Starts at 1 for the directory's first run and increases by one with each start.
    public var number: UInt64
    /// Random, so that two starts from the same state differ.
    public var mark: UInt64
    public init(number: UInt64, mark: UInt64) {
        self.number = number
        self.mark = mark
    }
    /// An unknown or unspecified run.
    public static let none = RunMark(number: 0, mark: 0)
}

/// The most recent runs of this node's data directory.
public struct RunHistory: Hashable, Sendable {
    static let name = "run-marks"
    /// The maximum number of runs retained, which allows a start every ten minutes for two months.
    static let runsMax = 8_192

    /// The number of the first run in `marks`.
    private let first: UInt64
    private let marks: [UInt64]

    init(first: UInt64, marks: [UInt64]) {
        self.first = first
        self.marks = marks
    }

    /// The current run.
    public var current: RunMark {
        marks.last.map { RunMark(number: first + UInt64(marks.count) - 1, mark: $0) } ?? .none
    }

    /// Durably records the start of a new run and returns the updated history.
    /// - Parameter random: returns 64 random bits.
    /// - Throws: if the file is damaged or cannot be written. The node must not start in that case.
    public static func begin(disk: any Disk, random: () -> UInt64) throws(DiskError) -> RunHistory {
        let (first, earlier) = try recorded(disk: disk)
        var marks = earlier
        marks.append(random())
        let surplus = max(0, marks.count - runsMax)
        let history = RunHistory(first: first + UInt64(surplus), marks: Array(marks.dropFirst(surplus)))
        try MarkFile.write(name, [history.first] + history.marks, disk: disk)
        return history
    }

    /// Returns the recorded runs without changing anything. Like `begin`, it throws if the file is damaged.
    public static func recorded(disk: any Disk) throws(DiskError) -> (first: UInt64, marks: [UInt64]) {
        guard let words = try MarkFile.read(name, disk: disk) else { return (1, []) }
        guard let first = words.first, first > 0, first < .max / 2, words.count > 1 else {
            throw MarkFile.damaged(name, disk: disk)
        }
        return (first, Array(words.dropFirst()))
    }

    /// Returns true if this directory's history includes `run`, or `run` is too old to check. A copy made before that
    /// run has no run with its number, or one with a different mark.
    public func descends(from run: RunMark) -> Bool {
        guard run != .none, run.number >= first else { return true }
        let offset = run.number - first
        return offset < UInt64(marks.count) && marks[Int(offset)] == run.mark
    }
}

/// A small file of numbers, replaced as a whole: magic, the numbers with 8 bytes each, and their CRC32C in 4.
package enum MarkFile {
    private static let magic = Array("MNMARKS1".utf8)
    private static let bytesMax = 1 << 20

    /// Reads and verifies the file, or returns nil if it does not exist.
    package static func read(_ name: String, disk: any Disk) throws(DiskError) -> [UInt64]? {
        guard try disk.exists(name) else { return nil }
        let file = try disk.open(name, mode: .readOnly)
        defer { file.close() }
        let bytes = try file.read(atBytes: 0, count: bytesMax)
        let end = bytes.count - 4
        guard end >= magic.count, end % 8 == 0, Array(bytes[..<magic.count]) == magic,
            number(bytes[end...]) == UInt64(Checksum.crc32c(Array(bytes[..<end])))
        else { throw damaged(name, disk: disk) }
        return stride(from: magic.count, to: end, by: 8).map { number(bytes[$0..<$0 + 8]) }
    }

    /// Replaces the file atomically and durably.
    package static func write(_ name: String, _ words: [UInt64], disk: any Disk) throws(DiskError) {
        var bytes = magic
        bytes.reserveCapacity(magic.count + 8 * words.count + 4)
        for word in words { append(word, count: 8, to: &bytes) }
        append(UInt64(Checksum.crc32c(bytes)), count: 4, to: &bytes)
        try disk.replace(name, with: bytes)
    }

    static func damaged(_ name: String, disk: any Disk) -> DiskError {
        DiskError(
            .read, path: "\(disk.path)/\(name)", errorNumber: 0,
            message:
                """
                it is damaged; without it, this directory cannot be distinguished from an older copy. Rebuild the node \
                from its peers: mneme recover --from-peers URL --data-dir DIR
                """
        )
    }

    private static func append(_ value: UInt64, count: Int, to bytes: inout [UInt8]) {
        for byteIndex in 0..<count { bytes.append(UInt8(truncatingIfNeeded: value >> (8 * UInt64(byteIndex)))) }
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }
}

extension Disk {
    /// Replaces a small file atomically and durably.
    package func replace(_ name: String, with bytes: [UInt8]) throws(DiskError) {
        let temporary = "\(name).new"
        if try exists(temporary) { try remove(temporary) }
        let file = try open(temporary, mode: .createNew)
        defer { file.close() }
        try file.write(bytes, atBytes: 0)
        try file.sync()
        try rename(temporary, to: name)
        try syncDirectory()
    }
}
