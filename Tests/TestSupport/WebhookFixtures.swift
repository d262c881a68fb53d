// Fixtures for the webhook tests: a scripted receiver, a manual clock, and a signal for waiting on events.
//
// Every wait is for an event and has a deadline.

import LocalStore
import Logging
import NIOCore
import Raft
import Synchronization
import Testing

@testable import MnemeStore
@testable import Service
@testable import StateMachine
@testable import Webhooks

/// Wakes a waiting test at every event, so that it can check its condition again.
final class EventSignal: Sendable {
    private let stream: AsyncStream<Void>
    private let continuation: AsyncStream<Void>.Continuation

    init() { (stream, continuation) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1)) }

    func notify() { continuation.yield() }

    /// Waits until `holds` returns true, and fails the test after `seconds`. Supports one waiter at a time.
    func wait(for what: String, seconds: Int = 20, _ holds: () async throws -> Bool) async throws {
        let start = ContinuousClock.now
        // Wake the waiter at the deadline even if no more events arrive.
        let alarm = Task { [self] in
            do { try await Task.sleep(for: .seconds(seconds)) } catch { return }
            notify()
        }
        defer { alarm.cancel() }
        notify()
        for await _ in stream {
            if try await holds() { return }
            try #require(ContinuousClock.now - start < .seconds(seconds), "not within \(seconds) s: \(what)")
        }
    }
}

/// Records webhook requests and responds as scripted. Requests to a URL in `silent` hang until the sender cancels them.
final class WebhookReceiver: Sendable {
    struct Request: Sendable {
        var url: String
        var body: String
        var headers: [String: String]
        var number: Int64 { headers["x-mneme-delivery"].flatMap { Int64($0) } ?? -1 }
    }
    private struct State {
        var requests: [Request] = []
        var problems: [String: String] = [:]
        var silent: Set<String> = []
        var running: [String: Int] = [:]
        var peakInFlight = 0
        var peakInFlightPerURL = 0
    }
    private let state = Mutex(State())
    let events: EventSignal

    init(events: EventSignal) { self.events = events }

    func send(_ message: WebhookMessage, _ url: String) async -> WebhookResult {
        let headers = Dictionary(uniqueKeysWithValues: message.headers.map { ($0.name, $0.value) })
        let (problem, isSilent) = state.withLock { state in
            state.requests.append(
                Request(url: url, body: String(decoding: message.body, as: UTF8.self), headers: headers))
            state.running[url, default: 0] += 1
            state.peakInFlight = max(state.peakInFlight, state.running.values.reduce(0, +))
            state.peakInFlightPerURL = max(state.peakInFlightPerURL, state.running[url] ?? 0)
            return (state.problems[url], state.silent.contains(url))
        }
        events.notify()
        if isSilent { await Self.cancellation() }
        state.withLock { $0.running[url, default: 1] -= 1 }
        if isSilent { return .failed(reason: "cancelled") }
        guard let problem else { return .delivered }
        return Int(problem.drop { !$0.isNumber }).map { WebhookResult(status: $0) } ?? .failed(reason: problem)
    }

    private static func cancellation() async {
        let (never, end) = AsyncStream.makeStream(of: Void.self)
        for await _ in never {}
        withExtendedLifetime(end) {}
    }

    func fail(_ url: String, _ problem: String?) { state.withLock { $0.problems[url] = problem } }
    func silence(_ url: String) { state.withLock { _ = $0.silent.insert(url) } }
    func requests(to url: String) -> [Request] { state.withLock { $0.requests.filter { $0.url == url } } }
    var count: Int { state.withLock { $0.requests.count } }
    var peakInFlight: Int { state.withLock { $0.peakInFlight } }
    var peakInFlightPerURL: Int { state.withLock { $0.peakInFlightPerURL } }
}

final class ManualClock: Clock, TimeSource {
    private let now = Mutex<UInt64>(1_000_000_000)
    func monotonicNanoseconds() -> UInt64 { now.withLock { $0 } }
    func wallNanoseconds() -> Int64 { TestClock.start }
    func after(nanoseconds: UInt64, on lane: any SerialQueue, _ work: @escaping @Sendable () -> Void) {}
    func advance(seconds: UInt64) { now.withLock { $0 += seconds * 1_000_000_000 } }
}

/// A service that signals every read and write, so that a test can wait for the dispatcher to poll or to settle
/// deliveries.
final class SignalingService: ServiceDouble {
    private let base: LocalService
    private let events: EventSignal
    private let counts = Mutex((reads: 0, readsWithoutCommit: 0, failures: 0))

    init(_ base: LocalService, _ events: EventSignal) {
        self.base = base
        self.events = events
    }
    var reads: Int { counts.withLock { $0.reads } }
    var readsWithoutCommit: Int { counts.withLock { $0.readsWithoutCommit } }
    /// The number of writes that failed.
    var failures: Int { counts.withLock { $0.failures } }

