/// Encodes the records of one group commit into a single buffer for one write call.
///
/// The size is known in advance, so the buffer never grows during encoding.
struct RecordBatch {
    private(set) var records: [LogRecord] = []
    private(set) var storedBytes = 0

    var isEmpty: Bool { records.isEmpty }

    mutating func add(_ record: LogRecord) {
        records.append(record)
        storedBytes += record.storedBytes
    }

    struct Encoded {
        var bytes: [UInt8]
        /// The file offset of each record.
        var offsets: [UInt64]
        /// The last record's value in the checksum chain (`RecordHeader.chain`).
        var chain: UInt32
    }

    /// Encodes the batch and computes its checksums.
    ///
    /// - Parameters:
    ///   - offset: the offset in the segment file at which the batch will be written.
    ///   - chain: the chain value of the previous record.
    ///   - seed: the segment's checksum seed.
    ///   - writerTerm: the writer's term, for debugging only.
    func encode(atBytes offset: UInt64, chain: UInt32, seed: UInt32, writerTerm: Term) -> Encoded {
        var offsets: [UInt64] = []
        offsets.reserveCapacity(records.count)
        var chain = chain
        var bytes = [UInt8](repeating: 0, count: storedBytes)
        bytes.withUnsafeMutableBytes { buffer in
            var cursor = 0
            for (number, record) in records.enumerated() {
                let bodyStart = cursor + RecordHeader.encodedBytes
                let bodyEnd = Self.store(record, into: buffer, at: bodyStart)
                let next = bodyStart + RecordHeader.paddedBytes(body: bodyEnd - bodyStart)
                buffer[next - 1] = RecordHeader.endMark
                // The checksum includes the padding, so that every byte of a batch is covered.
                let body = UnsafeRawBufferPointer(rebasing: buffer[bodyStart..<next])
                let header = RecordHeader(
                    bodyBytes: UInt32(bodyEnd - bodyStart), type: record.type.rawValue,
                    isLastOfBatch: number == records.count - 1, firstIndex: record.firstIndex,
                    count: UInt32(record.count), batchOffsetBytes: UInt32(cursor), writerTerm: writerTerm,
                    bodyChecksum: body.checksum(seed: seed), chain: 0)
                let fileOffset = offset + UInt64(cursor)
                chain = RecordHeader.store(
                    header, into: buffer, at: cursor, fileOffset: fileOffset, previousChain: chain, seed: seed)
                offsets.append(fileOffset)
                cursor = next
            }
        }
        return Encoded(bytes: bytes, offsets: offsets, chain: chain)
    }

    private static func store(_ record: LogRecord, into buffer: UnsafeMutableRawBufferPointer, at start: Int) -> Int {
        switch record {
        case .entries(let entries):
            var cursor = start
            for entry in entries { cursor = EntryBody.store(entry, into: buffer, at: cursor) }
            return cursor
        case .hardState(let state):
            HardStateBody.store(state, into: buffer, at: start)
            return start + HardStateBody.encodedBytes
        case .truncate:
            return start
        case .base(let position):
            buffer.store(position.index.rawValue, at: start)
            buffer.store(position.term.rawValue, at: start + 8)
            return start + 16
        case .mark(let durable):
            buffer.store(durable.rawValue, at: start)
            return start + 8
        }
    }
}
