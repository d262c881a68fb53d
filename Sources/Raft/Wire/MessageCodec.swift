/// The binary encoding of `Message`, which is the body of every frame after the handshake. See
/// `docs/internals/wire-format.md`.
///
/// Fields are little-endian and fixed-width, so the size is known before encoding and payloads are copied once. The
/// codec leaves semantic checks (contiguity, terms) to the core. It accepts only one encoding of each value and must
/// not crash on any input.
public enum MessageCodec {
    /// The layout of the messages below.
    public static let version: UInt8 = 8
    /// Longest snapshot digest that can be carried (SHA-256 has 32, SHA-512 has 64).
    public static let digestBytesMax = 64

    /// Type, version, from, to, term, incarnation.
    static let headerBytes = 34
    /// Index, term, kind, origin, nonce, payload length.
    static let entryFixedBytes = 37
    /// Origin, nonce, kind, payload length.
    static let proposalFixedBytes = 21
    static let proposalIDBytes = 16
    static let positionBytes = 16
    /// Id, cause.
    static let stalledMemberBytes = 9
    static let nodePairBytes = 16
    /// Index, digest prefix.
    private static let stateBytes = 16
    /// Two delays, stall, resignation.
    private static let workReportBytes = 10

    /// First byte of a message. Numbers are never reused; 0xF0 and above are control frames.
    enum MessageType: UInt8 {
        case preVoteRequest = 1
        case preVoteReply = 2
        case voteRequest = 3
        case voteReply = 4
        case append = 5
        case appendReply = 6
        case heartbeat = 7
        case heartbeatReply = 8
        case forward = 9
        case forwardRefused = 10
        case readRequest = 11
        case readReply = 12
        case snapshotChunk = 13
        case snapshotReply = 14
        case timeoutNow = 15
        case transferRequest = 16
    }

    /// Exact size of the encoded message.
    public static func encodedBytes(_ message: Message) -> Int {
        headerBytes + bodyBytes(message.body)
    }

    /// Returns the size of the whole frame, after checking the message against the size limits.
    ///
    /// - Throws: `.frameTooLarge` or `.fieldTooLong`.
    public static func frameBytes(
        _ message: Message, bodyBytesMax: Int = Frame.defaultBodyBytesMax
    ) throws(WireError) -> Int {
        if case .snapshotChunk(let chunk) = message.body, chunk.fileDigest.count > digestBytesMax {
            throw .fieldTooLong(
                field: "snapshotChunk.fileDigest", bytes: chunk.fileDigest.count, bytesMax: digestBytesMax)
        }
        let size = encodedBytes(message)
        guard size <= bodyBytesMax else { throw .frameTooLarge(bytes: size, bytesMax: bodyBytesMax) }
        return Frame.headerBytes + size
    }

    /// Encodes a message as a frame into memory of exactly `frameBytes` bytes.
    public static func encodeFrame(_ message: Message, into frame: UnsafeMutableRawBufferPointer) {
        encode(message, into: UnsafeMutableRawBufferPointer(rebasing: frame[Frame.headerBytes...]))
        Frame.seal(frame)
    }

    /// Encodes a message as a complete frame.
    ///
    /// - Throws: `.frameTooLarge` or `.fieldTooLong`.
    public static func frame(
        _ message: Message, bodyBytesMax: Int = Frame.defaultBodyBytesMax
    ) throws(WireError) -> [UInt8] {
        let size = try frameBytes(message, bodyBytesMax: bodyBytesMax)
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, initialized in
            encodeFrame(message, into: UnsafeMutableRawBufferPointer(buffer))
            initialized = size
        }
    }

    /// Encodes a message without a frame header.
    ///
    /// - Throws: `.frameTooLarge` (at `Frame.largestBodyBytesMax`) or `.fieldTooLong`.
    public static func encode(_ message: Message) throws(WireError) -> [UInt8] {
        _ = try frameBytes(message, bodyBytesMax: Frame.largestBodyBytesMax)
        return bytes(of: message)
    }

    /// Encodes a message that `frameBytes` has accepted, without a frame header.
    static func bytes(of message: Message) -> [UInt8] {
        let size = encodedBytes(message)
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, initialized in
            encode(message, into: UnsafeMutableRawBufferPointer(buffer))
            initialized = size
        }
    }

    private static func bodyBytes(_ body: MessageBody) -> Int {
        switch body {
        case .preVoteRequest, .voteRequest: return positionBytes + 1
        case .preVoteReply, .voteReply: return 1
        case .append(let request):
            var total = positionBytes + 8 + 4 + request.entries.count * entryFixedBytes
            for entry in request.entries { total += entry.payload.count }
            return total
        case .appendReply(let reply):
            switch reply.result {
            case .matched: return 1 + 8
            case .conflict: return 1 + 8 + positionBytes + 8
            }
        case .heartbeat(let heartbeat):
            let silentBytes = 1 + (heartbeat.silentMembers.map { 4 + 8 * $0.count } ?? 0)
            let stalledBytes = 4 + stalledMemberBytes * heartbeat.stalledMembers.count
            let pairBytes = 4 + nodePairBytes * heartbeat.disconnectedPairs.count
            return 8 + 8 + 8 + stateBytes + 8 + silentBytes + stalledBytes + pairBytes + 8
        case .heartbeatReply(let reply):
            let peerBytes = 4 + 8 * reply.disconnectedPeers.count
            return 8 + 2 + 8 + 1 + 8 + stateBytes + workReportBytes + peerBytes
        case .forward(let request):
            var total = 4 + request.proposals.count * proposalFixedBytes
            for proposal in request.proposals { total += proposal.payload.count }
            return total
        case .forwardRefused(let refusal): return 1 + 4 + refusal.proposals.count * proposalIDBytes
        case .readRequest: return 8
        case .readReply(let reply): return 8 + 1 + (reply.index == nil ? 0 : 8)
        case .snapshotChunk(let chunk):
            return positionBytes + 8 + 8 + 8 + 4 + 1 + chunk.fileDigest.count + 2 + 4 + chunk.bytes.count
        case .snapshotReply: return 8 + 8 + 1 + 1
        case .timeoutNow: return 0
        case .transferRequest(let target): return 1 + (target == nil ? 0 : 8)
        }
    }
}
