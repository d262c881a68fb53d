import Client
import NIOCore

/// One closed-loop load client, with one connection and at most one request in flight.
///
/// The client is confined to one event loop. It never retries, so every failed request appears in the report.
final class LoadClient {
    /// The state that all clients of a run share. It is confined to their common event loop.
    final class Run {
        let options: LoadOptions
        /// The measurement window: only operations that finish within it are counted. It is set once all clients are
        /// connected.
        var countsFrom = NIODeadline.distantFuture
        var countsUntil = NIODeadline.distantFuture
        var histogram = LatencyHistogram()
        var errors: UInt64 = 0
        var firstError: String?
        /// The next key to write in a fill, an operation that writes every key once.
        var nextKey = 0

        init(options: LoadOptions) { self.options = options }

        func fail(_ text: String) {
            errors += 1
            if firstError == nil { firstError = text }
        }
    }

    /// The pause after an error, which keeps the client from flooding a node that rejects its requests.
    private static let pauseAfterError = TimeAmount.milliseconds(20)

    private let run: Run
    private let endpoint: Endpoint
    private let eventLoop: NIOIsolatedEventLoop
    private var requests: LoadRequests
    private var connection: HTTPConnection?
    private var finished: (() -> Void)?
    /// When the request in flight was sent, or nil between requests.
    private(set) var sentAt: NIODeadline?

    init(run: Run, endpoint: Endpoint, eventLoop: any EventLoop, number: Int, ids: [String]) {
        self.run = run
        self.endpoint = endpoint
        self.eventLoop = eventLoop.assumeIsolated()
        requests = LoadRequests(options: run.options, endpoint: endpoint, client: number, ids: ids)
    }

    func connect() -> EventLoopFuture<Void> {
        let promise = eventLoop.nonisolated().makePromise(of: Void.self)
        HTTPConnection.connect(to: endpoint, on: eventLoop.nonisolated()).assumeIsolated().whenComplete { result in
            switch result {
            case .success(let connection):
                self.connection = connection
                promise.succeed()
            case .failure(let error):
                promise.fail(error)
            }
        }
        return promise.futureResult
    }

    /// Sends requests until the time is up or the fill is done, then calls `finished` once.
    func start(finished: @escaping () -> Void) {
        self.finished = finished
        next()
    }

    /// Fails a timed-out request by closing its connection.
    func abandon() { connection?.close() }

    private func next() {
        let now = NIODeadline.now()
        guard now < run.countsUntil, let chosen = nextKey() else { return finish() }
        guard let connection, connection.isActive else { return reconnect() }
        let request = requests.next(key: chosen.key)
        let begin = NIODeadline.now()
        sentAt = begin
        connection.exchange(request) { result in
            self.sentAt = nil
            self.handle(result, begin: begin)
        }
    }

    /// - Returns: Nil if a fill has no keys left. Otherwise the key to use, where a nil key means a random one.
    private func nextKey() -> (key: Int?, Void)? {
        guard run.options.operation.isFill else { return (nil, ()) }
        guard run.nextKey < run.options.keys else { return nil }
        defer { run.nextKey += 1 }
        return (run.nextKey, ())
    }

    private func handle(_ result: Result<HTTPResponse, ExchangeError>, begin: NIODeadline) {
        let end = NIODeadline.now()
        let counts = end >= run.countsFrom && end <= run.countsUntil
        switch result {
        case .success(let response) where (200..<300).contains(response.status):
            if counts { run.histogram.add(microseconds: UInt64(max(0, (end - begin).nanoseconds)) / 1000) }
            next()
        case .success(let response):
            if counts { run.fail("\(response.status): \(response.bodyText.prefix(200))") }
            pause()
        case .failure(let error):
            if counts { run.fail("\(endpoint): \(error)") }
            pause()
        }
    }

    private func pause() {
        eventLoop.scheduleTask(in: LoadClient.pauseAfterError) { self.next() }
    }

    private func reconnect() {
        connect().assumeIsolated().whenComplete { result in
            switch result {
            case .success:
                self.next()
            case .failure(let error):
                if NIODeadline.now() >= self.run.countsFrom { self.run.fail("\(self.endpoint): \(error)") }
                self.pause()
            }
        }
    }

    private func finish() {
        connection?.close()
        finished?()
        finished = nil
    }
}
