import Dispatch
import Logging
import MnemeStore
import Raft
import Retry
import Service
import Synchronization

/// Removes erased text from this node's files, and reports its progress through the log.
///
/// It runs on every node. It derives what is left to do from the replicated state and the files, so it also resumes
/// after a crash and starts after a snapshot was installed. One pass covers all erasures that preceded it. It also
/// rewrites a large database that is mostly free space.
final class ScrubJob: Sendable {
    private static let pause = Duration.milliseconds(250)
    private static let setAsideInterval = Duration.seconds(10)
    private static let shrinkInterval = Duration.seconds(10)
    private static let shrinkRetryInterval = Duration.seconds(600)
    /// How long to wait for an erasure that was announced. Its caller may have been interrupted.
    private static let seriesPauseMax = Duration.seconds(15)
    /// A scrub rewrites the whole database, however small the subtree that has moved. A scrub that only moves have asked
    /// for therefore waits this many times as long as the last one took, up to a limit, and covers all moves since.
    private static let moveDelayFactor = 19
    private static let moveDelayMax = Duration.seconds(300)

    private let node: RaftNode
    private let service: ReplicatedMemoryService
    private let store: MemoryStore
    private let dataDirectory: String
    private let logger: Logger
    /// Rewriting blocks on the disk, so it must not run on the cooperative thread pool.
    private let queue = DispatchQueue(label: "mneme-scrub")
    private let isCancelled = Atomic(false)

    init(node: RaftNode, service: ReplicatedMemoryService, store: MemoryStore, dataDirectory: String, logger: Logger) {
        self.node = node
        self.service = service
        self.store = store
        self.dataDirectory = dataDirectory
        self.logger = logger
    }

    /// Runs until the task is cancelled.
    func run() async {
        await withTaskCancellationHandler {
            var setAsideDue = ContinuousClock.now
            var moveScrubDue = ContinuousClock.now
            var shrinkDue = ContinuousClock.now + Self.shrinkInterval
            let listener = service.context.activity.makeListener()
            var isClean = false
            var latest = (erasure: UInt64(0), seenAt: ContinuousClock.now)
            while await listener.wait(atLeast: Self.pause, atMost: isClean ? min(shrinkDue, setAsideDue) - .now : .zero)
            {
                if ContinuousClock.now >= shrinkDue {
                    let isCompact = await blocking { [self] in shrinkStore() }
                    shrinkDue = .now + (isCompact ? Self.shrinkInterval : Self.shrinkRetryInterval)
                }
                isClean = false
                guard let (erasure, report, isRequested, expectsMore) = replicatedState() else { continue }
                if erasure != latest.erasure { latest = (erasure, .now) }
                isClean = erasure == 0 || (report.finished >= erasure && !store.needsRewrite(for: erasure))
                if !isClean {
                    let start = ContinuousClock.now
                    if expectsMore, start < latest.seenAt + Self.seriesPauseMax { continue }
                    guard isRequested || report.finished >= erasure || start >= moveScrubDue else { continue }
                    await scrub(erasure, after: report)
                    moveScrubDue = .now + min(start.duration(to: .now) * Self.moveDelayFactor, Self.moveDelayMax)
                } else if ContinuousClock.now >= setAsideDue {
                    setAsideDue = .now + Self.setAsideInterval
                    if erasure > 0 { _ = await update(report, finished: erasure, .done) }
                }
            }
        } onCancel: {
            isCancelled.store(true, ordering: .relaxed)
        }
    }

    /// Returns the latest erasure and this node's report, or nil if they cannot be read at the moment.
    /// `isRequested` says whether a caller waits for an erasure that this node has not finished.
    private func replicatedState() -> (erasure: UInt64, report: ScrubReport, isRequested: Bool, expectsMore: Bool)? {
        do {
            // Erasures and scrub reports are committed to SQLite at once, so this read sees them without forcing a
            // commit.
            return try store.readCommittedIfIdle { (reader) throws(StoreError) in
                let report = try reader.scrubReport(of: service.context.nodeID)
                let isRequested = try reader.hasRequestedErasure(after: report.finished)
                let latest = try reader.erasures(limit: 1).first?.index ?? 0
                return (latest, report, isRequested, try reader.expectsMoreErasures())
            }
        } catch {
            logger.debug("cannot check for erasures: \(error)")
            return nil
        }
    }

