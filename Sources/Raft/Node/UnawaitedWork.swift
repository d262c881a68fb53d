/// Holds back work for which no client waits, so that a stream of writes pays for it about once per tick.
///
/// A write needs two things of the nodes that did not receive it: to append it and to acknowledge it. Telling them that
/// it is committed, and applying it there, would cost each of them a message and three thread wakeups while they
/// compete with the next write. The first such work in a tick is never held, so an occasional write spreads at once.
/// To Raft, all of this is no different from a slow network or a slow state machine.
struct UnawaitedWork {
    /// For this many ticks after a follower has forwarded a request, its clients are assumed to be waiting.
    private static let activeTicks = 10
    /// The most bytes of entries that are held, which a read may have to wait for.
    private static let entryBytesMax = 32 << 10

    private struct Follower {
        let node: NodeID
        var activeTicksLeft = 0
        var wasNotifiedInTick = false
        /// An append without entries, which carries the commit index.
        var heldNotice: RaftMessage?
    }

    private var followers: [Follower] = []
    private var hasAppliedInTick = false

    /// Returns true if the message is held. A later append replaces it, because that carries the commit index too.
    mutating func holds(_ message: RaftMessage) -> Bool {
        guard case .append(let request) = message.body else { return false }
        let position = position(of: message.to)
        followers[position].heldNotice = nil
        guard request.entries.isEmpty, followers[position].activeTicksLeft == 0,
            exchange(&followers[position].wasNotifiedInTick, with: true)
        else { return false }
        followers[position].heldNotice = message
        return true
    }

    /// Records that a follower has forwarded a proposal or a read, and returns the message to send to it now.
    mutating func recordRequest(from node: NodeID) -> RaftMessage? {
        let position = position(of: node)
        followers[position].activeTicksLeft = Self.activeTicks
        return followers[position].heldNotice.take()
    }

    /// Returns true if the applier's work is to be kept for a later turn.
    mutating func holds(_ work: [Applier.Work], isAwaited: Bool) -> Bool {
        guard !isAwaited, exchange(&hasAppliedInTick, with: true) else { return false }
        var bytes = 0
        for item in work {
            guard case .entries(let entries) = item, entries.allSatisfy({ $0.kind == .command }) else { return false }
            for entry in entries { bytes += entry.costBytes }
        }
        return bytes <= Self.entryBytesMax
    }

    /// Returns the held messages, which a former leader must send before any message of a later term.
    mutating func releaseNotices() -> [RaftMessage] {
        let notices = followers.compactMap(\.heldNotice)
        followers = []
        return notices
    }

    /// Starts the next tick, and returns the messages to send now.
    mutating func tick() -> [RaftMessage] {
        hasAppliedInTick = false
        let notices = followers.compactMap(\.heldNotice)
        followers = followers.filter { $0.activeTicksLeft > 1 || $0.heldNotice != nil }.map {
            Follower(
                node: $0.node, activeTicksLeft: max(0, $0.activeTicksLeft - 1), wasNotifiedInTick: $0.heldNotice != nil)
        }
        return notices
    }

    private mutating func position(of node: NodeID) -> Int {
        if let position = followers.firstIndex(where: { $0.node == node }) { return position }
        followers.append(Follower(node: node))
        return followers.count - 1
    }
}
