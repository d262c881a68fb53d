import MnemeHTTPClient
import NIOCore
import Operations

/// Carries requests to other shards over their HTTP ports.
public final class HTTPFleetTransport: FleetTransport {
    /// A request that may take longer counts against a bound of its own, so that waiters cannot crowd out other work.
    private static let shortRequestMilliseconds = 25_000

    private let pool = ShardConnections()
    private let trust: ClientTrust?
    private let loops: any EventLoopGroup

    /// - Parameter certificates: The directory with the CA of `https` addresses and this node's client certificate.
    ///   `MNEME_CERTS` takes precedence. Without either, the system's CAs are trusted.
    public init(certificates: String?, loops: any EventLoopGroup) {
        trust = .ofEnvironment ?? certificates.map(ClientTrust.directory)
        self.loops = loops
    }

    public func send(
        _ request: ShardRequest, to destination: String, at addresses: [String]
    ) async throws(ShardFailure) -> ShardResponse {
        let lane = ShardConnections.Lane(
            destination: destination, isLong: request.timeoutMilliseconds > Self.shortRequestMilliseconds)
        guard pool.admit(to: lane) else {
            throw .notSent("\(ShardConnections.requestsMax) requests of this node are already waiting for it")
        }
        defer { pool.leave(lane) }
        let deadline = ContinuousClock.now + .milliseconds(request.timeoutMilliseconds)
        var (causes, wasSent) = ([String](), false)
        for (index, address) in pool.ordered(addresses).enumerated() {
            // A paused node must leave time to ask the next one.
            let sharesTime = request.isRepeatable && request.isPrompt && index + 1 < addresses.count
            do {
                let end = sharesTime ? deadline - (deadline - .now) / 2 : deadline
                let response = try await send(request, to: address, until: end)
                if response.header(ShardResponse.wrongNodeHeader) == nil { return response }
                causes.append("\(address): it belongs to another shard or fleet")
            } catch {
                causes.append("\(address): \(error)")
                wasSent = wasSent || error.mayHaveTakenEffect
            }
            if Task.isCancelled || request.client?.hasLeft == true { break }
            pool.avoid(address)
            if deadline <= .now || (wasSent && !request.isRepeatable) { break }
        }
        let text = causes.isEmpty ? "it has no address" : causes.suffix(3).joined(separator: "; ")
        throw wasSent ? .broken(text) : .notSent(text)
    }

    private func send(
        _ request: ShardRequest, to address: String, until deadline: ContinuousClock.Instant
    ) async throws(ExchangeError) -> ShardResponse {
        if let kept = pool.takeConnection(to: address) {
            do { return try await exchange(request, on: kept, to: address, until: deadline) } catch {
                // A node may close an idle connection just as it is reused, which says nothing about its health.
                guard case .closed(let afterSending) = error, request.isRepeatable || !afterSending, !Task.isCancelled
                else { throw error }
            }
        }
        return try await exchange(request, on: connect(to: address, until: deadline), to: address, until: deadline)
    }

    private func connect(
        to address: String, until deadline: ContinuousClock.Instant
    ) async throws(ExchangeError) -> HTTPConnection {
        var limits = HTTPConnection.Limits()
        let left = Int64((deadline - .now) / .milliseconds(1))
        limits.connectTimeoutMilliseconds = max(1, min(limits.connectTimeoutMilliseconds, left))
        do {
            var endpoint = try Endpoint(parsing: address, trust: trust)
            endpoint.allowsProxy = false
            return try await HTTPConnection.connect(to: endpoint, on: loops.next(), limits: limits).get()
        } catch {
            throw error as? ExchangeError ?? .connectFailed("\(error)")
        }
    }

    private func exchange(
        _ request: ShardRequest, on connection: HTTPConnection, to address: String,
        until deadline: ContinuousClock.Instant
    ) async throws(ExchangeError) -> ShardResponse {
        let exchange = ShardExchange(connection, client: request.client) { [pool] in pool.keep($0, to: address) }
        do {
            return try await exchange.response(to: request, until: deadline) { pool.avoid(address) }
        } catch {
            throw error as? ExchangeError ?? .malformed("\(error)")
        }
    }
}
