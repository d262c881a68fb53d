import NIOCore
import NIOPosix

/// A client for a Mneme cluster that fails over between nodes automatically.
///
/// Create one client and share it. It keeps one connection per endpoint and starts each call at the endpoint that last
/// succeeded. It never repeats a write that has no idempotency key, because the write could take effect twice.
public actor MemoryClient {
    /// The nodes that the client can contact. The `first` and `index` parameters of calls are indexes into this array.
    public nonisolated let endpoints: [Endpoint]
    public nonisolated let options: ClientOptions
    /// With less time than this left, no further attempt starts. An attempt that cannot finish in time would only make
    /// the outcome of a write unknown.
    private static let attemptMillisecondsMin: Int64 = 50
    /// The maximum hedge delay. It is longer than an election, so that a healthy cluster rarely receives a request
    /// twice.
    private static let hedgeMillisecondsMax: Int64 = 2_000
    /// How long a node may wait for a majority before it refuses a read.
    private static let nodeWaitMilliseconds: Int64 = 5_000

    let eventLoop: any EventLoop
    /// The open or pending connection to each endpoint, shared by all calls.
    private var slots: [EventLoopFuture<HTTPConnection>?]
    private(set) var preferred = 0

    /// Creates a client. Connections are opened on first use.
    /// - Parameters:
    ///   - endpoints: The nodes, in the order in which they are tried. Must not be empty.
    ///   - eventLoopGroup: The group that runs the connections. Defaults to the process-wide group.
    public init(
        endpoints: [Endpoint], options: ClientOptions = ClientOptions(),
        eventLoopGroup: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) {
        precondition(!endpoints.isEmpty, "a client needs at least one endpoint")
        self.endpoints = endpoints
        var options = options
        if options.keyScope?.allows(endpoints.map(\.description).joined(separator: ",")) == false {
            options.apiKey = nil
        }
        self.options = options
        eventLoop = eventLoopGroup.next()
        slots = Array(repeating: nil, count: endpoints.count)
    }

    deinit {
        for slot in slots { slot?.whenSuccess { $0.close() } }
    }

    /// Closes the connections, which ends the attempts that are still in flight.
    func disconnect() {
        for slot in slots { slot?.whenSuccess { $0.close() } }
    }

    /// A response and the endpoint that sent it.
    public struct Answer: Sendable {
        public var endpoint: Endpoint
        public var response: HTTPResponse
    }

    /// Sends a request to any route, with failover.
    ///
    /// The endpoints are tried in rounds until a node responds with a status other than 503, or the call times out. A
    /// 503 for a write that was committed is returned too. If an endpoint is slow, the next one is tried concurrently
    /// and the first response wins.
    ///
    /// After a timeout or a lost connection the node may have processed the request. Retrying is safe because reads
    /// have no significant side effects and writes carry an idempotency key.
    /// - Precondition: The request is a `GET` or a recall, or has an idempotency key.
    /// - Parameter first: The index of the endpoint to try first. If nil, the endpoint that last succeeded is tried
    ///   first.
    public func send(_ request: ClientRequest, first: Int? = nil) async throws(ClientError) -> Answer {
        precondition(
            request.method == "GET" || request.idempotencyKey != nil || request.target.hasPrefix("/api/v1/recall"),
            "a write without an idempotency key must not be retried")
        let deadline = ContinuousClock.now + .milliseconds(options.callTimeoutMilliseconds)
        let key = try options.currentKey()
        var (index, response) = try await race(request, start: first ?? preferred, until: deadline)
        if response.status == 401, try options.currentKey() != key {
            (index, response) = try await race(request, start: index, until: deadline)
        }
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
                guard !race.inFlight.contains(index) else { continue }
                guard !Task.isCancelled else { throw .cancelled }
                let remaining = (deadline - .now).milliseconds
                guard remaining >= Self.attemptMillisecondsMin || isFirst else { break }
                isFirst = false
                let timeout = max(1, min(options.attemptTimeoutMilliseconds, remaining))
                let message = try prepared(Self.limitingWait(request, to: timeout), for: endpoints[index])
                let limit = timeout + request.scanMilliseconds
                race.begin(index) { await self.attempt(request, message, index: index, timeoutMilliseconds: limit) }
                if let winner = try await race.wait(milliseconds: hedgeMilliseconds, for: index) { return winner }
            }
            let pause = options.roundPauseMilliseconds
            let isOver = (deadline - .now).milliseconds <= pause + Self.attemptMillisecondsMin
            if isOver || (race.allFailedPersistently && options.givesUpWhenNobodyListens) { break }
            if let winner = try await race.wait(milliseconds: max(1, pause)) { return winner }
        }
        while let index = race.inFlight.first {
            if let winner = try await race.wait(milliseconds: hedgeMilliseconds, for: index) { return winner }
        }
        let key = race.mayHaveTakenEffect ? request.idempotencyKey : nil
        throw .allEndpointsFailed(race.failures, mayHaveTakenEffect: key)
    }

    /// Asks the node to give up shortly before a brief attempt times out. It would otherwise still be waiting for a
    /// leader, and appear to be silent.
    private static func limitingWait(_ request: ClientRequest, to timeoutMilliseconds: Int64) -> ClientRequest {
        guard timeoutMilliseconds <= nodeWaitMilliseconds else { return request }
        var request = request
        let wait = max(1, timeoutMilliseconds - max(attemptMillisecondsMin, timeoutMilliseconds / 10))
        request.headers.append(ClientRequest.Header("X-Max-Wait-Ms", "\(wait)"))
        return request
    }

    /// The hedge delay: how long to wait for one endpoint before also trying the next. It is chosen so that all
    /// endpoints are tried within the first half of the available time.
    nonisolated var hedgeMilliseconds: Int64 {
        let available = min(options.callTimeoutMilliseconds, options.budgetMilliseconds)
        return max(1, min(Self.hedgeMillisecondsMax, available / Int64(2 * endpoints.count)))
    }

    /// Sends a request to `endpoints[index]` without failover, and returns the response whatever its status.
    /// - Throws: `ClientError.allEndpointsFailed` with that endpoint's failure.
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
        if let apiKey = try options.currentKey() { request.headers.append(ClientRequest.Header("X-API-Key", apiKey)) }
        if let shard = options.shard { request.headers.append(ClientRequest.Header("X-Mneme-Shard", shard)) }
        if options.followsV2, !request.headers.contains(.v2Rules) { request.headers.append(.v2Rules) }
        if let trace = TraceHeaders.current ?? options.trace { request.headers += trace.headers }
        request.addLeaseCondition(leaseCondition)
        return try request.prepared(for: endpoint)
    }

    /// - Parameter isRepeatable: Whether it is safe for the node to receive the request twice.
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
        // Another call may have started connecting while this one was suspended. Share its connection.
        if let slot = slots[index] { return (try await opened(slot, index: index), true) }
        let limits = options.limits.capped(atMilliseconds: options.callTimeoutMilliseconds)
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
