import Raft
import SimulationCheckers

/// A simulated client, as a state machine that produces the next operation and receives its result.
///
/// It has one session and one operation in flight at a time. It never reuses a sequence number for a different request,
/// and never reports an unanswered request as answered.
struct VirtualClient {
    enum Intent {
        case request(Request)
        case read(key: UInt32, ReadConsistency)
    }
    /// The operation in flight.
    struct PendingOperation {
        var intent: Intent
        /// The operation's index in the history.
        var operation: Int
        /// The number of the current attempt.
        var attempt: UInt32 = 0
        /// Whether an earlier attempt has an unknown result, and so may have taken effect or still take effect.
        var mayHaveHappened = false
        /// The number of consecutive failed attempts, which determines the backoff.
        var failures = 0
    }
    /// A completed request, retained so that it can be sent again to test deduplication.
    struct Answered {
        var request: Request
        var outcome: Outcome
    }
    private static let answeredMax = 8

    let number: UInt32
    /// The only node that this client contacts, or nil if it picks a random node each time.
    var pinned: NodeID?
    let isReader: Bool
    /// The number of reads that a read-only client has started.
    var readCount = 0
    var current: PendingOperation?
    private(set) var answered: [Answered] = []
    private var session: UInt64?
    private var sequence: UInt32 = 0
    private var burstLeft = 0
    /// The keys that remain to be read at the end of the run.
    var finalKeys: [UInt32]?
    /// Whether the client has no operations left.
    var isFinished = false

    init(number: UInt32, pinned: NodeID?, isReader: Bool) {
        self.number = number
        self.isReader = isReader
        self.pinned = pinned
    }

    // MARK: Generating operations

    mutating func next(_ options: WorkloadOptions, _ keys: inout KeySpace, _ random: inout SplitMix64) -> Intent {
        if isReader { return .read(key: keys.currentKey(&random), consistency(options, &random)) }
        if session == nil { return .request(Request(client: number, sequence: nextSequence(), action: .open)) }
        let key = keys.nextKey(&random)
        var draw = random.next(below: 1_000)
        if draw < options.readsPerThousand { return .read(key: key, consistency(options, &random)) }
        draw -= options.readsPerThousand
        var request = Request(
            client: number, sequence: nextSequence(), session: session ?? 0, action: .write, key: key)
        if draw < options.swapsPerThousand {
            request.action = .compareAndSet
            request.expected = keys.lastValue(of: key)
            request.value = registerValue(options, &keys, &random)
        } else if draw < options.swapsPerThousand + options.appendsPerThousand {
            request.action = .append
            request.value = keys.uniqueValue()
        } else {
            request.value = registerValue(options, &keys, &random)
        }
        return .request(request)
    }

    private mutating func nextSequence() -> UInt32 {
        sequence += 1
        return sequence
    }

    private func registerValue(
        _ options: WorkloadOptions, _ keys: inout KeySpace, _ random: inout SplitMix64
    ) -> UInt32 {
        options.hasFewValues ? 1 + UInt32(random.next(below: 5)) : keys.uniqueValue()
    }

    private func consistency(_ options: WorkloadOptions, _ random: inout SplitMix64) -> ReadConsistency {
        let draw = random.next(below: 1_000)
        if draw < options.staleReadsPerThousand { return .stale }
        return draw < options.staleReadsPerThousand + options.leaseReadsPerThousand ? .lease : .linearizable
    }

    /// Draws the think time before the next operation. Operations come in bursts with longer pauses between them.
    mutating func pause(_ options: WorkloadOptions, _ random: inout SplitMix64) -> UInt64 {
        let limit = options.thinkNanosecondsMax
        if burstLeft == 0 {
            burstLeft = 1 + random.next(below: 20)
            return random.between(limit, limit * 30)
        }
        burstLeft -= 1
        return random.between(1, limit)
    }

    // MARK: Handling results

    /// Records that an attempt was applied with an outcome other than `expired`.
    mutating func decided(_ request: Request, _ outcome: Outcome) {
        if request.action == .open {
            session = outcome.index
            return
        }
        if answered.count == Self.answeredMax { answered.removeFirst() }
        answered.append(Answered(request: request, outcome: outcome))
    }

    mutating func lostSession() { session = nil }

    /// Picks a completed request to send again as a new attempt.
    mutating func nextDuplicate(_ random: inout SplitMix64) -> Answered? {
        guard !answered.isEmpty else { return nil }
        let index = random.next(below: answered.count)
        answered[index].request.attempt += 1
        return answered[index]
    }
}