    func submit(_ envelope: CommandEnvelope, timeoutMilliseconds: Int) async throws(ServiceError) -> Committed {
        defer { events.notify() }
        do throws(ServiceError) {
            return try await base.submit(envelope, timeoutMilliseconds: timeoutMilliseconds)
        } catch {
            counts.withLock { $0.failures += 1 }
            throw error
        }
    }
    func read<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        defer {
            counts.withLock { $0.reads += 1 }
            events.notify()
        }
        return try await base.read(body)
    }
    func read<Result: Sendable>(
        _ context: ReadContext, in pinned: PinnedRead?,
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        if context.skipsOpenTransaction { counts.withLock { $0.readsWithoutCommit += 1 } }
        return try await read(body)
    }
    func featureLevel() -> UInt16 { base.featureLevel() }
    func keyRing() -> KeyRing { base.keyRing() }
    func fleet() -> FleetState? { base.fleet() }
    func recentDigests() -> [RecentDigests.Entry] { base.recentDigests() }
    func enqueueTouch(ids: [String], by recaller: RecallCaller, mayWait: Bool) {
        base.enqueueTouch(ids: ids, by: recaller, mayWait: mayWait)
    }
    func readBarrier(_ consistency: Consistency, timeoutMilliseconds: Int) async throws(ServiceError) -> ReadStamp {
        try await base.readBarrier(consistency, timeoutMilliseconds: timeoutMilliseconds)
    }
    func status() async -> NodeStatus { await base.status() }
    func metricsText() async -> String { await base.metricsText() }
}

/// A running webhook dispatcher over a fresh store.
struct DispatcherFixture: Sendable {
    let api: APIFixture
    let events: EventSignal
    let receiver: WebhookReceiver
    let clock = ManualClock()
    let service: SignalingService
    private let leads = LeaderFlag()

    private final class LeaderFlag: Sendable {
        let value = Mutex((leads: true, asked: 0))
    }

    private init() throws {
        events = EventSignal()
        api = try APIFixture()
        receiver = WebhookReceiver(events: events)
        service = SignalingService(api.service, events)
    }

    /// - Parameter prepare: Runs before the dispatcher's first poll.
    static func run(
        prepare: (DispatcherFixture) async throws -> Void = { _ in }, _ body: (DispatcherFixture) async throws -> Void
    ) async throws {
        let fixture = try DispatcherFixture()
        try await prepare(fixture)
        let (receiver, leads, bell) = (fixture.receiver, fixture.leads, fixture.events)
        let dispatcher = WebhookDispatcher(
            service: fixture.service,
            isLeader: {
                bell.notify()
                return leads.value.withLock { value in
                    value.asked += 1
                    return value.leads
                }
            }, clock: fixture.clock, logger: Logger(label: "test"), pause: .milliseconds(2),
            send: { await receiver.send($0, $1) })
        let running = Task { await dispatcher.run() }
        do {
            try await body(fixture)
        } catch {
            running.cancel()
            await running.value
            throw error
        }
        running.cancel()
        await running.value
    }

    func subscribe(_ url: String, more: String = "") async throws {
        let made = await api.send("POST", "/api/v1/subscriptions", json: #"{"url":"\#(url)"\#(more)}"#)
        try #require(made.status == 201, "\(made.text)")
    }

    func store(_ title: String, namespace: String = "global") async throws {
        _ = try await api.create(#"{"title":"\#(title)","content":"c","namespace":"\#(namespace)"}"#)
    }

    /// Returns the subscription's dispatch count and failure count, as the API reports them.
    func counts(_ url: String) async -> [Int] {
        let rows = await api.send("GET", "/api/v1/subscriptions").json["subscriptions"]?.arrayValue
        let row = rows?.first { $0["url"]?.stringValue == url }
        return [row?["dispatch_count"]?.integerValue ?? -1, row?["failure_count"]?.integerValue ?? -1]
    }

    /// Waits until the dispatcher has completed `count` more polls.
    func waitForPolls(_ count: Int = 2) async throws {
        let before = service.reads
        try await events.wait(for: "\(count) polls") { service.reads > before + count }
    }

    /// Revokes leadership until the dispatcher has noticed, then restores it.
    func loseLeadership() async throws {
        leads.value.withLock { $0 = (false, 0) }
        try await events.wait(for: "the loss is noticed") { leads.value.withLock { $0.asked } > 4 }
        leads.value.withLock { $0.leads = true }
    }
}

extension Delivery {
    static func example(_ number: Int64 = 7, for subscription: String = "s") -> Delivery {
        Delivery(
            number: number, subscriptionID: subscription, event: "memory_store", memoryID: "m-1", namespace: "ops",
            agentID: nil, createdAt: TestClock.startText)
    }
}

extension Subscription {
    static func example(_ id: String, namespace: String? = nil) -> Subscription {
        Subscription(
            SubscribeCommand(
                id: id, url: "https://\(id).example.com/", events: "*", secretHash: [], namespaceFilter: namespace,
                agentFilter: nil, caller: "ada", agentRowID: "a", at: TestClock.startText), number: 1)
    }
}
