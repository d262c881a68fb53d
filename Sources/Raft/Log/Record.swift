// The types and binary layout of the records that follow a segment's header.
//
// A record body must never be interpreted before its checksum has been verified.

/// Raw values are part of the disk format.
enum RecordType: UInt8, Sendable, CaseIterable {
    /// Entries with ascending indexes, stored as they were replicated.
    case entries = 1
    /// Term, vote and commit hint, always in one record so that a crash cannot separate them (bug 1 in
    /// Tests/bug-catalogue.md).
    case hardState = 2
    /// Removes every entry at or above an index. As a record, a truncation is durable and is replayed in order with the
    /// entries (bugs 61, 66).
    case truncate = 3
    /// The log now begins after a position.
    case base = 4
    /// Marks everything before this record as durable, so that damage before it cannot be mistaken for a torn write.
    case mark = 5
}

/// A record before it is encoded.
enum LogRecord: Sendable {
    case entries(ArraySlice<Entry>)
    case hardState(HardState)
    case truncate(from: LogIndex)
    case base(LogPosition)
    case mark(durable: LogIndex)

    var type: RecordType {
        switch self {
        case .entries: .entries
        case .hardState: .hardState
        case .truncate: .truncate
        case .base: .base
        case .mark: .mark
        }
    }

    var bodyBytes: Int {
        switch self {
        case .entries(let entries): entries.reduce(0) { $0 + EntryBody.fixedBytes + $1.payload.count }
        case .hardState: HardStateBody.encodedBytes
        case .truncate: 0
        case .base: 16
        case .mark: 8
        }
    }

    /// Bytes on disk: header, body, padding to eight.
    var storedBytes: Int { RecordHeader.encodedBytes + RecordHeader.paddedBytes(body: bodyBytes) }

    /// The index stored in the record's header.
    var firstIndex: LogIndex {
        switch self {
        case .entries(let entries): entries.first?.index ?? .zero
        case .hardState(let state): state.commit
        case .truncate(let from): from
        case .base(let position): position.index.next
        case .mark(let durable): durable
        }
    }

    var count: Int {
        if case .entries(let entries) = self { entries.count } else { 0 }
    }

    /// The record's effect on the log's state.
    var effect: RecordEffect {
        switch self {
        case .entries(let entries):
            var runs: [TermRun] = []
            for entry in entries where runs.last?.term != entry.term {
                runs.append(TermRun(term: entry.term, first: entry.index))
            }
            return .entries(first: firstIndex, last: firstIndex.advanced(by: entries.count).previous, runs: runs)
        case .hardState(let state): return .hardState(state)
        case .truncate(let from): return .truncate(from: from)
        case .base(let position): return .base(position)
        case .mark: return .mark
        }
    }
}

/// A record's effect on the log's metadata, without payloads.
enum RecordEffect: Hashable, Sendable {
    case entries(first: LogIndex, last: LogIndex, runs: [TermRun])
    case hardState(HardState)
    case truncate(from: LogIndex)
    case base(LogPosition)
    case mark
}

/// The 48-byte header before each record body. Records start at multiples of eight bytes.
struct RecordHeader: Hashable, Sendable {
    static let encodedBytes = 48
    static let lastOfBatchFlag: UInt8 = 1

    var bodyBytes: UInt32
    /// The raw `RecordType`, so that an error can report an unknown type written by a later version.
    var type: UInt8
    /// Whether this record ends its batch (one write, one sync). A batch without such a record is incomplete and is not
    /// replayed.
    var isLastOfBatch: Bool
    var firstIndex: LogIndex
    var count: UInt32
    /// Bytes from the first record of the batch to this one. A valid record proves that everything before its batch
    /// was durable, because only one batch is in flight at a time.
    var batchOffsetBytes: UInt32
    /// The writer's term, for debugging only.
    var writerTerm: Term
    var bodyChecksum: UInt32
    /// The chain value: a checksum of this header, seeded with the previous record's chain value. It detects lost or
    /// duplicated records.
    var chain: UInt32

