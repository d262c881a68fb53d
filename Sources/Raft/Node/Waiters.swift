import Synchronization

/// The outcome of a proposal, as far as this node knows.
public enum ProposalResult: Sendable, Equatable {
    /// Committed and applied on this node, with the state machine's outcome.
    case applied(index: LogIndex, outcome: [UInt8])
    /// The proposal was not applied and never will be.
    case refused(RefusalReason)
    /// The proposal was submitted, but its outcome was not seen in time. It may or may not take effect.
    case unknown
}

/// The outcome of a read barrier.
public enum ReadResult: Sendable, Equatable {
    /// The local state machine contains every write acknowledged before the barrier was requested.
    case ready(applied: LogIndex)
    case refused(RefusalReason)
    /// Leadership could not be confirmed in time; nothing was read.
    case timedOut
}

/// The local clients that are waiting for a proposal to be applied or for a read barrier, with their deadlines.
///
/// Callers, the core queue and the apply queue share it behind one lock, which is taken once per batch. A waiter is
/// completed exactly once, and never while the lock is held.
final class Waiters: Sendable {
    private struct ProposalWaiter {
        var costBytes: Int
        var deadlineNanoseconds: UInt64
        /// The core's term when the proposal was appended or forwarded; nil until then.
        var term: Term?
        var complete: @Sendable (ProposalResult) -> Void
    }
    private struct ReadWaiter {
        var deadlineNanoseconds: UInt64
        var complete: @Sendable (ReadResult) -> Void
    }
    private struct State {
        private(set) var proposals: [UInt64: ProposalWaiter] = [:]
        private(set) var proposalBytes = 0
        var reads: [UInt64: ReadWaiter] = [:]
        /// Confirmed reads that wait for apply, in the order of their indexes.
        var awaitingApply: [(index: LogIndex, read: ReadID)] = []
        var applied: LogIndex
        /// Term of the last applied entry.
        var appliedTerm: Term = .zero
        var proposalCount: UInt64 = 0
        var readCount: UInt64 = 0
        var isStopped = false

        mutating func add(_ waiter: ProposalWaiter, nonce: UInt64) {
            proposals[nonce] = waiter
            proposalBytes += waiter.costBytes
        }
        mutating func setTerm(_ term: Term, nonce: UInt64) { proposals[nonce]?.term = term }
        mutating func remove(nonce: UInt64) -> ProposalWaiter? {
            guard let waiter = proposals.removeValue(forKey: nonce) else { return nil }
            proposalBytes -= waiter.costBytes
            return waiter
        }

        /// Returns the reason to reject a new waiter, or nil to accept it.
        func refusal(waiting: Int, countMax: Int) -> RefusalReason? {
            if isStopped { return .stopping }
            return waiting < countMax ? nil : .overloaded
        }
    }

    private let node: NodeID
    /// The upper bits of every nonce. They increase with each run (process start), so an old entry never completes a
    /// new waiter.
    private let run: UInt64
    /// The number of nonce bits below the run number, enough for 10,000 proposals a second for three years.
    private static let countBits: UInt64 = 40
    private let countMax: Int
    private let bytesMax: Int
    private let state: Mutex<State>

    init(node: NodeID, run: UInt32, countMax: Int, bytesMax: Int = .max, applied: LogIndex) {
        self.node = node
        precondition(run <= RunCounter.numberMax, "the run number does not fit in a nonce")
        self.run = UInt64(run) << Self.countBits
        self.countMax = countMax
        self.bytesMax = bytesMax
        self.state = Mutex(State(applied: applied))
    }

