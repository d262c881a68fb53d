// Scans a segment up to the first invalid record and describes the data at that point.
//
// The scanner only distinguishes valid records from other bytes. `RecoveryTable` decides what an invalid record means.

struct ScannedRecord: Sendable {
    var offset: UInt64
    var header: RecordHeader
    var effect: RecordEffect
    /// The body inside the scanned bytes.
    var body: Range<Int>
}

struct SegmentScan: Sendable {
    /// Records of batches that are complete.
    var records: [ScannedRecord] = []
    /// Valid records of a batch whose end is missing.
    var openRecords: [ScannedRecord] = []
    /// Just after the last complete batch.
    var endOffset = UInt64(SegmentHeader.pageBytes)
    /// Where the last complete batch begins; equal to `endOffset` when there is none.
    var lastBatchOffset = UInt64(SegmentHeader.pageBytes)
    /// The checksum chain's value (`RecordHeader.chain`) after the last complete batch.
    var chain: UInt32
    /// The offset just after the last valid record.
    var stopOffset = UInt64(SegmentHeader.pageBytes)
    /// Why the scan stopped, for the error message.
    var stopReason = ""
    /// Set if a record has valid checksums but an invalid body, which an interrupted write cannot cause.
    var violation: BodyViolation?
    /// Everything from `stopOffset` to the end of the file is zero.
    var isZeroToEnd = false
    /// Just after the last byte of the file that is not zero.
    var dirtyEndOffset: UInt64 = 0
    /// Whether a valid record of a later batch follows `stopOffset`.
    var hasLaterBatch = false
    /// Whether a whole 512-byte sector overlapping the first invalid record is still zero, as it was before the batch.
    var hasUnwrittenSector = false
    /// The first invalid record lacks its final nonzero byte (`RecordHeader.endMark`), and only zeros follow.
    var isCutShort = false

    var hasOpenBatch: Bool { !openRecords.isEmpty }
}

struct SegmentScanner {
    static let sectorBytes = 512

    let bytes: [UInt8]
    let header: SegmentHeader
    private let seed: UInt32

    /// - Parameter bytes: the whole file.
    init(bytes: [UInt8], header: SegmentHeader) {
        self.bytes = bytes
        self.header = header
        self.seed = header.checksumSeed
    }

    func scan() -> SegmentScan {
        var scan = SegmentScan(chain: header.previousChain)
        var chain = header.previousChain
        var offset = SegmentHeader.pageBytes
        var stopExtent = RecordHeader.encodedBytes
        // The minimum length of the invalid record. Set only if a short write could explain why it is invalid.
        var cutBytes: Int?
        while true {
            guard let record = RecordHeader.load(bytes, at: offset, fileOffset: UInt64(offset), seed: seed) else {
                scan.stopReason = "there is no valid record header at this offset"
                cutBytes = RecordHeader.storedBytesMin
                break
            }
            let body =
                (offset + RecordHeader.encodedBytes)..<(offset + RecordHeader.encodedBytes + Int(record.bodyBytes))
            let end = offset + record.storedBytes
            guard end <= bytes.count else {
                scan.stopReason = "the record would reach beyond the end of the file"
                break
            }
            stopExtent = record.storedBytes
            guard record.continues(chain, bytes: bytes, at: offset) else {
                scan.stopReason =
                    "the record does not continue the checksum chain: an earlier record was lost or duplicated"
                break
            }
            guard UInt64(record.batchOffsetBytes) + scan.endOffset == UInt64(offset) else {
                scan.stopReason = "the record's batch offset does not match the batch that contains it"
                break
            }
            guard bytes.checksum(seed: seed, in: body.lowerBound..<end) == record.bodyChecksum else {
                scan.stopReason = "the checksum of the record's body does not match"
                cutBytes = record.storedBytes
                break
            }
            do throws(BodyViolation) {
                let effect = try RecordBody.effect(bytes, in: body, header: record)
                scan.openRecords.append(
                    ScannedRecord(offset: UInt64(offset), header: record, effect: effect, body: body))
            } catch {
                scan.violation = error
                scan.stopReason = error.reason
                break
            }
            chain = record.chain
            offset = end
            stopExtent = RecordHeader.encodedBytes
            if record.isLastOfBatch {
                scan.records.append(contentsOf: scan.openRecords)
                scan.openRecords.removeAll(keepingCapacity: true)
                scan.lastBatchOffset = scan.endOffset
                scan.endOffset = UInt64(end)
                scan.chain = chain
            }
        }
        scan.stopOffset = UInt64(offset)
        describeStop(&scan, extent: stopExtent, cutBytes: cutBytes)
        return scan
    }

    private func describeStop(_ scan: inout SegmentScan, extent: Int, cutBytes: Int?) {
        let stop = Int(scan.stopOffset)
        scan.dirtyEndOffset = UInt64(dirtyEnd(from: stop))
        scan.isZeroToEnd = scan.dirtyEndOffset <= scan.stopOffset
        guard !scan.isZeroToEnd || scan.hasOpenBatch else { return }
        let batch = Int(scan.endOffset)
        // A completely written record still has a nonzero end mark after any single bit flip.
        if let cutBytes { scan.isCutShort = scan.dirtyEndOffset < scan.stopOffset + UInt64(cutBytes) }
        scan.hasUnwrittenSector = hasUnwrittenSector(stop..<min(bytes.count, stop + extent), batchStart: batch)
        scan.hasLaterBatch = hasLaterBatch(from: stop + 8, to: Int(scan.dirtyEndOffset), batchStart: batch)
    }

    /// Returns the offset just after the last nonzero byte, or `start` if all bytes from `start` on are zero.
    private func dirtyEnd(from start: Int) -> Int {
        var end = bytes.count
        while end > start {
            let chunk = max(start, end - 64 * 1024)
            if bytes.isZero(in: chunk..<end) {
                end = chunk
                continue
            }
            while end > chunk, bytes[end - 1] == 0 { end -= 1 }
            return end
        }
        return start
    }

    /// Returns true if a sector overlapping `range` is zero from the start of the batch on. The file is zero-filled in
    /// advance, so such a sector was never written. An intact record looks like this only if its payload contains 512
    /// zeros.
    private func hasUnwrittenSector(_ range: Range<Int>, batchStart: Int) -> Bool {
        var sector = range.lowerBound / Self.sectorBytes * Self.sectorBytes
        while sector < range.upperBound {
            let share = max(sector, batchStart)..<min(sector + Self.sectorBytes, bytes.count)
            if bytes.isZero(in: share) { return true }
            sector += Self.sectorBytes
        }
        return false
    }

    private func hasLaterBatch(from start: Int, to end: Int, batchStart: Int) -> Bool {
        var offset = start
        while offset + RecordHeader.encodedBytes <= end {
            if let record = RecordHeader.load(bytes, at: offset, fileOffset: UInt64(offset), seed: seed),
                offset - Int(record.batchOffsetBytes) > batchStart
            {
                return true
            }
            offset += 8
        }
        return false
    }
}
