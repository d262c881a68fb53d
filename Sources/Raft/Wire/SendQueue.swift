/// The messages that wait for one peer's connection, ordered so that large entries do not delay heartbeats.
///
/// Messages leave in the order in which they were added, unless more than one fragment's worth is waiting. Then the
/// short messages that keep a leader in office and serve reads overtake the others. Raft tolerates any order.
///
/// The kernel takes only 128 KiB of unsent data (`TCP_NOTSENT_LOWAT`), so the backlog stays here. To avoid sending a
/// large entry twice, the leader waits one more election timeout for each 32 KiB in flight, and a probe carries at most
/// 64 KiB.
///
/// The core's thread is not held up either: checksums and TLS work on one write at a time, and compression and the log
/// run on other threads. What remains is one copy of the entry for each message that is sent or received.
public struct SendQueue {
    /// The next frame to send.
    public struct Outgoing {
        fileprivate enum Content {
            case message(Message)
            case fragment(Fragment)
        }
        fileprivate let content: Content
        public let frameBytes: Int
        /// False for every fragment but the last of its message.
        public let endsMessage: Bool

        /// Encodes the frame into memory of exactly `frameBytes` bytes.
        public func encode(into frame: UnsafeMutableRawBufferPointer) {
            switch content {
            case .message(let message): MessageCodec.encodeFrame(message, into: frame)
            case .fragment(let fragment): fragment.encodeFrame(into: frame)
            }
        }
    }

    private typealias Waiting = (message: Message, frameBytes: Int)

    /// A first-in, first-out list that releases a message as soon as it is removed.
    private struct Lane {
        private var newestLast: [Waiting] = []
        private var oldestLast: [Waiting] = []
        private(set) var bytes = 0
        var count: Int { newestLast.count + oldestLast.count }

        mutating func append(_ waiting: Waiting) {
            newestLast.append(waiting)
            bytes += waiting.frameBytes
        }

        mutating func popFirst() -> Waiting? {
            if oldestLast.isEmpty {
                swap(&oldestLast, &newestLast)
                oldestLast.reverse()
            }
            bytes -= oldestLast.last?.frameBytes ?? 0
            return oldestLast.popLast()
        }
    }

    private let messageBytesMax: Int
    private let bytesMax: Int
    private var overtaking = Lane()
    private var ordered = Lane()
    /// The next fragment of the message that is partly sent, and that message's term.
    private var partial: (fragment: Fragment, term: Term)?
    private var splitMessages: UInt32 = 0
    /// The newest heartbeat or heartbeat reply. It is repeated between fragments, because a proxy may accept megabytes
    /// at once and deliver them slowly, and a new heartbeat could not overtake those.
    private var heartbeat: Waiting?
    private var isHeartbeatDue = false
    /// The term below which no message is waiting.
    private var oldestTerm = Term.zero

    /// - Parameter bytesMax: The limit for the overtaking messages, and separately for the others.
    public init(messageBytesMax: Int = Frame.defaultBodyBytesMax, bytesMax: Int = .max) {
        self.messageBytesMax = messageBytesMax
        self.bytesMax = bytesMax
    }

    public var count: Int { overtaking.count + ordered.count + (partial == nil ? 0 : 1) }
    public var bytes: Int { overtaking.bytes + orderedBytes }
    /// Whether enough is waiting for messages to overtake.
    public var hasBacklog: Bool { orderedBytes > Fragment.dataBytesMax }
    private var orderedBytes: Int {
        ordered.bytes + (partial.map { $0.fragment.message.count - $0.fragment.offset } ?? 0)
    }

    /// Adds a message, and returns how many were dropped: this one if the queue is full, or those that it made obsolete.
    public mutating func add(_ message: Message) throws(WireError) -> Int {
        let frameBytes = try MessageCodec.frameBytes(message, bodyBytesMax: messageBytesMax)
        var message = message
        var overtakes = hasBacklog
        if message.term != heartbeat?.message.term { heartbeat = nil }
        switch message.body {
        case .heartbeat(var body):
            // Ahead of its place, it must not announce entries that are still waiting, or they would count as lost.
            body.sent = .zero
            var early = message
            early.body = .heartbeat(body)
            heartbeat = (early, frameBytes)
            if overtakes { message = early }
        case .heartbeatReply: heartbeat = (message, frameBytes)
        case .append, .forward, .snapshotChunk, .timeoutNow: overtakes = false
        case .preVoteRequest, .preVoteReply, .voteRequest, .voteReply, .appendReply, .forwardRefused, .readRequest,
            .readReply, .snapshotReply, .transferRequest:
            break
        }
        // An empty lane accepts any message, so that a low limit cannot block a large one forever.
        let laneBytes = overtakes ? overtaking.bytes : orderedBytes
        guard laneBytes == 0 || laneBytes + frameBytes <= bytesMax else { return 1 }
        guard overtakes else {
            ordered.append((message, frameBytes))
            return 0
        }
        overtaking.append((message, frameBytes))
        switch message.body {
        case .preVoteRequest, .preVoteReply: return 0  // The sender has not entered their term.
        default: return dropOrdered(before: message.term)
        }
    }

    /// Drops the messages of earlier terms, which the receiver would reject after a message of `term`.
    private mutating func dropOrdered(before term: Term) -> Int {
        guard term > oldestTerm else { return 0 }
        oldestTerm = term
        let before = count
        if let current = partial, current.term < term { partial = nil }
        var kept = Lane()
        while let waiting = ordered.popFirst() { if waiting.message.term >= term { kept.append(waiting) } }
        ordered = kept
        return before - count
    }

    /// Removes and returns the next frame, or nil if nothing is waiting.
    public mutating func next() -> Outgoing? {
        if let waiting = overtaking.popFirst() { return whole(waiting) }
        if partial == nil {
            guard let waiting = ordered.popFirst() else { return nil }
            guard waiting.frameBytes > Fragment.dataBytesMax else { return whole(waiting) }
            splitMessages &+= 1
            let encoded = MessageCodec.bytes(of: waiting.message)
            partial = (Fragment(number: splitMessages, message: encoded), waiting.message.term)
            isHeartbeatDue = false
        }
        guard let (fragment, term) = partial else { return nil }
        if isHeartbeatDue, let heartbeat, heartbeat.message.term == term {
            isHeartbeatDue = false
            return whole(heartbeat)
        }
        isHeartbeatDue = true
        let isLast = fragment.offset + fragment.dataBytes == fragment.message.count
        if isLast { partial = nil } else { partial?.fragment.offset += fragment.dataBytes }
        return Outgoing(content: .fragment(fragment), frameBytes: fragment.frameBytes, endsMessage: isLast)
    }

    private func whole(_ waiting: Waiting) -> Outgoing {
        Outgoing(content: .message(waiting.message), frameBytes: waiting.frameBytes, endsMessage: true)
    }
}
