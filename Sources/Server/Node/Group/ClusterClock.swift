import MnemeStore
import Raft
import Service
import Synchronization

/// This node's wall clock, corrected to the time that the cluster has agreed on.
///
/// In a clock comparison, one node proposes a request, the voters report their times, and the state machine computes
/// the time that a majority agrees on. A comparison's round is the log index of its request.
///
/// Only a comparison that this node requested corrects the clock, because another node's comparison may be stale by the
/// time it is applied here. After the wall clock jumps, it is on probation (distrusted) for a while. This type does no
/// I/O; `ClockSyncJob` drives it.
///
/// Simpler designs fail. With times in Raft messages, apply would depend on what one node received instead of on the
/// log. A leader cannot know that its own clock was already wrong when it was elected. With the latest time of any
/// command, one request through a node that is two days ahead would move the time permanently. An NTP client would add
/// a network to trust, and would not help clusters without NTP.
final class ClusterClock: Clock, TimeSource {
    private static let second: UInt64 = 1_000_000_000
    /// A clock within this distance of the agreed time is not corrected. A comparison that takes longer is discarded.
    private static let toleranceNanoseconds = 10 * second
    private static let intervalNanoseconds = 300 * second
    /// The initial backoff after a comparison without agreement. It doubles up to `intervalNanoseconds`.
    private static let backoffNanoseconds = 4 * second
    /// If the last clock comparison is older than this, writes wait for a new one. The state machine accepts timestamps
    /// up to twice this far ahead of the agreed time.
    private static let outdatedNanoseconds = 1_800 * second

    /// An agreed time, and the monotonic clock's reading at that moment.
    private struct Anchor {
        var agreed: Int64
        var monotonic: UInt64

        func time(at now: UInt64) -> Int64 {
            Timestamp.difference(agreed, Int64(clamping: monotonic) - Int64(clamping: now))
        }
    }
    /// The mutable state. All instants in it are readings of the monotonic clock.
    private struct State {
        var anchor: Anchor?
        /// This node's pending comparison request, and an instant just before it was proposed.
        var request: (round: UInt64, began: UInt64)?
        var lastAgreedRound: UInt64 = 0
        /// The wall clock minus the monotonic clock at the last check.
        var offset: Int64
        var probationEnd: UInt64
        /// The wall clock has jumped since `anchor` was set.
        var hasJumped = false
        /// When the last comparison ended, with or without agreement; nil when one is needed before the next write.
        var comparedAt: UInt64?
        var nextRequest: UInt64 = 0
        var backoff = ClusterClock.backoffNanoseconds
    }
    private let base: any Clock
    /// The time that was agreed on before this process started. It is a lower bound during probation: a machine without
    /// a clock battery boots with a time in the past, and memories stored with that time would expire at once.
    private let previous: Anchor?
    private let state: Mutex<State>

    /// - Parameters:
    ///   - last: The time that was agreed on before this process started, if any.
    ///   - probation: The probation that an earlier process saved.
    init(base: any Clock, last: Int64?, probation: ClockProbation? = nil) {
        let (own, now) = Self.read(base)
        self.base = base
        previous = last.map { Anchor(agreed: $0, monotonic: now) }
        let remaining = last.map { ClockProbation.remaining(atStart: own, agreed: $0, saved: probation) } ?? 0
        let isRecent = remaining == 0 && own.subtractingSaturated(last ?? own).magnitude < Self.outdatedNanoseconds
        state = Mutex(
            State(
                offset: own.subtractingSaturated(Int64(clamping: now)), probationEnd: now + remaining,
                comparedAt: isRecent ? now : nil))
    }

    // MARK: Reading the time

    func monotonicNanoseconds() -> UInt64 { base.monotonicNanoseconds() }
    func after(nanoseconds: UInt64, on queue: any SerialQueue, _ work: @escaping @Sendable () -> Void) {
        base.after(nanoseconds: nanoseconds, on: queue, work)
    }

    func wallNanoseconds() -> Int64 {
        let own = base.wallNanoseconds()
        let now = base.monotonicNanoseconds()
        let (anchor, probationEnd) = state.withLock { ($0.anchor, $0.probationEnd) }
        if let agreed = anchor?.time(at: now) { return Self.areClose(own, agreed) ? own : agreed }
        guard let previous, now < probationEnd else { return own }
        return max(own, previous.time(at: now))
    }

    /// The time from which a TTL is counted. After a clock jump that no majority has checked yet, either the local or
    /// the corrected time may be right. The later one is used, because a TTL counted from the earlier one could already
    /// have expired.
    func ttlStartNanoseconds() -> Int64 {
        state.withLock { $0.hasJumped } ? max(base.wallNanoseconds(), wallNanoseconds()) : wallNanoseconds()
    }

