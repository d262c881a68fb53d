import MnemeStore
import NIOPosix
import Raft
import RaftAdapter
import RaftTCP
import Retry
import Service
import Synchronization

/// The `MemoryService` of a running node. It is the only place where client commands become Raft proposals.
///
/// A write returns only after this node has applied it. A proposal is retried only if it was refused before being
/// appended to the log, because retrying a write with an unknown outcome could apply it twice (bug 70 in
/// Tests/bug-catalogue.md).
final class ReplicatedMemoryService: MemoryService {
    let node: RaftNode
    let store: MemoryStore
    private let readers: ReadScheduler
    let touches: TouchQueue
    let context: NodeContext
    let reserve: SpaceReserve
    let mediumWrites = WriteQueue()
    let largeWrites = WriteQueue()
    private let stateAge = StateAge()
    private let lastRecallPeriod = Atomic<UInt64>(0)
    /// The applied index at the first recall of `lastRecallPeriod`.
    private let lastRecallIndex = Atomic<UInt64>(0)
    /// A leader counts as quiet with at most this many entries in such a period.
    private static let quietEntriesMax: UInt64 = 4
    private let identity = Atomic<UInt64>(0)

    /// The delay before retrying a request that was refused because no leader was known.
    private static let retryNanoseconds: UInt64 = 20_000_000
    /// How long a request waits for an election before it fails with status 503.
    static let leaderWaitNanoseconds: UInt64 = 3_000_000_000
    /// How long a stale read with an age limit waits for a quorum. It is short because the caller asked for low
    /// latency.
    private static let staleWaitNanoseconds: UInt64 = 1_000_000_000
    /// How long a background quorum check may take. No caller waits for it, so it outlasts a backlog.
    private static let refreshWaitNanoseconds: UInt64 = 5_000_000_000

    init(node: RaftNode, store: MemoryStore, readers: ReadScheduler, context: NodeContext) {
        self.node = node
        self.store = store
        self.readers = readers
        self.context = context
        self.reserve = SpaceReserve(budget: context.storage.budget, store: store, gauges: node.gauges)
        self.touches = TouchQueue(clock: context.clock, logger: context.logger) { [node] command, done in
            node.propose(command, timeoutNanoseconds: 2_000_000_000, done)
        }
    }

    func submit(_ envelope: CommandEnvelope, timeoutMilliseconds: Int) async throws(ServiceError) -> Committed {
        try await submit(envelope, timeoutMilliseconds: timeoutMilliseconds, in: nil)
    }

    func submit(
        _ envelope: CommandEnvelope, timeoutMilliseconds: Int, in turn: WriteTurn?
    ) async throws(ServiceError) -> Committed {
        try requireMembership()
        if turn != nil, let stallError { throw stallError }
        let end = ContinuousClock.now + .milliseconds(timeoutMilliseconds)
        try await waitUntilAllowed(envelope, milliseconds: timeoutMilliseconds)
        var envelope = envelope
        if case .forget = envelope.command, let step = envelope.options?.step {
            envelope.options?.step?.bytesMax = reserve.forgetStepBytes(atMost: step.bytesMax)
        }
        // Check that the command decodes before proposing it: an undecodable entry would stop every node.
        let command = CommandCodec.encode(envelope)
        do throws(CodecError) { _ = try CommandCodec.decode(command) } catch { throw .invalid(reason: "\(error)") }
        let bytesMax = context.commandBytesMax
        guard command.count <= bytesMax else { throw .tooLarge(bytes: command.count, bytesMax: bytesMax) }
        let cost = try reserve.admit(envelope, commandBytes: command.count)
        defer { reserve.release(cost) }
        let left = Int(((end - .now) / .milliseconds(1)).rounded(.up))
        let derived = envelope.command.isDerivedFromText ? envelope : nil
        return try await commit(command, derived: derived, timeoutMilliseconds: max(0, left), in: turn)
    }

