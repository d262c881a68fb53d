import MnemeHTTPClient
import NIOCore
import Synchronization
import TLS

/// One attempt to deliver: resolve, connect, send, read the status, close.
///
/// One deadline covers all the steps, and cancelling the task ends them too. The sender follows no redirect and reads
/// only the head of an answer.
struct WebhookSender: Sendable {
    static let timeout = TimeAmount.seconds(10)

    private let loops: any EventLoopGroup
    private let resolvers: ResolverPool
    private let timeout: TimeAmount
    private let trust: SystemTrust

    /// - Parameter trusting: whom subscribers with https may be signed by; nil: whom the system trusts.
    init(
        loops: any EventLoopGroup, resolvers: ResolverPool, timeout: TimeAmount = Self.timeout,
        trusting: TLSContext? = nil
    ) {
        trust = SystemTrust(trusting)
        self.loops = loops
        self.resolvers = resolvers
        self.timeout = timeout
    }

    func send(_ message: WebhookMessage, to url: String) async -> WebhookAnswer {
        do {
            let target = try WebhookTarget(url: url)
            let tls = target.isTLS ? try trust.context() : nil
            let attempt = Attempt(loops.next(), timeout)
            return try await withTaskCancellationHandler {
                post(message, to: target, tls, attempt)
                return try await attempt.answer.futureResult.get()
            } onCancel: {
                attempt.answer.fail(WebhookTarget.Problem(description: "this node is stopping"))
            }
        } catch {
            return .failed(reason: "\(error)")
        }
    }

    private func post(_ message: WebhookMessage, to target: WebhookTarget, _ tls: TLSContext?, _ attempt: Attempt) {
        addresses(of: target, attempt).flatMapThrowing { try target.addresses(among: $0) }.whenComplete { result in
            switch result {
            case .failure(let error): attempt.answer.fail(error)
            case .success(let found):
                guard attempt.goes(on: .connecting) else { return }
                connect(to: found[...], target, tls, attempt) {
                    Self.write(message, to: target, on: $0, completing: attempt.answer)
                }
            }
        }
    }

    private func addresses(of target: WebhookTarget, _ attempt: Attempt) -> EventLoopFuture<[[UInt8]]> {
        let promise = attempt.loop.makePromise(of: [[UInt8]].self)
        if let literal = target.literal {
            promise.succeed([literal])
        } else {
            let forget = resolvers.look(up: target.host, promise)
            attempt.answer.futureResult.whenComplete { _ in forget() }
        }
        return promise.futureResult
    }

    /// Connects to the first of `addresses` on which somebody listens: `localhost` is often `::1` first, while the
    /// subscriber has only 127.0.0.1.
    private func connect(
        to addresses: ArraySlice<SocketAddress>, _ target: WebhookTarget, _ tls: TLSContext?, _ attempt: Attempt,
        write: @escaping @Sendable (HTTPConnection) -> Void
    ) {
        guard let address = addresses.first else { return }
        // One that swallows every packet leaves the others their part of the time.
        var limits = HTTPConnection.Limits()
        limits.connectTimeoutMilliseconds = max(1, attempt.remainingNanoseconds / 1_000_000 / Int64(addresses.count))
        limits.readsBody = false
        // The address that was checked is dialled as a number, so the name is not looked up again.
        guard let number = address.ipAddress else { return attempt.answer.fail(SocketAddressError.unsupported) }
        HTTPConnection.connect(
            to: Endpoint(host: number, port: target.port), on: attempt.loop, limits: limits,
            security: tls.map { ($0, target.host) }
        ).whenComplete { result in
            switch result {
            case .failure(let error):
                let others = addresses.dropFirst()
                if others.isEmpty { return attempt.answer.fail(error) }
                if attempt.goes(on: .connecting) { connect(to: others, target, tls, attempt, write: write) }
            case .success(let connection):
                attempt.answer.futureResult.whenComplete { _ in connection.close() }
                if attempt.goes(on: .answering) { write(connection) }
            }
        }
    }

    /// The authorities that the system trusts. Reading them takes some 50 ms, so it is done for the first subscriber with
    /// https, and by whoever sends, never by an event loop.
    private final class SystemTrust: Sendable {
        private let known: Mutex<TLSContext?>

        init(_ known: TLSContext?) { self.known = Mutex(known) }

        func context() throws -> TLSContext {
            try known.withLock { known in
                if let known { return known }
                let made = try TLSContext.client(authorityFile: nil, certificateFile: nil, keyFile: nil)
                known = made
                return made
            }
        }
    }

    /// How far an attempt is, for its deadline to say, and that it is over.
    private final class Attempt: Sendable {
        enum Stage: String {
            case resolving = "its name was not resolved"
            case connecting = "no connection"
            case answering = "no answer"
            case over
        }
        let loop: any EventLoop
        let answer: EventLoopPromise<WebhookAnswer>
        private let stage = Mutex(Stage.resolving)
        private let end: NIODeadline

        /// At least a millisecond.
        var remainingNanoseconds: Int64 { max(1_000_000, (end - .now()).nanoseconds) }

        init(_ loop: any EventLoop, _ timeout: TimeAmount) {
            self.loop = loop
            end = .now() + timeout
            answer = loop.makePromise(of: WebhookAnswer.self)
            let deadline = loop.scheduleTask(in: timeout) { [answer, self] in
                let milliseconds = timeout.nanoseconds / 1_000_000
                answer.fail(
                    WebhookTarget.Problem(description: "\(stage.withLock { $0 }.rawValue) within \(milliseconds) ms"))
            }
            answer.futureResult.whenComplete { [self] _ in
                stage.withLock { $0 = .over }
                deadline.cancel()
            }
        }

        /// - Returns: false when it is over: what comes late is ignored.
        func goes(on next: Stage) -> Bool {
            stage.withLock { stage in
                guard stage != .over else { return false }
                stage = next
                return true
            }
        }
    }

    private static func write(
        _ message: WebhookMessage, to target: WebhookTarget, on connection: HTTPConnection,
        completing answer: EventLoopPromise<WebhookAnswer>
    ) {
        let request = HTTPRequest(
            method: "POST", target: target.path, host: target.url.hostHeader,
            headers: message.headers.map { ($0.name, $0.value) } + [("connection", "close")], body: message.body)
        connection.exchange(request, timeout: nil).whenComplete { result in
            switch result {
            case .success(let response):
                // As a date it is rare, and then the pauses of this side will do.
                let pause = response.header("retry-after").flatMap { Int64($0) }
                answer.succeed(WebhookAnswer(status: response.status, pauseSeconds: pause))
            case .failure(ExchangeError.closed):
                answer.fail(WebhookTarget.Problem(description: "the connection was closed without an answer"))
            case .failure(let error): answer.fail(error)
            }
        }
    }
}
