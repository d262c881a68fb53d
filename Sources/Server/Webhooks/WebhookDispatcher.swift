import Logging
import MnemeStore
import NIOCore
import Service
import Synchronization

/// Delivers webhook events. The leader sends them and commits each subscriber's cursor, its position in the stream of
/// changes, to the Raft log.
///
/// `WebhookScheduler` decides which deliveries are due, and `WebhookSender` performs them. Because the cursors are
/// replicated, a new leader resumes where the old one stopped. Events that the old leader sent but did not record are
/// sent again with the same delivery number. A follower never starts a delivery, and a delivery is not repeated just
/// because its result cannot be committed. One subscriber must not delay the others.
public final class WebhookDispatcher: Sendable {
    /// Sends a message to a URL. It must return promptly when its task is cancelled.
    typealias Send = @Sendable (WebhookMessage, String) async -> WebhookResult

    private static let updatesMax = 512

    private enum Event: Sendable {
        case tick
        case attemptFinished(WebhookScheduler.Due, WebhookResult)
        case committed(WebhookScheduler.ProgressUpdate, failure: ServiceError?)
    }

    /// The in-memory state of one call of `run`.
    private struct Progress {
        var scheduler = WebhookScheduler()
        var isCommitting = false
        /// False after a failed commit, which is retried only at the next poll.
        var mayCommit = true
    }

    private let service: any MemoryService
    private let isLeader: @Sendable () -> Bool
    private let clock: any TimeSource
    private let logger: Logger
    private let pause: Duration
    private let send: Send
    private let counters: WebhookCounters

    /// - Parameter pause: The interval between two polls of the change stream.
    init(
        service: any MemoryService, isLeader: @escaping @Sendable () -> Bool, clock: any TimeSource, logger: Logger,
        pause: Duration = .milliseconds(500), counters: WebhookCounters = WebhookCounters(), send: @escaping Send
    ) {
        self.service = service
        self.isLeader = isLeader
        self.clock = clock
        self.logger = logger
        self.pause = pause
        self.send = send
        self.counters = counters
    }

    /// Creates a dispatcher that delivers over HTTP.
    public convenience init(
        service: any MemoryService, isLeader: @escaping @Sendable () -> Bool, loops: any EventLoopGroup,
        counters: WebhookCounters, clock: any TimeSource, logger: Logger
    ) {
        let sender = WebhookSender(loops: loops)
        self.init(service: service, isLeader: isLeader, clock: clock, logger: logger, counters: counters) {
            await sender.send($0, to: $1)
        }
    }

    /// Runs until the task is cancelled and all of its child tasks have finished.
    /// - Parameter activity: Lets the dispatcher sleep while it has no subscribers.
    public func run(_ activity: Activity? = nil) async {
        let listener = (activity ?? Activity()).makeListener()
        await withTaskGroup(of: Event.self) { group in
            var progress = Progress()
            group.addTask { await self.waitForTick(listener, isIdle: false) }
            while let event = await group.next() {
                // Child tasks are cancelled with this one. Drain them without starting new work.
                if Task.isCancelled { continue }
                switch event {
                case .tick:
                    progress.mayCommit = true
                    let isIdle = await poll(&progress.scheduler) && progress.scheduler.queues.isEmpty && activity != nil
                    group.addTask { await self.waitForTick(listener, isIdle: isIdle) }
                case .attemptFinished(let due, let result): recordAttempt(due, result, &progress.scheduler)
                case .committed(let update, let failure): finishCommit(update, failure, &progress)
                }
                guard isLeader() else { continue }
                for due in progress.scheduler.next(nowNanoseconds: clock.monotonicNanoseconds()) {
                    group.addTask { await self.attempt(due) }
                }
                guard !progress.isCommitting, progress.mayCommit else { continue }
                let update = progress.scheduler.pendingUpdate(countMax: Self.updatesMax)
                guard !update.isEmpty else { continue }
                progress.isCommitting = true
                group.addTask { await self.commit(update) }
            }
        }
    }

    private func waitForTick(_ listener: Activity.Listener, isIdle: Bool) async -> Event {
        _ = await listener.wait(atLeast: pause, atMost: isIdle ? nil : .zero)
        return .tick
    }

    /// Reads new subscriptions and events. It runs between two events of the run loop, so the state that it reads is
    /// never older than the progress that the scheduler knows to be committed.
    /// - Returns: False if the read failed.
    private func poll(_ scheduler: inout WebhookScheduler) async -> Bool {
        guard isLeader() else {
            scheduler.leadershipEnded()
            return true
        }
        let current = scheduler
        var context = ReadContext()
        // A new subscription is committed to SQLite at once, so only the events of known ones need a commit.
        context.skipsOpenTransaction = current.queues.isEmpty
        do throws(ServiceError) {
            scheduler = try await service.read(context, in: nil) { [clock] reader throws(StoreError) in
                var next = current
                try next.poll(from: reader, wallNanoseconds: clock.wallNanoseconds())
                return next
            }
        } catch {
            logger.notice("webhook delivery is delayed: \(error)")
            return false
        }
        return true
    }

    private func attempt(_ due: WebhookScheduler.Due) async -> Event {
        let message = WebhookMessage(
            due.item.delivery, secretHash: due.subscription.secretHash, nowNanoseconds: clock.wallNanoseconds())
        let result = await send(message, due.subscription.url)
        counters.count(result)
        return .attemptFinished(due, result)
    }

    private func recordAttempt(
        _ due: WebhookScheduler.Due, _ result: WebhookResult, _ scheduler: inout WebhookScheduler
    ) {
        let now = clock.monotonicNanoseconds()
        guard let count = scheduler.recordAttempt(due, result, nowNanoseconds: now), let problem = result.problem,
            count.nonzeroBitCount == 1
        else { return }
        // Log only the 1st, 2nd, 4th, 8th, ... consecutive failure.
        logger.notice("webhook \(due.subscription.id), attempt \(count): \(problem)")
    }

    private func commit(_ update: WebhookScheduler.ProgressUpdate) async -> Event {
        let now = clock.wallNanoseconds()
        let at = Timestamp.text(nanoseconds: now)
        var commands: [Command] = []
        if !update.settled.isEmpty {
            commands.append(.settleDeliveries(SettleDeliveriesCommand(results: update.settled, at: at)))
        }
        if !update.subscribers.isEmpty {
            commands.append(.recordProgress(RecordProgressCommand(subscribers: update.subscribers, at: at)))
        }
        do throws(ServiceError) {
            for command in commands { try await service.commit(command, atNanoseconds: now) }
            return .committed(update, failure: nil)
        } catch {
            return .committed(update, failure: error)
        }
    }

    private func finishCommit(
        _ update: WebhookScheduler.ProgressUpdate, _ failure: ServiceError?, _ progress: inout Progress
    ) {
        progress.isCommitting = false
        guard let failure else { return progress.scheduler.markCommitted(update) }
        progress.mayCommit = false
        logger.notice("cannot persist the delivery progress of \(update.count) webhooks yet: \(failure)")
    }
}

/// Counts the webhook requests that a node has sent, and those that were not accepted.
public final class WebhookCounters: Sendable {
    private let counts = Mutex<(sent: UInt64, failed: UInt64)>((0, 0))

    public init() {}

    public var current: (sent: UInt64, failed: UInt64) { counts.withLock { $0 } }

    func count(_ result: WebhookResult) {
        counts.withLock {
            $0.sent += 1
            if result != .delivered { $0.failed += 1 }
        }
    }
}
