/// The size limits and disk space thresholds of the write-ahead log. No default may mean "unlimited".
public struct LogOptions: Sendable {
    /// Size of every new segment file, header page included. A multiple of 4096.
    public var segmentBytes: Int
    /// The size of a record body that fits into every segment and batch. An entry takes its payload plus 32 bytes.
    public var recordBytesMax: Int
    /// A record above `recordBytesMax` is accepted up to this size, and gets a segment that is enlarged to fit it.
    public var oversizedRecordBytesMax = 0
    /// Entries are split into records of about this size, so that reading one entry does not require verifying
    /// megabytes.
    public var recordBytesTarget: Int
    /// The maximum size of a write covered by one sync, and therefore of the region that an interrupted write can
    /// damage.
    public var batchBytesMax: Int
    /// The distance between two offsets in the in-memory read index.
    public var readIndexSpacingBytes: Int
    /// The number of preallocated segments, from 0 to 8, beyond the one spare that is always kept ready as the next
    /// segment. They let the node persist votes and accepted entries when another process fills the disk. Each takes
    /// `segmentBytes`.
    public var reserveSegments: Int
    /// The low watermark: the node rejects new entries when the log's file system has less free space. nil means four
    /// segments. It must cover the log, state machine and checkpoint space needed by entries that are already accepted.
    public var storageLowBytes: UInt64?
    /// The resume watermark: the node accepts entries again when this much is free and all spare segments are
    /// allocated. nil means 1.5 times the low watermark. The gap between the two prevents flapping.
    public var storageResumeBytes: UInt64?
    /// With less free space, the node releases what it retains only as an optimization. nil means one segment more
    /// than the resume watermark.
    public var storageShortBytes: UInt64?
    /// Free space is checked whenever this many bytes have been written, and also once a second.
    public var storageCheckBytes: Int
    /// The approximate maximum size of the entries that a compaction retains for lagging followers. Each start
    /// reads and verifies them.
    public var keepBytesMax: UInt64 = 256 << 20
    /// Generates the salt for each new segment. The salt is not secret and only needs to differ between files.
    public var makeSalt: @Sendable () -> UInt64

    public init(
        segmentBytes: Int = 64 << 20, recordBytesMax: Int = 8 << 20, recordBytesTarget: Int = 256 << 10,
        batchBytesMax: Int = 16 << 20, readIndexSpacingBytes: Int = 16 << 10, reserveSegments: Int = 1,
        storageLowBytes: UInt64? = nil, storageResumeBytes: UInt64? = nil, storageCheckBytes: Int = 4 << 20,
        makeSalt: @escaping @Sendable () -> UInt64 = {
            var generator = SystemRandomNumberGenerator()
            return generator.next()
        }
    ) {
        self.segmentBytes = segmentBytes
        self.recordBytesMax = recordBytesMax
        self.recordBytesTarget = recordBytesTarget
        self.batchBytesMax = batchBytesMax
        self.readIndexSpacingBytes = readIndexSpacingBytes
        self.reserveSegments = reserveSegments
        self.storageLowBytes = storageLowBytes
        self.storageResumeBytes = storageResumeBytes
        self.storageCheckBytes = storageCheckBytes
        self.makeSalt = makeSalt
    }

    /// Returns the size of a new segment whose first batch has `batchBytes`.
    func segmentBytes(holding batchBytes: Int) -> Int {
        let page = SegmentHeader.pageBytes
        return max(segmentBytes, page + (batchBytes + page - 1) / page * page)
    }

    /// The effective low watermark.
    public var lowMarkBytes: UInt64 { storageLowBytes ?? 4 * UInt64(max(0, segmentBytes)) }
    /// The effective resume watermark.
    public var resumeMarkBytes: UInt64 { storageResumeBytes ?? max(lowMarkBytes, min(lowMarkBytes, 1 << 50) / 2 * 3) }

    /// - Throws: `LogError.invalidOptions` naming the option and its limit.
    func validate() throws(LogError) {
        func require(_ holds: Bool, _ reason: @autoclosure () -> String) throws(LogError) {
            if !holds { throw .invalidOptions(reason: reason()) }
        }
        try require(
            segmentBytes % SegmentHeader.pageBytes == 0 && segmentBytes >= 2 * SegmentHeader.pageBytes,
            "segmentBytes (\(segmentBytes)) must be a multiple of \(SegmentHeader.pageBytes) and at least twice that")
        try require(
            segmentBytes <= 1 << 30, "segmentBytes (\(segmentBytes)) must not exceed \(1 << 30)")
        try require(
            recordBytesMax >= 64 && recordBytesMax + RecordHeader.encodedBytes <= batchBytesMax,
            """
            recordBytesMax (\(recordBytesMax)) must be at least 64, and at least 48 less than batchBytesMax \
            (\(batchBytesMax))
            """
        )
        try require(
            recordBytesMax + RecordHeader.encodedBytes + 8 <= segmentBytes - SegmentHeader.pageBytes,
            "recordBytesMax (\(recordBytesMax)) does not fit into a segment of \(segmentBytes) bytes")
        try require(
            recordBytesTarget > 0 && readIndexSpacingBytes > 0,
            "recordBytesTarget and readIndexSpacingBytes must be positive")
        try require(
            (0...8).contains(reserveSegments), "reserveSegments (\(reserveSegments)) must be 0 to 8")
        try require(
            lowMarkBytes <= 1 << 50 && resumeMarkBytes <= 1 << 50 && resumeMarkBytes >= lowMarkBytes,
            """
            storageResumeBytes (\(resumeMarkBytes)) must not be less than storageLowBytes (\(lowMarkBytes)), and neither \
            may exceed \(UInt64(1) << 50)
            """
        )
        try require(storageCheckBytes > 0, "storageCheckBytes (\(storageCheckBytes)) must be positive")
    }
}
