/// Flow control for one snapshot transfer: which bytes to send next, and when.
///
/// The window grows until the chunks in flight add about `queueingNanoseconds` to the round trip. That fills a link of
/// any rate and delay, and keeps heartbeats from waiting long behind chunks.
///
/// A timeout cannot tell a slow chunk from a lost one, so it sends only a probe: the first unacknowledged byte. The
/// probe follows the chunk on the connection. If the receiver stores it, the chunk was lost, and only then is it repeated.
struct SnapshotWindow {
    /// The window holds this many chunks, so that the link stays busy while one is stored and acknowledged.
    static let chunksMax = 4
    private static let chunkBytesMin = 16 << 10
    private static let queueingNanoseconds: UInt64 = 200_000_000

    private struct SentChunk {
        var end: UInt64
        var sentNanoseconds: UInt64
        var windowBytes: Int
    }

    private let totalBytes: UInt64
    private let chunkBytes: ClosedRange<Int>
    private var acknowledgedBytes: UInt64 = 0
    private var inFlight: [SentChunk] = []
    private var windowBytes: Int
    /// One until the first reply, which says where the receiver resumes.
    private var chunkCount = 1
    private var roundTripNanosecondsMin = UInt64.max
    /// The time of the last chunk, probe or progress.
    private var activeNanoseconds: UInt64 = 0
    private var hasProbed = false

    init(totalBytes: UInt64, chunkBytesMax: Int) {
        self.totalBytes = totalBytes
        chunkBytes = min(Self.chunkBytesMin, chunkBytesMax)...chunkBytesMax
        windowBytes = min(Self.chunksMax * Self.chunkBytesMin, chunkBytesMax)
    }

    /// The chunk that may be sent now, if any.
    var nextChunk: Range<UInt64>? {
        let start = inFlight.last?.end ?? acknowledgedBytes
        let count = min(max(windowBytes / chunkCount, chunkBytes.lowerBound), chunkBytes.upperBound)
        guard start < totalBytes, inFlight.count < chunkCount, start - acknowledgedBytes < windowBytes else {
            return nil
        }
        return start..<min(start + UInt64(count), totalBytes)
    }

    mutating func recordSent(_ chunk: Range<UInt64>, nowNanoseconds now: UInt64) {
        inFlight.append(SentChunk(end: chunk.upperBound, sentNanoseconds: now, windowBytes: windowBytes))
        activeNanoseconds = now
    }

    /// Returns a probe if one is due. Once all is stored, it makes the receiver repeat a final reply that was lost.
    mutating func takeProbe(afterNanoseconds interval: UInt64, nowNanoseconds now: UInt64) -> Range<UInt64>? {
        guard nextChunk == nil, activeNanoseconds &+ interval <= now else { return nil }
        activeNanoseconds = now
        hasProbed = true
        let end = min(acknowledgedBytes + 1, totalBytes)
        return (max(end, 1) - 1)..<end
    }

    mutating func acknowledge(_ reply: SnapshotReply, nowNanoseconds now: UInt64) {
        chunkCount = Self.chunksMax
        let offset = min(reply.nextOffsetBytes, totalBytes)
        // A lower offset is a delayed reply, or comes from a receiver that restarted. The latter repeats it to a probe.
        guard offset > acknowledgedBytes || (offset < acknowledgedBytes && hasProbed) else { return }
        if let position = inFlight.firstIndex(where: { $0.end == offset }) {
            resize(after: inFlight[position], nowNanoseconds: now)
            inFlight.removeSubrange(...position)
        } else {
            // The receiver has stored a probe or resumes an earlier transfer, so no chunk in flight fits.
            inFlight.removeAll()
            windowBytes = max(windowBytes / 2, chunkBytes.lowerBound)
        }
        acknowledgedBytes = offset
        activeNanoseconds = now
        hasProbed = false
    }

    /// Scales the window with which `chunk` was sent to the wanted round trip, but at most doubles it.
    private mutating func resize(after chunk: SentChunk, nowNanoseconds now: UInt64) {
        let roundTrip = max(now, chunk.sentNanoseconds + 1) - chunk.sentNanoseconds
        roundTripNanosecondsMin = min(roundTripNanosecondsMin, roundTrip)
        let factor = min(2, Double(roundTripNanosecondsMin + Self.queueingNanoseconds) / Double(roundTrip))
        let wanted = Int(Double(chunk.windowBytes) * factor)
        windowBytes = min(max(wanted, chunkBytes.lowerBound), chunkCount * chunkBytes.upperBound)
    }
}