    /// Repeats `step` until the files are clean or the task is cancelled.
    private func scrub(_ erasure: UInt64, after earlier: ScrubReport) async {
        var report = earlier
        var previous: ScrubStage?
        while true {
            let stage = await step(erasure, mayRewrite: previous != nil && previous != .compactingLog)
            guard !Task.isCancelled else { return }
            if stage != previous { logger.notice("erasure \(erasure): this node \(stage.text)") }
            previous = stage
            report = await update(report, finished: stage == .done ? erasure : report.finished, stage)
            if stage == .done { return }
            guard await Task.pause(for: Self.pause(after: stage)) else { return }
        }
    }

    private static func pause(after stage: ScrubStage) -> Duration {
        switch stage {
        case .done, .rewritingDatabase, .compactingLog: .milliseconds(50)
        case .awaitingReaders, .awaitingTransfer, .awaitingFollowers: pause
        case .awaitingDiskSpace: .seconds(2)
        case .awaitingFewerWrites, .failed: .seconds(30)
        }
    }

    /// Does all the work that is possible now. The log comes first, because compacting it frees space for the rewrite.
    /// - Parameter mayRewrite: If false, a rewrite is only announced, so that it is reported before it starts.
    private func step(_ erasure: UInt64, mayRewrite: Bool) async -> ScrubStage {
        let log = await withCheckedContinuation { done in
            node.scrubLog(through: LogIndex(erasure)) { done.resume(returning: $0) }
        }
        if log == .needsCheckpoint { return .compactingLog }
        if !mayRewrite, store.needsRewrite(for: erasure) { return .rewritingDatabase }
        let files = await blocking { [self] in scrubStore(erasure) }
        guard files == .done, log != .done else { return files }
        return log == .needsFollowers ? .awaitingFollowers : .awaitingDiskSpace
    }

    private func scrubStore(_ erasure: UInt64) -> ScrubStage {
        do throws(StoreError) {
            if store.needsRewrite(for: erasure) {
                _ = try store.rewriteDatabase { [self] in isCancelled.load(ordering: .relaxed) }
            }
            if store.needsRewrite(for: erasure) { return .awaitingFewerWrites }
            return try store.scrubStage(ofOtherFilesFor: erasure)
        } catch {
            guard !isCancelled.load(ordering: .relaxed) else { return .failed }
            exitIfFatal(error)
            if error.isDiskFull { return .awaitingDiskSpace }
            logger.warning("cannot remove erased text from this node's files: \(error)")
            return .failed
        }
    }

    /// Returns the database's free space to the file system, if the store asks for that.
    /// - Returns: false if the attempt failed.
    private func shrinkStore() -> Bool {
        guard store.wantsRewrite else { return true }
        do throws(StoreError) {
            return try store.rewriteDatabase { [self] in isCancelled.load(ordering: .relaxed) }
        } catch {
            guard !isCancelled.load(ordering: .relaxed) else { return false }
            exitIfFatal(error)
            logger.warning("cannot shrink the database, and will try again later: \(error)")
            return false
        }
    }

    private func exitIfFatal(_ error: StoreError) {
        if error.isCorruption {
            service.context.stopSignal.exitImmediately(
                "the database is damaged: \(error). mneme recover --from-peers rebuilds this node")
        }
        if !store.isUsable { service.context.stopSignal.exitImmediately("the store failed: \(error)") }
    }

    /// Proposes a new report if it differs from `report`.
    /// - Returns: The report that the cluster now has.
    private func update(_ report: ScrubReport, finished: UInt64, _ stage: ScrubStage) async -> ScrubReport {
        let setAside = await blocking { [dataDirectory] in DirectoryQuarantine.directories(of: dataDirectory) }
        let new = ScrubReport(finished: finished, stage: stage, setAside: Array(setAside.prefix(ScrubReport.pathsMax)))
        guard new != report else { return report }
        let command = ReportScrubCommand(node: service.context.nodeID, report: new)
        do throws(ServiceError) {
            _ = try await service.submit(
                CommandEnvelope(
                    timeNanoseconds: service.context.clock.wallNanoseconds(), command: .reportScrub(command)),
                timeoutMilliseconds: 2_000)
            return new
        } catch {
            logger.debug("cannot report the progress of an erasure to the cluster yet: \(error)")
            return report
        }
    }

    private func blocking<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { done in queue.async { done.resume(returning: body()) } }
    }
}
