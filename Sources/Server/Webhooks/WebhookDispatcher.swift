import Logging
import NIOCore
import Service
import StateMachine

/// Tells subscribers what was stored: the leader sends, and proposes how far each has been told.
///
/// Each subscriber's position stands in the log, so a new leader goes on where the old one stopped. What the old one
/// sent but could not record is sent again, under the same delivery number. A node never begins to send while another
/// leads, and does not repeat a delivery merely because the log cannot be told. One subscriber must not hold up the
/// others.
public final class WebhookDispatcher: Sendable {
    /// How a message gets to its subscriber. Returns soon after its task was cancelled.
    typealias Send = @Sendable (WebhookMessage, String) async -> WebhookAnswer

    private static let newsMax = 512

    private enum Event: Sendable {
        case pauseOver
        case ended(WebhookQueue.Due, WebhookAnswer)
        case told(WebhookQueue.News, failure: ServiceError?)
    }

    /// What one run knows; it ends with it.
    private struct Progress {
        var queue = WebhookQueue()
        var isTelling = false
        /// After a failure only the next look tries again.
        var mayTell = true
    }

    private let service: any MemoryService
    private let isLeader: @Sendable () -> Bool
    private let clock: any TimeSource
    private let logger: Logger
    private let pause: Duration
    private let send: Send

    /// - Parameter pause: between two looks at the stream.
    init(
        service: any MemoryService, isLeader: @escaping @Sendable () -> Bool, clock: any TimeSource, logger: Logger,
        pause: Duration = .milliseconds(500), send: @escaping Send
    ) {
        self.service = service
        self.isLeader = isLeader
        self.clock = clock
        self.logger = logger
        self.pause = pause
        self.send = send
    }

    /// Sends over the network.
    public convenience init(
        service: any MemoryService, isLeader: @escaping @Sendable () -> Bool, loops: any EventLoopGroup,
        resolvers: ResolverPool, clock: any TimeSource, logger: Logger
    ) {
        let sender = WebhookSender(loops: loops, resolvers: resolvers)
        self.init(service: service, isLeader: isLeader, clock: clock, logger: logger) { await sender.send($0, to: $1) }
    }

    /// Runs until the task is cancelled, and what it began has ended.
    public func run() async {
        await withTaskGroup(of: Event.self) { group in
            var progress = Progress()
            group.addTask { await self.waitForPause() }
            while let event = await group.next() {
                // The group's tasks are cancelled with this one; they are waited for, and begin nothing new.
                if Task.isCancelled { continue }
                switch event {
                case .pauseOver:
                    progress.mayTell = true
                    await look(&progress.queue)
                    group.addTask { await self.waitForPause() }
                case .ended(let due, let answer): ended(due, answer, &progress.queue)
                case .told(let news, let failure): told(news, failure, &progress)
                }
                guard isLeader() else { continue }
                for due in progress.queue.next(nowNanoseconds: clock.monotonicNanoseconds()) {
                    group.addTask { await self.attempt(due) }
                }
                guard !progress.isTelling, progress.mayTell else { continue }
                let news = progress.queue.news(countMax: Self.newsMax)
                guard !news.isEmpty else { continue }
                progress.isTelling = true
                group.addTask { await self.tell(news) }
            }
        }
    }

    private func waitForPause() async -> Event {
        do { try await Task.sleep(for: pause) } catch { return .pauseOver }
        return .pauseOver
    }

    /// Between two events, so that what it sees is not older than what the queue was told.
    private func look(_ queue: inout WebhookQueue) async {
        guard isLeader(), service.hasBaseline() else { return queue.leadershipEnded() }
        let current = queue
        do throws(ServiceError) {
            queue = try await service.read { reader throws(StoreError) in
                var next = current
                try next.look(at: reader)
                return next
            }
        } catch {
            logger.notice("webhooks are put off: \(error)")
        }
    }

    private func attempt(_ due: WebhookQueue.Due) async -> Event {
        let message = WebhookMessage(
            due.item.delivery, secretHash: due.subscription.secretHash, nowNanoseconds: clock.wallNanoseconds())
        return .ended(due, await send(message, due.subscription.url))
    }

    private func ended(_ due: WebhookQueue.Due, _ answer: WebhookAnswer, _ queue: inout WebhookQueue) {
        let now = clock.monotonicNanoseconds()
        guard let count = queue.ended(due, answer, nowNanoseconds: now), let problem = answer.problem,
            count.nonzeroBitCount == 1
        else { return }
        // The first of a row, and then ever more rarely.
        logger.notice("webhook \(due.subscription.id), attempt \(count): \(problem)")
    }

    private func tell(_ news: WebhookQueue.News) async -> Event {
        let now = clock.wallNanoseconds()
        let at = Timestamp.text(nanoseconds: now)
        var commands: [Command] = []
        if !news.settled.isEmpty { commands.append(.settle(SettleCommand(results: news.settled, at: at))) }
        // Before its level there is no stream, and nothing that could be told of it.
        if !news.subscribers.isEmpty, service.featureLevel() >= FeatureLevel.changes {
            commands.append(.notePeers(NotePeersCommand(subscribers: news.subscribers, at: at)))
        }
        do throws(ServiceError) {
            for command in commands {
                _ = try await service.submit(
                    CommandEnvelope(timeNanoseconds: now, command: command), timeoutMilliseconds: 10_000)
            }
            return .told(news, failure: nil)
        } catch {
            return .told(news, failure: error)
        }
    }

    private func told(_ news: WebhookQueue.News, _ failure: ServiceError?, _ progress: inout Progress) {
        progress.isTelling = false
        guard let failure else { return progress.queue.wasTold(news) }
        progress.mayTell = false
        logger.notice("how far \(news.count) webhooks are cannot be kept yet: \(failure)")
    }
}
