/// The large proposals that a leader holds back until the voters' `Pace` has passed the earlier ones.
///
/// A read waits for every entry before it. Each node admits one large write whatever its size, and cannot know what the
/// others admit at the same moment, so only the leader can keep them from entering the log together. To the core, a held
/// proposal is one that arrives late, so safety does not depend on this.
struct LargeProposalQueue {
    /// A proposal, and the message that forwarded it, or nil if it is the leader's own.
    struct Held {
        var proposal: Proposal
        var forward: RaftMessage?
        fileprivate var bytes: Int
        fileprivate var deadlineNanoseconds: UInt64
    }

    /// The size of a large command before compression.
    private static let bytesMin = 128 << 10
    /// Two entries always fit, so that one is replicated while the other is applied. More fit within these bytes.
    private static let unappliedBytesMax = 1 << 20
    /// The write's timeout is running. Only a slow majority holds it this long, or a voter that needs seconds for each.
    private static let holdNanosecondsMax: UInt64 = 3_000_000_000

    private var held: [Held] = []
    private var unapplied: [(index: LogIndex, bytes: Int)] = []

    var isEmpty: Bool { held.isEmpty }

    /// Holds the large proposals, and returns the others.
    mutating func hold(
        largeOf proposals: [Proposal], forward: RaftMessage?, nowNanoseconds: @autoclosure () -> UInt64
    ) -> [Proposal] {
        if let newest = proposals.last?.id { releaseOvertaken(by: newest) }
        guard proposals.contains(where: { Self.largeBytes(of: $0) != nil }) else { return proposals }
        let deadline = nowNanoseconds() + Self.holdNanosecondsMax
        return proposals.filter { proposal in
            guard let bytes = Self.largeBytes(of: proposal) else { return true }
            held.append(Held(proposal: proposal, forward: forward, bytes: bytes, deadlineNanoseconds: deadline))
            return false
        }
    }

    /// Removes the oldest proposal if it fits into the log, or if it or a later one may wait no longer.
    /// - Parameter applied: The index that the pace has reached, or nil if this node no longer leads.
    mutating func next(applied: LogIndex?, nowNanoseconds: UInt64) -> Held? {
        unapplied.removeAll { $0.index <= applied ?? $0.index }
        guard let first = held.first else { return nil }
        let fits = unapplied.count < 2 || unapplied.reduce(first.bytes) { $0 + $1.bytes } <= Self.unappliedBytesMax
        return fits || held.contains { $0.deadlineNanoseconds <= nowNanoseconds } ? held.removeFirst() : nil
    }

    mutating func recordAppend(of proposal: Held, at index: LogIndex) { unapplied.append((index, proposal.bytes)) }

    /// Call it when the term or the leader changes, because the entries may be truncated.
    mutating func forgetAppends() { unapplied = [] }

    /// The core ignores a forwarded proposal that too many later ones of its node have overtaken.
    private mutating func releaseOvertaken(by newest: ProposalID) {
        for position in held.indices where held[position].proposal.id.origin == newest.origin {
            let id = held[position].proposal.id
            if newest.nonce > id.nonce + SeenProposals.windowCount / 2 { held[position].deadlineNanoseconds = 0 }
        }
    }

    private static func largeBytes(of proposal: Proposal) -> Int? {
        // Apply reports a payload without a valid header.
        guard proposal.kind == .command, let header = try? EntryCompression.header(proposal.payload) else { return nil }
        return header.rawBytes >= bytesMin ? header.rawBytes : nil
    }
}
