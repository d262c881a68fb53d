import NIOCore
import NIOPosix

/// A client of a whole cluster: asks one node and goes to the next by itself.
///
/// The client keeps one connection per endpoint and remembers which endpoint worked last. It never repeats a write that
/// has no idempotency key, because the write could take effect twice.
public actor MemoryClient {
    public nonisolated let endpoints: [Endpoint]
    public nonisolated let options: ClientOptions
    /// With less time than this no attempt is begun but the first: one that cannot be answered in time only makes the
    /// outcome of a write unknown.
    private static let attemptMillisecondsMin: Int64 = 50
    /// This is longer than an election, so that a healthy cluster seldom gets a request twice.
    private static let shareMillisecondsMax: Int64 = 2_000

    let eventLoop: any EventLoop
    /// The connection to each endpoint, or the attempt to make it; shared by all callers.
    private var slots: [EventLoopFuture<HTTPConnection>?]
    private var preferred = 0

    /// - Parameters:
    ///   - endpoints: tried in this order until one works; not empty.
    ///   - eventLoopGroup: carries the connections; the process-wide one unless given.
    public init(
        endpoints: [Endpoint], options: ClientOptions = ClientOptions(),
        eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) {
        precondition(!endpoints.isEmpty, "a client needs at least one endpoint")
        self.endpoints = endpoints
        self.options = options
        eventLoop = eventLoopGroup.next()
        slots = Array(repeating: nil, count: endpoints.count)
    }

    deinit {
        for slot in slots { slot?.whenSuccess { $0.close() } }
    }

    /// An answer and who gave it.
    public struct Answer: Sendable {
        public var endpoint: Endpoint
        public var response: HTTPResponse
    }

    /// Sends until a node answers with anything but 503, through all endpoints, in rounds, until the call's time is up.
    /// An endpoint that is silent for its share of the time is still waited for while the next one is asked.
    ///
    /// A timeout or a lost connection leaves open whether the node acted; repeating is safe because reads change
    /// nothing that matters and writes carry an idempotency key.
    /// - Parameter first: index of the endpoint to begin with; nil begins with the one that worked last.
    public func send(_ request: ClientRequest, first: Int? = nil) async throws(ClientError) -> Answer {
        precondition(
            request.method == "GET" || request.idempotencyKey != nil || request.target.hasPrefix("/api/v1/recall"),
            "a write without an idempotency key must not be retried")
        let deadline = ContinuousClock.now + .milliseconds(options.callTimeoutMilliseconds)
        let (index, response) = try await race(request, start: first ?? preferred, until: deadline)
        if first == nil { preferred = index }
        return Answer(endpoint: endpoints[index], response: response)
    }

    func race(
        _ request: ClientRequest, start: Int, until deadline: ContinuousClock.Instant
    ) async throws(ClientError) -> AttemptRace.Winner {
        var race = AttemptRace(endpoints: endpoints, eventLoop: eventLoop)
        var isFirst = true
        while true {
            for offset in endpoints.indices {
                let index = (start + offset) % endpoints.count
                guard !race.asked.contains(index) else { continue }
                guard !Task.isCancelled else { throw .cancelled }
                let remaining = (deadline - .now).milliseconds
                guard remaining >= Self.attemptMillisecondsMin || isFirst else { break }
                isFirst = false
                let timeout = max(1, min(options.attemptTimeoutMilliseconds, remaining))
                let message = try prepared(request, for: endpoints[index])
                race.begin(index) { await self.attempt(request, message, index: index, timeoutMilliseconds: timeout) }
                if let winner = try await race.wait(milliseconds: shareMilliseconds, for: index) { return winner }
            }
            let pause = options.roundPauseMilliseconds
            let isOver = (deadline - .now).milliseconds <= pause + Self.attemptMillisecondsMin
            if isOver || (race.nobodyListens && options.givesUpWhenNobodyListens) { break }
            if let winner = try await race.wait(milliseconds: max(1, pause)) { return winner }
        }
        while let index = race.asked.first {
            if let winner = try await race.wait(milliseconds: shareMilliseconds, for: index) { return winner }
        }
        let key = race.mayHaveTakenEffect ? request.idempotencyKey : nil
        throw .allEndpointsFailed(race.failures, mayHaveTakenEffect: key)
    }

    /// How long an endpoint is waited for alone. All have been asked within the first half of the call's time.
    nonisolated var shareMilliseconds: Int64 {
        max(1, min(Self.shareMillisecondsMax, options.callTimeoutMilliseconds / Int64(2 * endpoints.count)))
    }

    /// Asks exactly one endpoint, once; any status is an answer.
    /// - Throws: `ClientError.allEndpointsFailed` with the one failure.
    public func sendOnce(
        _ request: ClientRequest, to index: Int, timeoutMilliseconds: Int64? = nil
    ) async throws(ClientError) -> Answer {
        let message = try prepared(request, for: endpoints[index])
        do throws(ExchangeError) {
            let response = try await exchange(
                message, index: index, timeoutMilliseconds: timeoutMilliseconds ?? options.attemptTimeoutMilliseconds,
                isRepeatable: request.method == "GET" || request.idempotencyKey != nil)
            return Answer(endpoint: endpoints[index], response: response)
        } catch {
            let key = error.mayHaveTakenEffect ? request.idempotencyKey : nil
            throw .allEndpointsFailed([EndpointFailure(error, at: endpoints[index])], mayHaveTakenEffect: key)
        }
    }

    func attempt(
        _ request: ClientRequest, _ message: HTTPRequest, index: Int, timeoutMilliseconds: Int64,
        isRepeatable: Bool = true
    ) async -> Attempt {
        do throws(ExchangeError) {
            let response = try await exchange(
                message, index: index, timeoutMilliseconds: timeoutMilliseconds, isRepeatable: isRepeatable)
            return Attempt(response, to: request, from: endpoints[index])
        } catch {
            return Attempt(error, at: endpoints[index])
        }
    }

    func prepared(_ request: ClientRequest, for endpoint: Endpoint) throws(ClientError) -> HTTPRequest {
        var request = request
        if let agentID = options.agentID { request.headers.append(ClientRequest.Header("X-Agent-Id", agentID)) }
        if let apiKey = options.apiKey { request.headers.append(ClientRequest.Header("X-API-Key", apiKey)) }
        if let trace = TraceHeaders.current ?? options.trace { request.headers += trace.headers }
        return try request.prepared(for: endpoint)
    }

    /// - Parameter isRepeatable: whether the node may get the request twice.
    private func exchange(
        _ message: HTTPRequest, index: Int, timeoutMilliseconds: Int64, isRepeatable: Bool
    ) async throws(ExchangeError) -> HTTPResponse {
        let (first, isFresh) = try await connection(index)
        return try await HTTPConnection.retryingIfStale(isReused: !isFresh, isRepeatable: isRepeatable) {
            isRetry async throws(ExchangeError) in
            let open = isRetry ? try await connection(index).0 : first
            return try await open.response(to: message, timeout: .milliseconds(timeoutMilliseconds))
        }
    }

    private func connection(_ index: Int) async throws(ExchangeError) -> (HTTPConnection, isFresh: Bool) {
        if let slot = slots[index] {
            let connection = try await opened(slot, index: index)
            if connection.isActive { return (connection, false) }
            if slots[index] === slot { slots[index] = nil }
        }
        // While this caller waited another one may have begun to connect: share that.
        if let slot = slots[index] { return (try await opened(slot, index: index), true) }
        var limits = options.limits
        limits.connectTimeoutMilliseconds = min(limits.connectTimeoutMilliseconds, options.callTimeoutMilliseconds)
        let slot = HTTPConnection.connect(to: endpoints[index], on: eventLoop, limits: limits)
        slots[index] = slot
        return (try await opened(slot, index: index), true)
    }

    private func opened(
        _ slot: EventLoopFuture<HTTPConnection>, index: Int
    ) async throws(ExchangeError) -> HTTPConnection {
        do {
            return try await slot.get()
        } catch {
            if slots[index] === slot { slots[index] = nil }
            throw error as? ExchangeError ?? .connectFailed("\(error)")
        }
    }
}

extension Duration {
    /// Whole milliseconds, rounded down.
    public var milliseconds: Int64 {
        let (seconds, attoseconds) = components
        return seconds * 1000 + attoseconds / 1_000_000_000_000_000
    }
}