    /// Registers a proposal. If it is rejected, calls `complete` and returns nil. The first proposal is accepted
    /// whatever its size.
    func addProposal(
        costBytes: Int = 0, deadlineNanoseconds: UInt64, _ complete: @escaping @Sendable (ProposalResult) -> Void
    ) -> ProposalID? {
        let (nonce, refusal) = state.withLock { state -> (UInt64, RefusalReason?) in
            if let refusal = state.refusal(waiting: state.proposals.count, countMax: countMax) { return (0, refusal) }
            guard state.proposals.isEmpty || state.proposalBytes <= bytesMax - costBytes else {
                return (0, .overloaded)
            }
            // Reads use a separate counter, so that they do not use up the leader's deduplication window.
            state.proposalCount += 1
            precondition(state.proposalCount >> Self.countBits == 0, "this run has used all its proposal nonces")
            let nonce = run | state.proposalCount
            state.add(
                ProposalWaiter(
                    costBytes: costBytes, deadlineNanoseconds: deadlineNanoseconds, term: nil, complete: complete),
                nonce: nonce)
            return (nonce, nil)
        }
        if let refusal { complete(.refused(refusal)) }
        return refusal == nil ? ProposalID(origin: node, nonce: nonce) : nil
    }

    /// Registers a read. If it is rejected, calls `complete` and returns nil.
    func addRead(deadlineNanoseconds: UInt64, _ complete: @escaping @Sendable (ReadResult) -> Void) -> ReadID? {
        let (id, refusal) = state.withLock { state -> (UInt64, RefusalReason?) in
            if let refusal = state.refusal(waiting: state.reads.count, countMax: countMax) { return (0, refusal) }
            state.readCount += 1
            state.reads[state.readCount] = ReadWaiter(deadlineNanoseconds: deadlineNanoseconds, complete: complete)
            return (state.readCount, nil)
        }
        if let refusal { complete(.refused(refusal)) }
        return refusal == nil ? ReadID(id) : nil
    }

    /// Records that these proposals were appended or forwarded in `term`. Called on the core queue.
    func markSubmitted(_ proposals: [Proposal], term: Term) {
        state.withLock { state in
            for proposal in proposals { state.setTerm(term, nonce: proposal.id.nonce) }
        }
    }

    /// Completes the waiters for `entries` with their outcomes. Called on the apply queue.
    ///
    /// The first entry of a new term also rejects all proposals submitted in earlier terms. They can never be applied,
    /// because terms never decrease in the log and a leader accepts only proposals forwarded in its own term, so they
    /// are safe to retry. For the same reason, an entry completes a waiter only if its term matches as well as its
    /// nonce.
    func applied(entries: ArraySlice<Entry>, outcomes: [[UInt8]]) {
        guard let last = entries.last else { return }
        var done: [(ProposalWaiter, ProposalResult)] = []
        let reads = state.withLock { state -> [(ReadWaiter, ReadResult)] in
            for (entry, outcome) in zip(entries, outcomes) where entry.proposal.origin == node {
                guard let waiter = state.proposals[entry.proposal.nonce], waiter.term == entry.term else { continue }
                _ = state.remove(nonce: entry.proposal.nonce)
                done.append((waiter, .applied(index: entry.index, outcome: outcome)))
            }
            if last.term > state.appliedTerm {
                state.appliedTerm = last.term
                for waiter in Self.remove(&state, submittedBefore: last.term) {
                    done.append((waiter, .refused(.notLeader)))
                }
            }
            return Self.release(&state, through: last.index)
        }
        for (waiter, result) in done { waiter.complete(result) }
        for (waiter, result) in reads { waiter.complete(result) }
    }

    /// Handles the installation of a snapshot through `position`. Proposals submitted up to its term may or may not be
    /// included, so their result is unknown. Called on the apply queue.
    func installed(through position: LogPosition) {
        let (proposals, reads) = state.withLock { state in
            state.appliedTerm = max(state.appliedTerm, position.term)
            return (
                Self.remove(&state, submittedBefore: position.term.next), Self.release(&state, through: position.index)
            )
        }
        for waiter in proposals { waiter.complete(.unknown) }
        for (waiter, result) in reads { waiter.complete(result) }
    }