    /// - Parameter derived: The command again, if it holds anything that was computed from a stored text.
    private func commit(
        _ command: [UInt8], derived: CommandEnvelope?, timeoutMilliseconds: Int, in turn: WriteTurn?
    ) async throws(ServiceError) -> Committed {
        // A second more for each MiB lets a large write cross a slow link. A retry would have to cross it again.
        let extraSeconds = command.count > NodeOptions.ordinaryCommandBytesMax ? command.count >> 20 : 0
        let deadline = deadline(timeoutMilliseconds) + UInt64(extraSeconds) * 1_000_000_000
        let timeoutMilliseconds = timeoutMilliseconds + 1_000 * extraSeconds
        let giveUp = min(deadline, context.clock.monotonicNanoseconds() + Self.leaderWaitNanoseconds)
        while true {
            let now = context.clock.monotonicNanoseconds()
            let remaining = deadline > now ? deadline - now : 0
            let result =
                if let derived { try await proposeBeforeErasure(derived, timeoutNanoseconds: remaining) } else {
                    await propose(command, timeoutNanoseconds: remaining)
                }
            switch result {
            case .applied(let index, let outcome):
                if let turn { end(turn, appliedAt: index) }
                return Committed(outcome: try decode(outcome), index: index.rawValue)
            case .unknown:
                if let turn { keepRoom(of: turn) }
                let health = health
                let cause = health.stalled.isEmpty ? "" : ": \(health.summary)"
                throw .outcomeUnknown(
                    reason: "the write was not confirmed as committed within \(timeoutMilliseconds) ms\(cause)")
            case .refused(.overloaded):
                throw .overloaded(reason: "too many writes are waiting for the log")
            case .refused(.tooLarge):
                throw .invalid(reason: "the leader's disk is too small for a write of \(command.count) bytes: split it")
            case .refused(.stopping):
                throw .unavailable(reason: "this node is stopping")
            case .refused(.diskFull):
                // Within about a second, the nodes release the space that earlier writes took in passing.
                guard context.clock.monotonicNanoseconds() + 10 * Self.retryNanoseconds < giveUp, !Task.isCancelled
                else {
                    throw .overloaded(reason: diskFullReason())
                }
                for _ in 0..<5 { await pause() }
            case .refused(.invalidChange), .refused(.notCaughtUp), .refused(.quorumUnreachable), .refused(.leasesOff):
                throw .unavailable(reason: "the cluster refused the write for an unexpected reason")
            case .refused(.noLeader), .refused(.notLeader), .refused(.transferring), .refused(.changeUnderWay):
                // A cancelled task does not sleep, so further retries would busy-loop.
                guard context.clock.monotonicNanoseconds() + Self.retryNanoseconds < giveUp, !Task.isCancelled else {
                    let isErasing = result == .refused(.changeUnderWay)
                    throw .unavailable(reason: isErasing ? "an erasure is being applied" : noLeaderReason())
                }
                await pause()
            }
        }
    }

    func isApplyHung() -> Bool { node.status.isApplyHung }
    func isReadable() -> Bool { store.isReadable() }

    func featureLevel() -> UInt16 { store.featureLevel() }

    func observeChanges(_ observer: @escaping @Sendable () -> Void) { store.observePeers { _ in observer() } }

    /// Uses the applied configuration, because the identity in an uncommitted one may still be replaced.
    func clusterIdentity() -> UInt64 {
        let known = identity.load(ordering: .relaxed)
        guard known == 0 else { return known }
        // Raft has already decoded this configuration, so decoding cannot fail.
        let applied = try? NodeRecovery.configuration(of: MemoryMachine(store: store).appliedPosition())
        guard let found = applied?.configuration.identity, found != 0 else { return 0 }
        identity.store(found, ordering: .relaxed)
        return found
    }

    func lastLeaseChange() -> UInt64? { store.lastLeaseChange() }
    func lastLinkVersion() -> UInt64 { store.lastLinkVersion() }
    func keyRing() -> KeyRing { store.keyRing() }
    func fleet() -> FleetState? { store.fleet() }
    func sites() -> Sites { store.sites() }
    func recentDigests() -> [RecentDigests.Entry] { store.recentDigests() }

    func enqueueTouch(ids: [String], by recaller: RecallCaller, mayWait: Bool) {
        touches.add(ids, by: recaller, mayWait: mayWait)
    }

    func readBarrier(
        _ consistency: Consistency, timeoutMilliseconds: Int
    ) async throws(ServiceError) -> ReadStamp {
        try requireMembership()
        switch consistency {
        case .stale(let ageMilliseconds):
            return try await stale(ageMillisecondsMax: ageMilliseconds, timeoutMilliseconds)
        case .lease:
            return try await confirmed(isLease: true, timeoutMilliseconds)
        case .linearizable:
            return try await confirmed(isLease: false, timeoutMilliseconds)
        }
    }

