import RaftCore

/// The facts about the past that the invariants need, like history variables in a TLA+ specification.
///
/// It records the leader of each term, the committed entries, the votes sent, and the minimum index of each read. It is
/// part of the explored state, so it is kept as small as possible and omits anything that the current state already
/// shows.
struct History: Hashable {
    struct Committed: Hashable {
        var entry: UInt32
        /// The term in which the entry became known as committed. Every leader of a later term must have the entry.
        var knownIn: Term
    }
    struct SentVote: Hashable {
        var term: Term = .zero
        var vote: NodeID?
    }

    /// The leader of each term, or nil if the term has had none.
    var leaders: [NodeID?]
    var committed: [Committed] = []
    /// For each node, the latest term in which it sent a vote, and the candidate it voted for.
    var sentVotes: [SentVote]
    /// For each read, the minimum index at which it may be served, or nil once it has been served.
    var readFloors: [LogIndex?] = []

    init(nodeCount: Int, termMax: UInt64) {
        leaders = Array(repeating: nil, count: Int(termMax) + 1)
        sentVotes = Array(repeating: SentVote(), count: nodeCount)
    }

    func encode(into encoder: inout ExplorationEncoder, entries: EntryTable) {
        for leader in leaders { encoder.node(leader) }
        for item in committed {
            encoder.entry(entries[item.entry])
            encoder.number(item.knownIn.rawValue)
        }
        let nodes = sentVotes.indices.map { NodeID(UInt64($0) + 1) }
        encoder.each(nodes, by: { $0 }) { encoder, node in
            let sent = sentVotes[Int(node.rawValue) - 1]
            encoder.node(node)
            encoder.number(sent.term.rawValue)
            encoder.node(sent.vote)
        }
        for floor in readFloors { encoder.number(floor?.rawValue ?? .max) }
    }

    // MARK: Recording an event

    /// Records the new state of the node that just took a step, and the votes and reads that the step produced.
    mutating func record(_ state: NodeStateInfo, _ output: StepResult) throws(Violation) {
        for vote in output.votes { try recordVote(vote, from: state.id) }
        if state.role == .leader { try recordLeader(state) }
        try recordCommit(state)
        for answer in output.ready { try recordRead(answer.read, at: answer.index) }
    }

    private mutating func recordVote(_ vote: SentVote, from node: NodeID) throws(Violation) {
        let nodeIndex = Int(node.rawValue) - 1
        let before = sentVotes[nodeIndex]
        if vote.term < before.term {
            throw Violation(.termNeverDecreases, "\(node) votes in \(vote.term) after it voted in \(before.term)")
        }
        if vote.term == before.term, let known = before.vote, known != vote.vote {
            throw Violation(.oneVotePerTerm, "\(node) votes for \(known), then for another in \(vote.term)")
        }
        sentVotes[nodeIndex] = vote
    }

    private mutating func recordLeader(_ state: NodeStateInfo) throws(Violation) {
        let term = Int(state.term.rawValue)
        guard term < leaders.count else { return }
        if let known = leaders[term], known != state.id {
            throw Violation(.electionSafety, "\(known) and \(state.id) both lead \(state.term)")
        }
        leaders[term] = state.id
    }

    private mutating func recordCommit(_ state: NodeStateInfo) throws(Violation) {
        for offset in 0..<Int(state.commit.rawValue) {
            let entry = state.log[offset]
            if offset < committed.count {
                guard committed[offset].entry == entry else {
                    throw Violation(.committedOnceForEver, "\(state.id) commits another entry at i\(offset + 1)")
                }
            } else {
                committed.append(Committed(entry: entry, knownIn: state.term))
            }
        }
    }

    private mutating func recordRead(_ read: ReadID, at index: LogIndex) throws(Violation) {
        let offset = Int(read.rawValue)
        guard offset < readFloors.count, let floor = readFloors[offset] else { return }
        if index < floor {
            throw Violation(.readsAreConfirmed, "a read is answered at \(index), \(floor) was committed before it came")
        }
        readFloors[offset] = nil
    }

    // MARK: State invariants

    /// Checks Leader Completeness (Raft paper §5.4.3): the leader of a later term has every committed entry.
    func check(leader state: NodeStateInfo) throws(Violation) {
        guard state.role == .leader else { return }
        for (offset, item) in committed.enumerated() where item.knownIn < state.term {
            guard offset < state.log.count, state.log[offset] == item.entry else {
                throw Violation(.leaderCompleteness, "\(state.id), leader of \(state.term), lacks i\(offset + 1)")
            }
        }
    }
}