    /// The number of header bytes covered by the checksum chain.
    private static let chainedBytes = 36

    /// Encodes `header` into `bytes` at `offset`.
    ///
    /// - Parameters:
    ///   - fileOffset: the record's offset in the file, which the checksum covers.
    ///   - previousChain: the chain value of the previous record.
    /// - Returns: the chain value of this record.
    static func store(
        _ header: RecordHeader, into bytes: UnsafeMutableRawBufferPointer, at offset: Int, fileOffset: UInt64,
        previousChain: UInt32, seed: UInt32
    ) -> UInt32 {
        bytes.store(header.bodyBytes, at: offset)
        bytes[offset + 4] = header.type
        bytes[offset + 5] = header.isLastOfBatch ? lastOfBatchFlag : 0
        bytes.store(header.firstIndex.rawValue, at: offset + 8)
        bytes.store(header.count, at: offset + 16)
        bytes.store(header.batchOffsetBytes, at: offset + 20)
        bytes.store(header.writerTerm.rawValue, at: offset + 24)
        bytes.store(header.bodyChecksum, at: offset + 32)
        let chained = UnsafeRawBufferPointer(rebasing: bytes[offset..<(offset + chainedBytes)])
        let chain = chained.checksum(seed: previousChain)
        bytes.store(chain, at: offset + 36)
        bytes.store(UInt32(fileOffset / 8), at: offset + 40)
        let covered = UnsafeRawBufferPointer(rebasing: bytes[offset..<(offset + 44)])
        bytes.store(covered.checksum(seed: seed), at: offset + 44)
        return chain
    }

    /// Decodes the header at `offset`, or returns nil if the bytes are not a record of this file at this file offset.
    static func load(_ bytes: [UInt8], at offset: Int, fileOffset: UInt64, seed: UInt32) -> RecordHeader? {
        guard offset >= 0, offset + encodedBytes <= bytes.count else { return nil }
        // Do the cheap check first, because a search through damaged data calls this every eight bytes.
        guard bytes.loadUInt32(at: offset + 40) == UInt32(truncatingIfNeeded: fileOffset / 8) else { return nil }
        guard bytes.loadUInt32(at: offset + 44) == bytes.checksum(seed: seed, in: offset..<(offset + 44)) else {
            return nil
        }
        return RecordHeader(
            bodyBytes: bytes.loadUInt32(at: offset), type: bytes[offset + 4],
            isLastOfBatch: bytes[offset + 5] & lastOfBatchFlag != 0,
            firstIndex: LogIndex(bytes.loadUInt64(at: offset + 8)), count: bytes.loadUInt32(at: offset + 16),
            batchOffsetBytes: bytes.loadUInt32(at: offset + 20), writerTerm: Term(bytes.loadUInt64(at: offset + 24)),
            bodyChecksum: bytes.loadUInt32(at: offset + 32), chain: bytes.loadUInt32(at: offset + 36))
    }

    /// Whether the stored chain value follows from `previousChain`.
    func continues(_ previousChain: UInt32, bytes: [UInt8], at offset: Int) -> Bool {
        bytes.checksum(seed: previousChain, in: offset..<(offset + Self.chainedBytes)) == chain
    }

    var storedBytes: Int { Self.encodedBytes + Self.paddedBytes(body: Int(bodyBytes)) }

    /// Returns the body size padded to a multiple of eight. The padding is one to eight bytes: zeros followed by
    /// `endMark`. The record's part of its last sector is therefore never all zero, which distinguishes it from an
    /// unwritten sector.
    static func paddedBytes(body: Int) -> Int { (body + 8) & ~7 }
    /// The size of a record without a body.
    static let storedBytesMin = encodedBytes + paddedBytes(body: 0)
    static let endMark: UInt8 = 0xA5
}
