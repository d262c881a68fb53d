import MnemeHTTPClient
import NIOCore
import Synchronization
import TLS

/// Performs one delivery attempt: it resolves the host, connects, sends the request, reads the status and closes.
///
/// One deadline covers all steps, and cancelling the task aborts them. The sender does not follow redirects and reads
/// only the response head. A proxy is given the validated address and not the name, which it might resolve differently.
struct WebhookSender: Sendable {
    static let timeout = TimeAmount.seconds(10)

    private let loops: any EventLoopGroup
    private let resolver: NameResolver
    /// Subscribers choose the names.
    static let lookupsMax = 64
    private let timeout: TimeAmount
    private let trust: SystemTrust
    private let proxy: ProxyChoice

    /// Returns the proxy for a host, or nil for a direct connection.
    typealias ProxyChoice = @Sendable (Endpoint, _ isTLS: Bool) throws -> HTTPProxy?

    /// - Parameter trusting: The TLS context that verifies `https` subscribers. If nil, the system's CAs are used.
    init(
        loops: any EventLoopGroup, resolver: NameResolver = .shared, timeout: TimeAmount = Self.timeout,
        trusting: TLSContext? = nil,
        proxy: @escaping ProxyChoice = { try ProxySettings.ofProcess.proxy(for: $0, isTLS: $1) }
    ) {
        self.proxy = proxy
        trust = SystemTrust(trusting)
        self.loops = loops
        self.resolver = resolver
        self.timeout = timeout
    }

    func send(_ message: WebhookMessage, to url: String) async -> WebhookResult {
        do {
            let target = try WebhookTarget(url: url)
            let tls = target.isTLS ? try trust.context() : nil
            let attempt = Attempt(loops.next(), timeout)
            return try await withTaskCancellationHandler {
                post(message, to: target, tls, attempt)
                return try await attempt.result.futureResult.get()
            } onCancel: {
                attempt.result.fail(WebhookTarget.Problem(description: "this node is stopping"))
            }
        } catch {
            return .failed(reason: "\(error)")
        }
    }

    private func post(_ message: WebhookMessage, to target: WebhookTarget, _ tls: TLSContext?, _ attempt: Attempt) {
        addresses(of: target, attempt).flatMapThrowing { try target.addresses(among: $0) }.whenComplete { result in
            switch result {
            case .failure(let error): attempt.result.fail(error)
            case .success(let found):
                guard attempt.advance(to: .connecting) else { return }
                connect(to: found[...], target, tls, attempt) {
                    Self.write(message, to: target, on: $0, completing: attempt.result)
                }
            }
        }
    }

    private func addresses(of target: WebhookTarget, _ attempt: Attempt) -> EventLoopFuture<[[UInt8]]> {
        if let literal = target.literal { return attempt.loop.makeSucceededFuture([literal]) }
        // The attempt's own deadline comes first.
        return resolver.addresses(of: target.host, on: attempt.loop, within: timeout * 2, runningMax: Self.lookupsMax)
            .map { $0.compactMap(\.packedIPAddress) }
    }

    /// Connects to the first of `addresses` that accepts the connection. `localhost` often resolves to `::1` first,
    /// while the subscriber listens only on 127.0.0.1.
    private func connect(
        to addresses: ArraySlice<SocketAddress>, _ target: WebhookTarget, _ tls: TLSContext?, _ attempt: Attempt,
        write: @escaping @Sendable (HTTPConnection) -> Void
    ) {
        guard let address = addresses.first else { return }
        // Divide the remaining time among the addresses, so that one that drops all packets cannot use it up.
        var limits = HTTPConnection.Limits()
        limits.connectTimeoutMilliseconds = max(1, attempt.remainingNanoseconds / 1_000_000 / Int64(addresses.count))
        limits.readsBody = false
        // Connect to the validated IP address, so that the name is not resolved again.
        guard let number = address.ipAddress else { return attempt.result.fail(SocketAddressError.unsupported) }
        let server = Endpoint(host: number, port: target.port)
        let route: HTTPProxy?
        do {
            // `NO_PROXY` may list the name or the address.
            route = try proxy(target.url.endpoint, target.isTLS) == nil ? nil : proxy(server, target.isTLS)
        } catch {
            return attempt.result.fail(error)
        }
        HTTPConnection.connect(
            to: server, via: route, on: attempt.loop, limits: limits,
            security: tls.map { ($0, target.host) }
        ).whenComplete { result in
            switch result {
            case .failure(let error):
                let others = addresses.dropFirst()
                if others.isEmpty { return attempt.result.fail(error) }
                if attempt.advance(to: .connecting) { connect(to: others, target, tls, attempt, write: write) }
            case .success(let connection):
                attempt.result.futureResult.whenComplete { _ in connection.close() }
                if attempt.advance(to: .awaitingResponse) { write(connection) }
            }
        }
    }

    /// The system's CA certificates. Loading them takes about 50 ms, so it happens at the first `https` delivery, on
    /// the sending task and never on an event loop.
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

    /// The state of one attempt: its result, its deadline, and the current stage for the timeout message.
    private final class Attempt: Sendable {
        enum Stage: String {
            case resolving = "the host name was not resolved"
            case connecting = "no connection"
            case awaitingResponse = "no response"
            case over
        }
        let loop: any EventLoop
        let result: EventLoopPromise<WebhookResult>
        private let stage = Mutex(Stage.resolving)
        private let end: NIODeadline

        /// The time until the deadline, but at least one millisecond.
        var remainingNanoseconds: Int64 { max(1_000_000, (end - .now()).nanoseconds) }

        init(_ loop: any EventLoop, _ timeout: TimeAmount) {
            self.loop = loop
            end = .now() + timeout
            result = loop.makePromise(of: WebhookResult.self)
            let deadline = loop.scheduleTask(in: timeout) { [result, self] in
                let milliseconds = timeout.nanoseconds / 1_000_000
                result.fail(
                    WebhookTarget.Problem(description: "\(stage.withLock { $0 }.rawValue) within \(milliseconds) ms"))
            }
            result.futureResult.whenComplete { [self] _ in
                stage.withLock { $0 = .over }
                deadline.cancel()
            }
        }

        /// Moves to the next stage.
        /// - Returns: False if the attempt has already finished, in which case the caller must stop.
        func advance(to next: Stage) -> Bool {
            stage.withLock { stage in
                guard stage != .over else { return false }
                stage = next
                return true
            }
        }
    }

    private static func write(
        _ message: WebhookMessage, to target: WebhookTarget, on connection: HTTPConnection,
        completing promise: EventLoopPromise<WebhookResult>
    ) {
        let request = HTTPRequest(
            method: "POST", target: target.path, host: target.url.hostHeader,
            headers: message.headers.map { ($0.name, $0.value) } + [("connection", "close")], body: message.body)
        connection.exchange(request, timeout: nil).whenComplete { result in
            switch result {
            case .success(let response):
                promise.succeed(WebhookResult(status: response.status, pauseSeconds: response.retryAfterSeconds))
            case .failure(ExchangeError.closed):
                promise.fail(WebhookTarget.Problem(description: "the connection was closed without a response"))
            case .failure(let error): promise.fail(error)
            }
        }
    }
}

extension SocketAddress {
    /// The 4 or 16 bytes of an IP address.
    fileprivate var packedIPAddress: [UInt8]? {
        switch self {
        case .v4(let found): withUnsafeBytes(of: found.address.sin_addr) { Array($0) }
        case .v6(let found): withUnsafeBytes(of: found.address.sin6_addr) { Array($0) }
        case .unixDomainSocket: nil
        }
    }
}
