import Logging
import MnemeStore
import Operations
import Raft
import Retry
import Service
import Synchronization

/// Runs clock comparisons: each node requests them, every voter reports its time, and the state machine computes the
/// time that a majority agrees on.
///
/// A node distrusts its own clock for a while after a jump or a long downtime (`ClockProbation`). It does not report
/// its time then, so that it cannot help form a majority for a wrong time.
final class ClockSyncJob: ClockSynchronization {
    private static let tick = Duration.seconds(2)
    private static let ticksPerSave = 5
    /// How long a comparison, and any write that waits for it, waits for the voters to report their times.
    private static let responseTimeout = Duration.seconds(2)

    private let service: ReplicatedMemoryService
    private let store: MemoryStore
    private let voters: @Sendable () -> [UInt64]
    private let save: @Sendable (ClockProbation) -> Void
    private let logger: Logger
    /// Concurrent callers share one comparison, because a new request would discard the responses to the pending one.
    private let running = Mutex<Task<ServiceError?, Never>?>(nil)

    private var clock: ClusterClock { service.context.clock }
    private var nodeID: UInt64 { service.context.nodeID }

    init(
        service: ReplicatedMemoryService, store: MemoryStore, voters: @escaping @Sendable () -> [UInt64],
        save: @escaping @Sendable (ClockProbation) -> Void, logger: Logger
    ) {
        self.service = service
        self.store = store
        self.voters = voters
        self.save = save
        self.logger = logger
    }

    /// Runs until the task is cancelled.
    func run() async {
        let (rounds, next) = AsyncStream.makeStream(of: AgreedTime.self, bufferingPolicy: .bufferingNewest(1))
        store.observeTime { [clock] time in
            clock.recordAgreement(time)
            next.yield(time)
        }
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.reportTime(rounds) }
            group.addTask { await self.compareWhenDue() }
            await group.waitForAll()
        }
    }

    // MARK: ClockSynchronization

    func synchronize() async throws(ServiceError) {
        if clock.isOutdated, let failure = await compare() { throw failure }
    }

    func ttlStartNanoseconds() -> Int64 { clock.ttlStartNanoseconds() }

    func disagreement() -> String? {
        let error = clock.errorNanoseconds
        guard !ClusterClock.areClose(error, 0) else { return nil }
        let now = clock.wallNanoseconds()
        return "the store's time is \(Timestamp.text(nanoseconds: now)), but this machine's clock is "
            + "\(error.magnitude / 1_000_000_000) s \(error < 0 ? "behind" : "ahead of") it\(probationNote)"
    }

    func collectionBlocker() -> String? {
        let time = store.agreedTime()
        let now = clock.wallNanoseconds()
        if clock.agreementAgeNanoseconds == nil, let disagreement = disagreement() { return disagreement }
        guard !time.allowsCutoff(now) else { return nil }
        return "the clock shows \(Timestamp.text(nanoseconds: now)), but the last time that a majority of the clocks "
            + "confirmed is \(Timestamp.text(nanoseconds: time.nanoseconds))\(probationNote)"
    }

    private var probation: ClockProbation? { clock.probation(agreed: store.agreedTime().nanoseconds) }

    private var probationNote: String {
        probation.map { "; this node trusts its clock again in \($0.remainingNanoseconds / 1_000_000_000 + 1) s" } ?? ""
    }

    // MARK: Comparisons

    private func reportTime(_ rounds: AsyncStream<AgreedTime>) async {
        var reportedRound: UInt64 = 0
        for await time in rounds {
            guard time.round > reportedRound, time.agreedRound < time.round, time.voters.contains(nodeID) else {
                continue
            }
            reportedRound = time.round
            guard let own = clock.timeToReport() else {
                logger.notice("this node's clock jumped, or the node was down for a long time\(probationNote)")
                continue
            }
            do throws(ServiceError) {
                _ = try await submit(.reportTime(ReportTimeCommand(node: nodeID, round: time.round, nanoseconds: own)))
            } catch {
                logger.debug("cannot report this node's time for a clock comparison: \(error)")
            }
        }
    }

    private func compareWhenDue() async {
        for ticks in 0... {
            if ticks.isMultiple(of: Self.ticksPerSave), let probation { save(probation) }
            guard await Task.pause(for: Self.tick) else { return }
            if clock.isComparisonDue { _ = await compare() }
        }
    }

    /// - Returns: the error if the cluster is unavailable. The next write then tries again.
    private func compare() async -> ServiceError? {
        let task = running.withLock { current in
            let task = current ?? startComparison()
            current = task
            return task
        }
        return await task.value
    }

    private func startComparison() -> Task<ServiceError?, Never> {
        Task {
            let failure = await requestComparison()
            if failure == nil { clock.endComparison() }
            running.withLock { $0 = nil }
            return failure
        }
    }

    private func requestComparison() async -> ServiceError? {
        let voters = voters()
        let began = clock.beginComparison()
        do throws(ServiceError) {
            clock.recordRequest(round: try await submit(.requestTime(RequestTimeCommand(voters: voters))), began: began)
        } catch {
            logger.debug("clock comparison postponed: \(error)")
            if case .unavailable = error { return error }
            return nil
        }
        // The agreement may have been applied before the request was recorded.
        clock.recordAgreement(store.agreedTime())
        if voters == [nodeID], probation != nil { return nil }
        let deadline = ContinuousClock.now + Self.responseTimeout
        while clock.awaitsAgreement, ContinuousClock.now < deadline {
            guard await Task.pause(for: .milliseconds(5)) else { break }
        }
        return nil
    }

    /// - Returns: the index of the entry.
    private func submit(_ command: Command) async throws(ServiceError) -> UInt64 {
        let envelope = CommandEnvelope(timeNanoseconds: clock.wallNanoseconds(), command: command)
        return try await service.submit(envelope, timeoutMilliseconds: 5_000).index
    }
}
