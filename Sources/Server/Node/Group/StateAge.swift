import Synchronization

/// An upper bound on the staleness of a node's state: the time since a quorum last confirmed that it was current.
///
/// Once the node has applied the index of a confirmed read, its state contains every write acknowledged before that
/// read was requested (Ongaro's Raft thesis, §6.4). Contact with the leader is not enough, because a lagging follower
/// also gets heartbeats. A confirmation therefore counts from the time it was requested, never from a later time.
final class StateAge: Sendable {
    private struct State {
        var asOfNanoseconds: UInt64?
        var isRefreshing = false
        var triedNanoseconds: UInt64 = 0
    }
    /// A stale read without an age limit starts a quorum check if the last one is at least this old.
    private static let refreshNanoseconds: UInt64 = 200_000_000
    private let state = Mutex(State())

    /// Returns the age in milliseconds, rounded up, or nil before the first confirmation.
    func age(nowNanoseconds now: UInt64) -> UInt64? {
        state.withLock { state in
            guard let asOf = state.asOfNanoseconds else { return nil }
            return now > asOf ? (now - asOf + 999_999) / 1_000_000 : 0
        }
    }

    /// Records that the state contains every write acknowledged before `moment`.
    func confirmed(asOfNanoseconds moment: UInt64) {
        state.withLock { state in
            state.asOfNanoseconds = max(state.asOfNanoseconds ?? 0, moment)
            state.isRefreshing = false
        }
    }

    /// Returns true if the caller should start a quorum check. The caller must then call `confirmed` or
    /// `refreshFailed`.
    func shouldRefresh(nowNanoseconds now: UInt64) -> Bool {
        state.withLock { state in
            let last = max(state.asOfNanoseconds ?? 0, state.triedNanoseconds)
            guard !state.isRefreshing, now > last, now - last >= Self.refreshNanoseconds else { return false }
            state.isRefreshing = true
            state.triedNanoseconds = now
            return true
        }
    }

    func refreshFailed() { state.withLock { $0.isRefreshing = false } }
}
