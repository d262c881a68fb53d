/// The first page of a segment file, with the segment's position in the log and its checksum salt.
///
/// The page never changes after the file gets its final name. It is authoritative; the file name repeats two of its
/// fields only for readability, and may disagree with it (bug 65 in Tests/bug-catalogue.md).
struct SegmentHeader: Hashable, Sendable {
    /// Grows by one from segment to segment, without gaps.
    var sequence: UInt64
    /// Seeds every checksum in the segment, so that stale bytes from another file never look valid.
    var salt: UInt64
    var identity: LogIdentity
    /// The last entry before this segment.
    var previous: LogPosition
    /// The log's base when the segment was created. Everything at or before it is in the state machine.
    var base: LogPosition
    var hardState: HardState
    /// The checksum chain's value (`RecordHeader.chain`) at the last record before this segment.
    var previousChain: UInt32
    /// Whether an installed snapshot replaced the whole log, which makes all earlier segments obsolete.
    var isReset: Bool
    /// Size of the file, this page included.
    var segmentBytes: UInt64
    /// Largest write made durable by one sync in this segment.
    var batchBytesMax: UInt64

    var firstIndex: LogIndex { previous.index.next }
    /// Start value of every checksum in the segment.
    var checksumSeed: UInt32 { Self.checksumSeed(salt: salt) }

    static let pageBytes = 4096
    static let formatVersion: UInt32 = 1
    private static let magic: UInt64 = 0x4C41_5745_4D45_4E4D  // "MNEMEWAL"
    private static let resetFlag: UInt32 = 1
    private static let checksumOffset = pageBytes - 4
    private static let sizeMax: UInt64 = 1 << 40

    static func checksumSeed(salt: UInt64) -> UInt32 {
        withUnsafeBytes(of: salt.littleEndian) { $0.checksum(seed: 0) }
    }

    /// The name of the segment's file. Recovery relies on the header, never on the name.
    var fileName: String {
        "wal-\(padded(sequence))-\(padded(firstIndex.rawValue)).log"
    }

    private func padded(_ value: UInt64) -> String {
        let digits = String(value)
        return String(repeating: "0", count: max(0, 16 - digits.count)) + digits
    }

    static func isSegmentName(_ name: String) -> Bool { name.hasPrefix("wal-") && name.hasSuffix(".log") }

    func encode() -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: Self.pageBytes)
        bytes.withUnsafeMutableBytes { page in
            page.store(Self.magic, at: 0)
            page.store(Self.formatVersion, at: 8)
            page.store(isReset ? Self.resetFlag : 0, at: 12)
            page.store(sequence, at: 16)
            page.store(salt, at: 24)
            for (offset, byte) in identity.clusterID.enumerated() { page[32 + offset] = byte }
            page.store(identity.nodeID.rawValue, at: 48)
            page.store(identity.incarnation, at: 56)
            page.store(previous.index.rawValue, at: 64)
            page.store(previous.term.rawValue, at: 72)
            page.store(base.index.rawValue, at: 80)
            page.store(base.term.rawValue, at: 88)
            HardStateBody.store(hardState, into: page, at: 96)
            page.store(segmentBytes, at: 128)
            page.store(batchBytesMax, at: 136)
            page.store(previousChain, at: 144)
        }
        let checksum = bytes.checksum(seed: checksumSeed, in: 0..<Self.checksumOffset)
        bytes.withUnsafeMutableBytes { $0.store(checksum, at: Self.checksumOffset) }
        return bytes
    }

    /// - Parameter bytes: the first page of the file `name`.
    /// - Throws: `LogError.corrupt` or `.unsupportedVersion`, naming the file.
    static func decode(_ bytes: [UInt8], file name: String) throws(LogError) -> SegmentHeader {
        func corrupt(_ reason: String) -> LogError {
            .corrupt(file: name, offsetBytes: 0, index: nil, reason: reason)
        }
        guard bytes.count == pageBytes else {
            throw corrupt("the file has only \(bytes.count) bytes, less than a segment header")
        }
        guard !bytes.isZero(in: 0..<pageBytes) else { throw corrupt("the segment header is all zeros") }
        guard bytes.loadUInt64(at: 0) == magic else {
            throw corrupt("it does not start with the magic number of a log segment")
        }
        let version = bytes.loadUInt32(at: 8)
        guard version == formatVersion else {
            throw .unsupportedVersion(file: name, version: version, supported: formatVersion)
        }
        let salt = bytes.loadUInt64(at: 24)
        let checksum = bytes.checksum(seed: checksumSeed(salt: salt), in: 0..<checksumOffset)
        guard checksum == bytes.loadUInt32(at: checksumOffset) else {
            throw corrupt("the checksum of the segment header does not match")
        }
        guard let hardState = HardStateBody.load(bytes, at: 96) else {
            throw corrupt("the hard state in the segment header has an unknown vote flag")
        }
        let header = SegmentHeader(
            sequence: bytes.loadUInt64(at: 16), salt: salt,
            identity: LogIdentity(
                clusterID: Array(bytes[32..<48]), nodeID: NodeID(bytes.loadUInt64(at: 48)),
                incarnation: bytes.loadUInt64(at: 56)),
            previous: LogPosition(
                index: LogIndex(bytes.loadUInt64(at: 64)), term: Term(bytes.loadUInt64(at: 72))),
            base: LogPosition(index: LogIndex(bytes.loadUInt64(at: 80)), term: Term(bytes.loadUInt64(at: 88))),
            hardState: hardState, previousChain: bytes.loadUInt32(at: 144),
            isReset: bytes.loadUInt32(at: 12) & resetFlag != 0,
            segmentBytes: bytes.loadUInt64(at: 128), batchBytesMax: bytes.loadUInt64(at: 136))
        let largest = max(header.segmentBytes, header.batchBytesMax)
        let indexes = max(header.previous.index, hardState.commit)
        guard largest <= sizeMax, indexes <= LogIndex.storedMax, header.base.index <= header.previous.index else {
            throw corrupt("the segment header has out-of-range sizes or indexes")
        }
        return header
    }
}