    /// Removes waiters in the order of their nonces, so that a simulation completes them in the same order every time.
    private static func remove(_ state: inout State, submittedBefore term: Term) -> [ProposalWaiter] {
        let late = state.proposals.filter { $0.value.term.map { $0 < term } ?? false }
        return late.keys.sorted().compactMap { state.remove(nonce: $0) }
    }

    private static func release(_ state: inout State, through index: LogIndex) -> [(ReadWaiter, ReadResult)] {
        state.applied = max(state.applied, index)
        let count = state.awaitingApply.firstIndex { $0.index > state.applied } ?? state.awaitingApply.count
        guard count > 0 else { return [] }
        var done: [(ReadWaiter, ReadResult)] = []
        for pending in state.awaitingApply[..<count] {
            guard let waiter = state.reads.removeValue(forKey: pending.read.rawValue) else { continue }
            done.append((waiter, .ready(applied: state.applied)))
        }
        state.awaitingApply.removeFirst(count)
        return done
    }

    /// The number of waiting local proposals, and whether a confirmed read is waiting for apply.
    var urgency: (proposals: Int, hasWaitingRead: Bool) {
        state.withLock { ($0.proposals.count, !$0.awaitingApply.isEmpty) }
    }

    /// Releases `reads` once `index` is applied, now that a quorum has confirmed the leader. Returns whether they have
    /// to wait for apply. Called on the core queue.
    func readReady(_ reads: [ReadID], index: LogIndex) -> Bool {
        let done = state.withLock { state -> [(ReadWaiter, ReadResult)]? in
            if index <= state.applied {
                return reads.compactMap { read in
                    state.reads.removeValue(forKey: read.rawValue).map { ($0, .ready(applied: state.applied)) }
                }
            }
            let insertionIndex = state.awaitingApply.lastIndex { $0.index <= index }.map { $0 + 1 } ?? 0
            // Skip reads that expired while they were being confirmed.
            let waiting = reads.filter { state.reads[$0.rawValue] != nil }
            state.awaitingApply.insert(contentsOf: waiting.map { (index: index, read: $0) }, at: insertionIndex)
            return nil
        }
        for (waiter, result) in done ?? [] { waiter.complete(result) }
        return done == nil
    }

    func readRefused(_ reads: [ReadID], reason: RefusalReason) {
        let done = state.withLock { state in reads.compactMap { state.reads.removeValue(forKey: $0.rawValue) } }
        for waiter in done { waiter.complete(.refused(reason)) }
    }

    func proposalsRefused(_ proposals: [ProposalID], reason: RefusalReason) {
        let done = state.withLock { state in
            proposals.filter { $0.origin == node }.compactMap { state.remove(nonce: $0.nonce) }
        }
        for waiter in done { waiter.complete(.refused(reason)) }
    }

    /// Completes all waiters whose deadline is at or before `now`. `UInt64.max` completes all of them.
    func expire(nowNanoseconds now: UInt64) {
        let (proposals, reads) = state.withLock { state -> ([ProposalWaiter], [ReadWaiter]) in
            let lateProposals = state.proposals.filter { $0.value.deadlineNanoseconds <= now }
            let lateReads = state.reads.filter { $0.value.deadlineNanoseconds <= now }
            for id in lateReads.keys { state.reads.removeValue(forKey: id) }
            if !lateReads.isEmpty { state.awaitingApply.removeAll { lateReads[$0.read.rawValue] != nil } }
            // Ascending ids, so that a simulation completes waiters in the same order every time.
            return (
                lateProposals.keys.sorted().compactMap { state.remove(nonce: $0) },
                lateReads.sorted { $0.key < $1.key }.map(\.value)
            )
        }
        for waiter in proposals { waiter.complete(.unknown) }
        for waiter in reads { waiter.complete(.timedOut) }
    }

    /// Completes all waiters and rejects new ones, so that no client waits on a stopped node.
    func stop() {
        state.withLock { $0.isStopped = true }
        expire(nowNanoseconds: .max)
    }

    var count: Int { state.withLock { $0.proposals.count + $0.reads.count } }
}