    /// Serves a stale read. With an age limit, it waits for one quorum check if the state may be older than that.
    private func stale(
        ageMillisecondsMax bound: UInt64?, _ timeoutMilliseconds: Int
    ) async throws(ServiceError) -> ReadStamp {
        guard let bound else {
            let age = refreshedAgeMilliseconds()
            return ReadStamp(appliedIndex: store.applied().index, ageMilliseconds: age)
        }
        let age = stateAge.age(nowNanoseconds: context.clock.monotonicNanoseconds())
        if let age, age <= bound { return ReadStamp(appliedIndex: store.applied().index, ageMilliseconds: age) }
        let begun = context.clock.monotonicNanoseconds()
        let timeout = UInt64(max(0, timeoutMilliseconds)) * 1_000_000
        let result = await barrier(isLease: false, timeoutNanoseconds: min(timeout, Self.staleWaitNanoseconds))
        let now = context.clock.monotonicNanoseconds()
        if case .ready = result { stateAge.confirmed(asOfNanoseconds: begun) }
        let found = stateAge.age(nowNanoseconds: now)
        guard let found, found <= bound else { throw .tooStale(ageMilliseconds: found, ageMillisecondsMax: bound) }
        return ReadStamp(appliedIndex: store.applied().index, ageMilliseconds: found)
    }

    /// Returns the age of the state at once, and starts a background quorum check if the last one is old.
    func refreshedAgeMilliseconds() -> UInt64? {
        let now = context.clock.monotonicNanoseconds()
        let age = stateAge.age(nowNanoseconds: now)
        if stateAge.shouldRefresh(nowNanoseconds: now) { refresh() }
        return age
    }

    private func refresh() {
        let begun = context.clock.monotonicNanoseconds()
        node.readBarrier(timeoutNanoseconds: Self.refreshWaitNanoseconds) { [stateAge] result in
            if case .ready = result {
                stateAge.confirmed(asOfNanoseconds: begun)
            } else {
                stateAge.refreshFailed()
            }
        }
    }

    private func confirmed(isLease: Bool, _ timeoutMilliseconds: Int) async throws(ServiceError) -> ReadStamp {
        let deadline = deadline(timeoutMilliseconds)
        let giveUp = min(deadline, context.clock.monotonicNanoseconds() + Self.leaderWaitNanoseconds)
        if node.isFarBehind { throw .unavailable(reason: readTimeoutReason(within: nil)) }
        while true {
            let now = context.clock.monotonicNanoseconds()
            let result = await barrier(isLease: isLease, timeoutNanoseconds: deadline > now ? deadline - now : 0)
            switch result {
            case .ready(let applied):
                stateAge.confirmed(asOfNanoseconds: now)
                return ReadStamp(appliedIndex: applied.rawValue, ageMilliseconds: 0)
            case .timedOut:
                throw .unavailable(reason: readTimeoutReason(within: timeoutMilliseconds))
            case .refused(.overloaded):
                throw .overloaded(reason: "too many reads are waiting")
            case .refused(.stopping):
                throw .unavailable(reason: "this node is stopping")
            case .refused:
                // A cancelled task does not sleep, so further retries would busy-loop.
                guard context.clock.monotonicNanoseconds() + Self.retryNanoseconds < giveUp, !Task.isCancelled else {
                    throw .unavailable(reason: noLeaderReason())
                }
                await pause()
            }
        }
    }