    /// The local wall clock minus the cluster time. Zero while no correction applies.
    var errorNanoseconds: Int64 { base.wallNanoseconds().subtractingSaturated(wallNanoseconds()) }

    /// The age of the last agreement that this node requested, or nil if there was none since this process started.
    var agreementAgeNanoseconds: UInt64? {
        state.withLock { $0.anchor }.map { base.monotonicNanoseconds() - $0.monotonic }
    }

    /// Returns the current probation in the form that is saved to disk, or nil if this node trusts its clock.
    /// - Parameter agreed: the store's agreed time.
    func probation(agreed: Int64) -> ClockProbation? {
        let (own, now) = checkForJump()
        let end = state.withLock { $0.probationEnd }
        return now < end ? ClockProbation(agreed: agreed, wall: own, remainingNanoseconds: end - now) : nil
    }

    // MARK: Comparisons

    /// Returns the local time to report in a clock comparison, or nil during probation.
    func timeToReport() -> Int64? {
        let (own, now) = checkForJump()
        return state.withLock { now < $0.probationEnd ? nil : own }
    }

    /// Whether a write should wait for a comparison: after a long downtime, a suspend or a jump.
    var isOutdated: Bool {
        let now = checkForJump().monotonic
        return state.withLock { $0.comparedAt }.map { now > $0 + Self.outdatedNanoseconds } ?? true
    }

    var isComparisonDue: Bool {
        let now = checkForJump().monotonic
        return state.withLock { now >= $0.nextRequest }
    }

    /// Whether this node's last comparison request has not led to an agreement yet.
    var awaitsAgreement: Bool { state.withLock { $0.request != nil } }

    /// Call this before proposing a comparison request. It schedules a retry in case the request reaches no agreement.
    /// - Returns: The start time to pass to `recordRequest`.
    func beginComparison() -> UInt64 {
        let now = checkForJump().monotonic
        state.withLock { state in
            state.nextRequest = min(now + state.backoff, now < state.probationEnd ? state.probationEnd : .max)
            state.backoff = min(2 * state.backoff, Self.intervalNanoseconds)
        }
        return now
    }

    /// - Parameter round: the index at which the request was committed.
    func recordRequest(round: UInt64, began: UInt64) { state.withLock { $0.request = (round, began) } }

    func endComparison() {
        let now = base.monotonicNanoseconds()
        state.withLock { $0.comparedAt = now }
    }

    func recordAgreement(_ time: AgreedTime) {
        let current = wallNanoseconds()
        let now = base.monotonicNanoseconds()
        state.withLock { state in
            defer { state.lastAgreedRound = max(state.lastAgreedRound, time.agreedRound) }
            // Every time reported for this round, or for a later one that replaced it, was read between `began` and
            // now.
            if let request = state.request, time.agreedRound >= request.round {
                state.request = nil
                guard now >= request.began, now - request.began <= Self.toleranceNanoseconds else { return }
                state.anchor = Anchor(agreed: time.nanoseconds, monotonic: request.began + (now - request.began) / 2)
                state.hasJumped = false
                state.nextRequest = now + Self.intervalNanoseconds
                state.backoff = Self.backoffNanoseconds
            } else if time.agreedRound > state.lastAgreedRound,
                state.anchor == nil || state.hasJumped || !Self.areClose(current, time.nanoseconds)
            {
                state.nextRequest = now
            }
        }
    }

    /// Reads both clocks, and starts a probation if the wall clock jumped relative to the monotonic clock since the
    /// last call.
    private func checkForJump() -> (wall: Int64, monotonic: UInt64) {
        state.withLock { state in
            let (own, now) = Self.read(base)
            let offset = own.subtractingSaturated(Int64(clamping: now))
            if !Self.areClose(offset, state.offset) {
                state.probationEnd = now + UInt64(ClockProbation.nanoseconds)
                state.hasJumped = true
                state.comparedAt = nil
                state.nextRequest = now
            }
            state.offset = offset
            return (own, now)
        }
    }

    /// Reads both clocks, and repeats that if the process was paused in between, which would look like a jump.
    private static func read(_ base: any Clock) -> (wall: Int64, monotonic: UInt64) {
        while true {
            let now = base.monotonicNanoseconds()
            let own = base.wallNanoseconds()
            if base.monotonicNanoseconds() - now < second { return (own, now) }
        }
    }

    static func areClose(_ first: Int64, _ second: Int64) -> Bool {
        first.subtractingSaturated(second).magnitude <= toleranceNanoseconds
    }
}

extension Int64 {
    func subtractingSaturated(_ other: Int64) -> Int64 { Timestamp.difference(self, other) }
}
