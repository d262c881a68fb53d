/// Keeps a sender of protocol version 7 or lower from flooding a slow link.
///
/// Such a sender repeats the requested chunk of 512 KiB every second, even while it is still being sent. So when a chunk
/// is late, the receiver requests the file's last byte instead, which is cheap to repeat. That byte follows the chunk on
/// the connection. If it arrives first, the chunk was lost.
struct LegacySnapshotPacing: Equatable {
    /// Leaves the sender time to read the chunk, and still reaches it before it repeats the chunk.
    private static let lateNanoseconds: UInt64 = 500_000_000

    private var requestedNanoseconds: UInt64?
    private var isPaused = false

    /// Returns true if the last byte is to be requested now. Call it on each tick while a chunk is awaited.
    mutating func startsPause(nowNanoseconds now: UInt64) -> Bool {
        let requested = requestedNanoseconds ?? now
        requestedNanoseconds = requested
        guard !isPaused, requested &+ Self.lateNanoseconds <= now else { return false }
        isPaused = true
        return true
    }

    /// Returns the offset to request, if any, after another chunk than the one at `awaited` has arrived.
    mutating func offset(afterUnwanted chunk: SnapshotChunk, awaited: UInt64, lastByte: UInt64) -> UInt64? {
        guard isPaused else { return nil }
        guard chunk.offsetBytes == lastByte else { return lastByte }
        self = LegacySnapshotPacing()
        return awaited
    }
}
