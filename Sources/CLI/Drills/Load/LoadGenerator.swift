import Client
import ClusterTools
import JSON
import NIOCore
import NIOPosix
import Posix

/// Runs closed-loop clients against a cluster and reports throughput and latency.
///
/// All clients share one event loop, because the generator competes for the same cores as the nodes that it measures. A
/// run looks up IDs, connects all clients and warms up before it counts anything.
public enum LoadGenerator {
    /// Validates the options and performs one load run.
    /// - Returns: The counts and quantiles of the time after the warm-up, or of the whole run for a fill, which writes
    ///   every key once.
    /// - Throws: If an option is out of range, a node is unreachable, or no operation succeeded.
    public static func run(_ options: LoadOptions) async throws(ToolError) -> LoadReport {
        try options.validate()
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let result: Result<LoadReport, ToolError>
        do throws(ToolError) {
            result = .success(try await run(options, on: group.next()))
        } catch {
            result = .failure(error)
        }
        do {
            try await group.shutdownGracefully()
        } catch {
            throw ToolError("cannot shut down the load generator's event loop: \(error)")
        }
        return try result.get()
    }

    private static func run(
        _ options: LoadOptions, on eventLoop: any EventLoop
    ) async throws(ToolError) -> LoadReport {
        let ids = options.operation == .getMemory ? try await memoryIDs(options, on: eventLoop) : []
        let promise = eventLoop.makePromise(of: LoadReport.self)
        eventLoop.execute {
            LoadSession(options: options, ids: ids, eventLoop: eventLoop, promise: promise).start()
        }
        let report: LoadReport
        do {
            report = try await promise.futureResult.get()
        } catch {
            throw ToolError("cannot run the load against the cluster: \(error)")
        }
        guard report.operations > 0 else {
            throw ToolError("no operation succeeded; the first error: \(report.firstError ?? "none")")
        }
        return report
    }

    /// Lists the IDs of up to `options.keys` memories in the load namespace.
    private static func memoryIDs(
        _ options: LoadOptions, on eventLoop: any EventLoop
    ) async throws(ToolError) -> [String] {
        let pageSize = 1000
        var ids: [String] = []
        do {
            let connection = try await HTTPConnection.connect(to: options.endpoints[0], on: eventLoop).get()
            defer { connection.close() }
            while ids.count < options.keys {
                var request = ClientRequest(
                    method: "GET",
                    target: "/api/v1/memories?namespace=\(options.namespace)&limit=\(pageSize)&offset=\(ids.count)"
                )
                if let key = options.apiKey { request.headers.append(.init("X-API-Key", key)) }
                let bytes = try request.prepared(for: connection.endpoint)
                let response = try await connection.exchange(bytes, timeout: .seconds(30)).get()
                guard response.status == 200 else {
                    throw ToolError("cannot list memories: \(response.status): \(response.bodyText.prefix(200))")
                }
                let memories = try JSONValue.parse(response.bodyBytes)["memories"]?.arrayValue ?? []
                ids.append(contentsOf: memories.compactMap { $0["id"]?.stringValue })
                if memories.count < pageSize { break }
            }
        } catch let error as ToolError {
            throw error
        } catch {
            throw ToolError("cannot list memories: \(error)")
        }
        guard !ids.isEmpty else {
            throw ToolError(
                """
                there are no memories in namespace '\(options.namespace)' to get; store some with --op fill-memory
                """
            )
        }
        return Array(ids.prefix(options.keys))
    }
}

/// Coordinates the clients of one run on their event loop.
private final class LoadSession {
    private let run: LoadClient.Run
    private let ids: [String]
    private let eventLoop: NIOIsolatedEventLoop
    private let promise: EventLoopPromise<LoadReport>
    private var clients: [LoadClient] = []
    private var running = 0
    private var startedAt = NIODeadline.now()

    init(options: LoadOptions, ids: [String], eventLoop: any EventLoop, promise: EventLoopPromise<LoadReport>) {
        run = LoadClient.Run(options: options)
        self.ids = ids
        self.eventLoop = eventLoop.assumeIsolated()
        self.promise = promise
    }

    func start() {
        let endpoints = run.options.endpoints
        let loop = eventLoop.nonisolated()
        clients = (0..<run.options.clients).map { number in
            LoadClient(
                run: run, endpoint: endpoints[number % endpoints.count], eventLoop: loop, number: number, ids: ids)
        }
        EventLoopFuture.andAllSucceed(clients.map { $0.connect() }, on: loop).assumeIsolated().whenComplete { result in
            switch result {
            case .success: self.begin()
            case .failure(let error): self.promise.fail(error)
            }
        }
    }

    private func begin() {
        let options = run.options
        startedAt = .now()
        run.countsFrom = options.operation.isFill ? startedAt : startedAt + LoadSession.amount(options.warmupSeconds)
        run.countsUntil = run.countsFrom + LoadSession.amount(options.seconds)
        running = clients.count
        sweep()
        for client in clients {
            client.start {
                self.running -= 1
                if self.running == 0 { self.promise.succeed(self.report()) }
            }
        }
    }

    /// Checks all requests in flight for timeouts once a second, which is cheaper than a timer per request.
    private func sweep() {
        eventLoop.scheduleTask(in: .seconds(1)) {
            guard self.running > 0 else { return }
            let oldest = NIODeadline.now() - LoadSession.amount(self.run.options.timeoutSeconds)
            for client in self.clients {
                if let sentAt = client.sentAt, sentAt < oldest { client.abandon() }
            }
            self.sweep()
        }
    }

    private func report() -> LoadReport {
        let options = run.options
        let elapsed = (NIODeadline.now() - startedAt).nanoseconds
        let seconds = options.operation.isFill ? Double(elapsed) / 1e9 : options.seconds
        let histogram = run.histogram
        return LoadReport(
            operation: options.operation, clients: options.clients, sizeBytes: options.sizeBytes,
            operations: histogram.total, errors: run.errors, perSecond: Double(histogram.total) / seconds,
            p50Microseconds: histogram.microseconds(at: 0.5), p99Microseconds: histogram.microseconds(at: 0.99),
            p999Microseconds: histogram.microseconds(at: 0.999), firstError: run.firstError)
    }

    private static func amount(_ seconds: Double) -> TimeAmount { .nanoseconds(Int64(seconds * 1e9)) }
}