    func read<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        try await read(ReadContext(), in: nil, body)
    }

    func read<Result: Sendable>(
        _ readContext: ReadContext, in pinned: PinnedRead?,
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        try await waitUntilReadable(milliseconds: readContext.waitMillisecondsMax)
        let reach = readContext.reach == nil || shouldForceCommit() ? nil : readContext.reach
        if let reach, pinned == nil, MultiThreadedEventLoopGroup.currentEventLoop != nil {
            do {
                let result = try readers.runInline(readContext) { try store.readIfIdle(within: reach, until: $0, body) }
                if let result { return result }
            } catch {
                throw failure(ofRead: error)
            }
        }
        return try await schedule(readContext) { [store] interruption in
            if let pinned { return try pinned.read(until: interruption, body) }
            if readContext.skipsOpenTransaction { return try store.readCommitted(until: interruption, body) }
            return try store.read(within: reach, until: interruption, body)
        }
    }

    /// Lets one recall in 100 ms cause a commit on a quiet leader. Background jobs see only committed writes, so saving
    /// this commit would delay the vector of a new memory. A busy leader commits with each batch of vectors anyway.
    private func shouldForceCommit() -> Bool {
        let period = context.clock.monotonicNanoseconds() / 100_000_000
        guard lastRecallPeriod.exchange(period, ordering: .relaxed) != period else { return false }
        let index = store.applied().index
        let isQuiet = index <= lastRecallIndex.exchange(index, ordering: .relaxed) + Self.quietEntriesMax
        return isQuiet && node.status.role == .leader
    }

    func readIfIdle<Result: Sendable>(
        _ body: @Sendable (StoreReader) throws(StoreError) -> Result
    ) throws(ServiceError) -> Result? {
        guard store.isReadable() else { return nil }
        do throws(StoreError) { return try store.readIfIdle(body) } catch { throw failure(ofRead: error) }
    }

    func similarTitles(_ query: SimilarTitlesQuery, _ readContext: ReadContext) async throws(ServiceError) -> [String] {
        try await waitUntilReadable(milliseconds: readContext.waitMillisecondsMax)
        if let ids = store.similarTitles(query) { return ids }
        return try await schedule(readContext) { [store] in try store.loadSimilarTitles(query, until: $0) }
    }

    func mayHaveTitle(_ start: TitleStart) -> Bool {
        guard store.isReadable() else { return true }
        // The search that follows reports the failure.
        return (try? store.mayHaveTitle(start)) ?? true
    }

    private func schedule<Result: Sendable>(
        _ readContext: ReadContext, _ read: @escaping @Sendable (ReadInterruption) throws -> Result
    ) async throws(ServiceError) -> Result {
        do {
            return try await readers.run(readContext, read)
        } catch let refusal as ServiceError {
            throw refusal
        } catch {
            throw failure(ofRead: error)
        }
    }

    private func failure(ofRead error: any Error) -> ServiceError {
        guard let error = error as? StoreError else { return .storage("\(error)") }
        // Stop instead of serving reads from a corrupt database. The other nodes still have the data.
        if error.isCorruption {
            context.stopSignal.exitImmediately(
                "the database is damaged: \(error). mneme recover --from-peers rebuilds this node")
        }
        guard error.isDiskFull else { return .storage("\(error)") }
        return .unavailable(
            reason:
                "this node's disk is full, so it cannot store the latest writes that a read must see; try another node")
    }

    // MARK: Helpers

    /// Fails fast on a removed node. The other members ignore its messages, so a request would only time out.
    private func requireMembership() throws(ServiceError) {
        guard !context.stopSignal.isRemoved else {
            throw .unavailable(reason: "this node was removed from the cluster and is stopping; try another node")
        }
    }

    private func propose(_ command: [UInt8], timeoutNanoseconds: UInt64) async -> ProposalResult {
        await withCheckedContinuation { continuation in
            node.propose(command, timeoutNanoseconds: timeoutNanoseconds) { continuation.resume(returning: $0) }
        }
    }

    private func barrier(isLease: Bool, timeoutNanoseconds: UInt64) async -> ReadResult {
        await withCheckedContinuation { continuation in
            if isLease {
                node.leaderLeaseRead(timeoutNanoseconds: timeoutNanoseconds) { continuation.resume(returning: $0) }
            } else {
                node.readBarrier(timeoutNanoseconds: timeoutNanoseconds) { continuation.resume(returning: $0) }
            }
        }
    }

    private func decode(_ outcome: [UInt8]) throws(ServiceError) -> Outcome {
        do throws(CodecError) { return try OutcomeCodec.decode(outcome) } catch {
            throw .storage("cannot decode the outcome of an applied command: \(error)")
        }
    }

    private func deadline(_ timeoutMilliseconds: Int) -> UInt64 {
        context.clock.monotonicNanoseconds() + UInt64(max(timeoutMilliseconds, 0)) * 1_000_000
    }

    /// Sleeps before a retry. Cancellation only shortens the sleep, because the callers check their own deadline.
    private func pause() async {
        guard await Task.pause(for: .nanoseconds(Self.retryNanoseconds)) else { return }
    }
}
