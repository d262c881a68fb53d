/// The leader's replication state for one peer: the match and next indexes and the in-flight window.
///
/// `match` never decreases within a term. Every wait has a timeout, so that a stalled follower cannot block the
/// pipeline (bug 39 in Tests/bug-catalogue.md).
public struct Progress: Hashable, Sendable {
    /// How the leader is currently replicating to the peer.
    public enum State: String, Sendable {
        /// The last matching index is unknown, so the leader sends one message at a time.
        case probe
        /// The logs match, so the leader pipelines messages without waiting for responses.
        case replicate
        /// Entries for the peer are being read from the durable log.
        case loading
        /// A snapshot is being sent to the peer, and appends are paused.
        case snapshot
    }

    public let peer: NodeID
    /// The highest index known to be durable on the peer and to match the leader's log.
    public internal(set) var match: LogIndex = .zero
    /// Index of the next entry to send.
    public internal(set) var next: LogIndex
    public internal(set) var state: State = .probe
    public internal(set) var inflight: InflightWindow
    /// Whether the peer has responded since the last quorum check. Only responses count. Otherwise a peer that cannot
    /// receive from the leader but requests votes would keep an ineffective leader in power.
    public internal(set) var recentActive = false
    /// Ticks since the peer's last response, or since the election if it has not responded.
    public internal(set) var silentTicks = 0
    /// Whether the peer has responded to this leader at least once. Until then it is not assumed to be alive.
    public internal(set) var hasResponded = false

    /// Whether the peer is a non-voting member.
    public internal(set) var isLearner = false
    package var catchUp: CatchUp
    /// Set once the peer has been removed. The leader then replicates to it only so that it learns of its removal.
    package var departure: Departure?
    /// The incarnation (data directory id) from the peer's first response, or zero before that.
    package var incarnation: UInt64 = 0
    /// The highest feature level that the peer last announced, or zero if it has not announced one.
    public internal(set) var featureLevelMax: UInt16 = 0
    /// The number of consecutive ticks for which the peer has been responsive and nearly up to date.
    var steadyTicks = 0
    /// The time that the peer takes to store what the leader has appended.
    var storing = WaitTimer()
    /// The peer's last report on its own work.
    var work = WorkReport()
    /// The longest times that the peer has reported while the leader was waiting for its own current write and backlog.
    var slowestWork = WorkReport()

    /// Whether a probe is in flight. Used only in the `probe` state.
    package var probeOutstanding = false
    /// Ticks spent waiting for a response without progress.
    var waitedTicks = 0
    /// The highest commit index sent to the peer.
    package var sentCommit: LogIndex = .zero
    /// Highest read round the peer confirmed.
    package var confirmedRound: UInt64 = 0
    /// The highest round whose response promised not to vote for at least as long as the leader lease requires.
    package var promisedRound: UInt64 = 0
    /// Whether the peer last reported that it is rejecting entries. If so, it is sent only those that a new leader must
    /// commit (`RaftCore.isEssential`).
    package var isRejectingEntries = false
    public internal(set) var storageIsLow = false
    /// The number of failed leadership transfers to the peer in this term.
    var failedTransfers = 0
    /// In the `replicate` state, the last index that had been sent at the previous heartbeat and at the latest one.
    var sentAtPreviousHeartbeat: LogIndex = .zero
    var sentAtLastHeartbeat: LogIndex = .zero

    init(peer: NodeID, next: LogIndex, nowTicks: UInt64, options: CoreOptions) {
        self.peer = peer
        self.next = next
        catchUp = CatchUp(target: next.previous, startedTicks: nowTicks)
        inflight = InflightWindow(bytesMax: options.inflightBytesMax, messagesMax: options.inflightMessagesMax)
    }

    /// Returns to probing for the last matching index, starting at `next` or `match + 1`, whichever is higher.
    mutating func becomeProbe(next: LogIndex) {
        state = .probe
        sentAtPreviousHeartbeat = .zero
        sentAtLastHeartbeat = .zero
        self.next = max(next, match.next)
        inflight.removeAll()
        probeOutstanding = false
        waitedTicks = 0
    }

    mutating func becomeReplicate() {
        state = .replicate
        sentAtPreviousHeartbeat = .zero
        sentAtLastHeartbeat = .zero
        next = match.next
        inflight.removeAll()
        probeOutstanding = false
        waitedTicks = 0
    }

    mutating func become(waitingFor newState: State) {
        state = newState
        sentAtPreviousHeartbeat = .zero
        sentAtLastHeartbeat = .zero
        probeOutstanding = false
        waitedTicks = 0
        if newState == .snapshot { inflight.removeAll() }
    }

    /// Records the last sent index at a heartbeat. Entries sent before the previous heartbeat should have arrived by
    /// now.
    mutating func recordSentAtHeartbeat() {
        sentAtPreviousHeartbeat = sentAtLastHeartbeat
        sentAtLastHeartbeat = state == .replicate ? next.previous : .zero
    }

    mutating func recordResponse() {
        recentActive = true
        hasResponded = true
        silentTicks = 0
    }
}

/// The unacknowledged messages sent to one peer, limited by count and by bytes. A message larger than the window is
/// sent only when the window is empty.
public struct InflightWindow: Hashable, Sendable {
    private struct Item: Hashable, Sendable {
        var last: LogIndex
        var bytes: Int
    }

    private let bytesMax: Int
    private let messagesMax: Int
    private var items: [Item] = []
    private var head = 0
    public private(set) var bytes = 0

    init(bytesMax: Int, messagesMax: Int) {
        self.bytesMax = bytesMax
        self.messagesMax = messagesMax
    }

    public var count: Int { items.count - head }
    public var isEmpty: Bool { count == 0 }
    /// Bytes that may still be sent. Meaningful only if `isFull` returns false.
    var availableBytes: Int { max(0, bytesMax - bytes) }

    /// Returns true if a message of `bytesNeeded` bytes cannot be sent now.
    func isFull(for bytesNeeded: Int) -> Bool {
        isEmpty ? false : count >= messagesMax || bytes + bytesNeeded > bytesMax
    }

    /// Entries loaded from disk may exceed the window by one message, because their size is known only after loading.
    var isWithinBounds: Bool { count <= messagesMax && bytes - (items.last?.bytes ?? 0) <= bytesMax }

    mutating func add(last: LogIndex, bytes: Int) {
        items.append(Item(last: last, bytes: bytes))
        self.bytes += bytes
    }

    /// Removes the messages that end at or before `through`, and returns whether there were any.
    @discardableResult
    package mutating func free(through: LogIndex) -> Bool {
        let before = head
        while head < items.count && items[head].last <= through {
            bytes -= items[head].bytes
            head += 1
        }
        let freed = head > before
        if head == items.count {
            items.removeAll(keepingCapacity: true)
            head = 0
        } else if head >= messagesMax {
            items.removeSubrange(0..<head)
            head = 0
        }
        return freed
    }

    mutating func removeAll() {
        items.removeAll(keepingCapacity: true)
        head = 0
        bytes = 0
    }
}
