/// A durable counter of a node's runs (process starts), stored in the file `runs`.
///
/// Proposal ids include it, so that a log entry or delayed message from an earlier run is never mistaken for one from
/// this run. A number is returned only after it is on disk.
public enum RunCounter {
    static let name = "runs"
    private static let temporaryName = "runs.new"
    private static let fileBytes = 8
    /// A proposal's nonce has 24 bits for the run number, which allows a start every ten seconds for five years.
    static let numberMax: UInt32 = 0xff_ffff

    /// The bound on a directory's first run number. Directories start at different numbers, so that a replacement with
    /// the same node id does not repeat the old one's numbers. The replicated log may contain proposals from both.
    private static let firstMax: UInt64 = 1 << 22

    private static let advice = """
        Rebuild the node from its peers with mneme recover --from-peers URL --data-dir DIR. Without peers, make a new \
        directory from this one with mneme restore --from DIR --data-dir NEW
        """

    /// Durably increments and returns the run number. Throws if the file is damaged, or is missing although the log has
    /// been used, because a guess could repeat a number.
    /// - Parameter incarnation: the directory's random id. It determines the first number. Zero gives 1.
    public static func next(disk: any Disk, incarnation: UInt64 = 0) throws(DiskError) -> UInt32 {
        let last = try last(disk: disk, incarnation: incarnation)
        if try disk.exists(temporaryName) { try disk.remove(temporaryName) }
        let file = try disk.open(temporaryName, mode: .createNew)
        defer { file.close() }
        try file.write(encode(last + 1), atBytes: 0)
        try file.sync()
        try disk.rename(temporaryName, to: name)
        try disk.syncDirectory()
        return last + 1
    }

    /// Returns the last run number without changing anything. It throws in the same cases as `next`.
    public static func last(disk: any Disk, incarnation: UInt64 = 0) throws(DiskError) -> UInt32 {
        var last = UInt32(truncatingIfNeeded: incarnation % firstMax)
        if try !disk.exists(name) {
            try requireUnusedLog(disk)
        } else {
            let file = try disk.open(name, mode: .readOnly)
            defer { file.close() }
            let bytes = try file.read(atBytes: 0, count: fileBytes)
            guard bytes.count == fileBytes, let value = decode(bytes) else {
                throw DiskError(
                    .read, path: "\(disk.path)/\(name)", errorNumber: 0, message: "its checksum is wrong. " + advice)
            }
            last = value
        }
        guard last < numberMax else {
            throw DiskError(
                .read, path: "\(disk.path)/\(name)", errorNumber: 0, message: "all run numbers have been used")
        }
        return last
    }

    /// Throws if the log has been used. The counter is created before the log's first record, so it must exist by then.
    private static func requireUnusedLog(_ disk: any Disk) throws(DiskError) {
        guard try !isUnused(disk) else { return }
        throw DiskError(
            .read, path: "\(disk.path)/\(name)", errorNumber: 0,
            message:
                """
                it is missing, but the log has been used; without it, a command from an earlier run could be mistaken \
                for a new one. Restore the file, or move the data directory away and let the node rejoin with a new id
                """
        )
    }

    /// Returns true if nothing has been written to the log in this directory since it was created.
    public static func isUnused(_ disk: any Disk) throws(DiskError) -> Bool {
        for segment in try disk.list() where SegmentHeader.isSegmentName(segment) {
            let file = try disk.open(segment, mode: .readOnly)
            defer { file.close() }
            let bytes = try file.read(atBytes: 0, count: SegmentHeader.pageBytes + RecordHeader.encodedBytes)
            do throws(LogError) {
                let header = try SegmentHeader.decode(Array(bytes.prefix(SegmentHeader.pageBytes)), file: segment)
                let isEmpty = bytes.isZero(in: SegmentHeader.pageBytes..<bytes.count)
                guard header.sequence == 1, !header.isReset, isEmpty else { return false }
            } catch {
                // An unreadable segment may have been written to.
                return false
            }
        }
        return true
    }

    private static func number(_ value: UInt32) -> [UInt8] {
        (0..<4).map { UInt8(truncatingIfNeeded: value >> (8 * UInt32($0))) }
    }
    private static func encode(_ value: UInt32) -> [UInt8] {
        number(value) + number(Checksum.crc32c(number(value)))
    }
    private static func decode(_ bytes: [UInt8]) -> UInt32? {
        let value = bytes[0..<4].reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        return encode(value) == bytes ? value : nil
    }
}
