/// The wall clock of this node, corrected by what the nodes of its cluster agree on.
///
/// A clock that leaps is not believed for a while. A time that was agreed on before this process began is only a lower
/// bound, because nobody knows how long the node was off.
import Raft
import StateMachine
import Synchronization

final class ClusterClock: Clock {
    /// A clock that is no further off is used as it is.
    private static let toleranceNanoseconds: Int64 = 10 * 1_000_000_000
    /// How long a clock that leapt has to run evenly before it is believed again.
    private static let probationNanoseconds: UInt64 = 600 * 1_000_000_000
    /// A node that was off for longer than this is not sure of its clock at first.
    private static let absenceNanoseconds: Int64 = 7 * 86_400 * 1_000_000_000

    private struct Anchor {
        var round: UInt64
        var agreed: Int64
        /// When this node answered, by its steady clock.
        var monotonic: UInt64
    }
    private struct State {
        var anchor: Anchor?
        var answered: (round: UInt64, monotonic: UInt64)?
        /// Wall clock minus steady clock, when both were looked at last.
        var offset: Int64?
        /// Until then the own clock is not believed.
        var probationEnd: UInt64 = 0
    }
    private let base: any Clock
    /// What was agreed on before this process began, and when it did, by the steady clock. No time since can be earlier: a
    /// machine without a battery for its clock starts in the past, and what it stored then would be over at once.
    private let earliest: (agreed: Int64, monotonic: UInt64)?
    private let state = Mutex(State())

    /// - Parameter last: the time that was agreed on before this process began; nil: none.
    init(base: any Clock, last: Int64?) {
        self.base = base
        earliest = last.map { ($0, base.monotonicNanoseconds()) }
        guard let last else { return }
        let away = base.wallNanoseconds().subtractingSaturated(last)
        if away < -Self.toleranceNanoseconds || away > Self.absenceNanoseconds {
            let end = base.monotonicNanoseconds() + Self.probationNanoseconds
            state.withLock { $0.probationEnd = end }
        }
    }

    func monotonicNanoseconds() -> UInt64 { base.monotonicNanoseconds() }
    func after(nanoseconds: UInt64, on lane: any Lane, _ work: @escaping @Sendable () -> Void) {
        base.after(nanoseconds: nanoseconds, on: lane, work)
    }

    func wallNanoseconds() -> Int64 {
        let (own, now) = (base.wallNanoseconds(), base.monotonicNanoseconds())
        guard let anchor = state.withLock({ $0.anchor }) else {
            guard let earliest else { return own }
            let (least, overflow) = earliest.agreed.addingReportingOverflow(Int64(clamping: now - earliest.monotonic))
            return overflow ? own : max(own, least)
        }
        let (agreed, overflow) = anchor.agreed.addingReportingOverflow(Int64(clamping: now - anchor.monotonic))
        if overflow { return own }
        return own.subtractingSaturated(agreed).magnitude <= Self.toleranceNanoseconds.magnitude ? own : agreed
    }

    /// How far the own clock is from the cluster's; 0 while nothing was agreed on.
    var errorNanoseconds: Int64 { base.wallNanoseconds().subtractingSaturated(wallNanoseconds()) }

    /// When the nodes last agreed, in nanoseconds ago; nil: not since this process began.
    var agreementAgeNanoseconds: UInt64? {
        let now = base.monotonicNanoseconds()
        return state.withLock { $0.anchor }.map { now - $0.monotonic }
    }

    /// Compares the own clock with the steady one. To be called every few seconds.
    func look() {
        let (own, now) = (base.wallNanoseconds(), base.monotonicNanoseconds())
        let offset = own.subtractingSaturated(Int64(clamping: now))
        state.withLock { state in
            if let earlier = state.offset,
                offset.subtractingSaturated(earlier).magnitude > Self.toleranceNanoseconds.magnitude
            {
                state.probationEnd = now + Self.probationNanoseconds
            }
            state.offset = offset
        }
    }

    /// What this node says when it is asked for its clock; nil while it does not believe it itself.
    func answer(round: UInt64) -> Int64? {
        look()
        let (own, now) = (base.wallNanoseconds(), base.monotonicNanoseconds())
        return state.withLock { state in
            // Also without a word of its own it learns from the others' agreement.
            state.answered = (round, now)
            return now < state.probationEnd ? nil : own
        }
    }

    func noteAgreement(_ time: AgreedTime) {
        state.withLock { state in
            guard let answered = state.answered, time.agreedRound == answered.round,
                time.agreedRound != state.anchor?.round
            else { return }
            state.anchor = Anchor(round: answered.round, agreed: time.nanoseconds, monotonic: answered.monotonic)
        }
    }
}

extension Int64 {
    func subtractingSaturated(_ other: Int64) -> Int64 { Timestamp.difference(self, other) }
}
