import MnemeHTTPClient
import NIOCore
import Operations

/// Carries requests to other shards over their HTTP ports.
public final class HTTPFleetTransport: FleetTransport {
    /// The silence after which a node is probed. It is longer for a long poll, which a healthy node leaves unanswered.
    private static let promptSilence = Duration.milliseconds(500)
    private static let pollSilence = Duration.seconds(6)

    private let pool = ShardConnections()
    private let health = NodeHealth()
    private let trust: ClientTrust?
    private let loops: any EventLoopGroup

    /// - Parameter certificates: The directory with the CA of `https` addresses and this node's client certificate.
    ///   `MNEME_CERTS` takes precedence. Without either, the system's CAs are trusted.
    public init(certificates: String?, loops: any EventLoopGroup) {
        trust = .ofEnvironment ?? certificates.map(ClientTrust.directory)
        self.loops = loops
    }

    /// Tries the shard's nodes, the healthiest first, until one responds or the request's time is up. A request that is
    /// not repeatable ends with the first attempt that may have taken effect.
    public func send(
        _ request: ShardRequest, to destination: String, at addresses: [String]
    ) async throws(ShardFailure) -> ShardResponse {
        let lane = ShardConnections.Lane(request, to: destination)
        guard pool.admit(to: lane) else {
            throw .notSent("\(ShardConnections.requestsMax) requests of this node are already waiting for it")
        }
        defer { pool.leave(lane) }
        let start = ContinuousClock.now
        let deadline = start + .milliseconds(request.timeoutMilliseconds)
        // Until then, a repeatable request waits for a shard whose nodes are all down, as they are during an election.
        let downDeadline = request.downMillisecondsMax.map { start + .milliseconds($0) } ?? deadline
        var candidates = addresses
        var causes: [String] = []
        var wasSent = false
        while let address = health.best(of: candidates) {
            let shouldAbandon: () -> Bool = { [health, candidates] in
                guard request.isRepeatable, health.isDown(address) else { return false }
                return downDeadline <= .now || !candidates.allSatisfy(health.isDown)
            }
            // If the best candidate is down, all are.
            if shouldAbandon(), downDeadline <= .now {
                causes = candidates.map { "\($0): it does not answer, or has no leader" }
                break
            }
            do {
                let response = try await attempt(
                    request, to: address, until: deadline, hasAlternative: candidates.count > 1, unless: shouldAbandon)
                if response.header(ShardResponse.wrongNodeHeader) == nil { return response }
                causes.append("\(address): it belongs to another shard or fleet")
            } catch {
                causes.append("\(address): \(error)")
                wasSent = wasSent || error.mayHaveTakenEffect
                if Task.isCancelled || request.client?.hasLeft == true { break }
                // An abandoned node remains a candidate, because it may be up again after an election.
                if case .timedOut = error, request.isRepeatable, .now < deadline { continue }
            }
            health.noteFailure(of: address)
            candidates.removeAll { $0 == address }
            if deadline <= .now || (wasSent && !request.isRepeatable) { break }
        }
        let text = causes.isEmpty ? "it has no address" : causes.suffix(3).joined(separator: "; ")
        throw wasSent ? .broken(text) : .notSent(text)
    }

    /// Sends a request to one node, and probes that node while it is silent.
    /// - Parameter hasAlternative: Whether another node could be tried instead of waiting for a slow name.
    /// - Parameter shouldAbandon: Whether to stop waiting before the deadline.
    private func attempt(
        _ request: ShardRequest, to address: String, until deadline: ContinuousClock.Instant, hasAlternative: Bool,
        unless shouldAbandon: () -> Bool
    ) async throws(ExchangeError) -> ShardResponse {
        let start = ContinuousClock.now
        var nextProbe = request.isPrompt ? Self.promptSilence : Self.pollSilence
        do {
            return try await roundTrip(request, to: address, until: deadline, hasAlternative: hasAlternative) {
                if case let silence = ContinuousClock.now - start, silence >= nextProbe {
                    nextProbe = silence + min(silence, Self.pollSilence)
                    probe(address)
                }
                return !shouldAbandon()
            }
        } catch {
            if .now - start >= Self.promptSilence { probe(address) }
            throw error
        }
    }

    /// Runs a readiness check. A refused connection does not mark the node as down, because it fails at once.
    private func probe(_ address: String) {
        health.check(address) { [self] timeout in
            let request = ShardRequest(
                method: "GET", target: "/readyz?allow_busy=true", headers: [], body: [], isRepeatable: true)
            let start = ContinuousClock.now
            do {
                return try await roundTrip(request, to: address, until: start + timeout) { true }.status == 503
            } catch {
                health.noteFailure(of: address)
                return .now - start >= Self.promptSilence
            }
        }
    }

    /// Uses an idle connection to the node if there is one, and a new one otherwise.
    private func roundTrip(
        _ request: ShardRequest, to address: String, until deadline: ContinuousClock.Instant,
        hasAlternative: Bool = false,
        keepsWaiting: () -> Bool
    ) async throws(ExchangeError) -> ShardResponse {
        func exchange(on connection: HTTPConnection) async throws(ExchangeError) -> ShardResponse {
            let exchange = ShardExchange(connection, client: request.client) { [pool] in pool.keep($0, to: address) }
            do { return try await exchange.response(to: request, until: deadline, keepsWaiting: keepsWaiting) } catch {
                throw error as? ExchangeError ?? .malformed("\(error)")
            }
        }
        if let kept = pool.takeConnection(to: address) {
            do { return try await exchange(on: kept) } catch {
                // A node may close an idle connection just as it is reused, which says nothing about its health.
                guard case .closed(let afterSending) = error, request.isRepeatable || !afterSending, !Task.isCancelled
                else { throw error }
            }
        }
        return try await exchange(on: connect(to: address, until: deadline, hasAlternative: hasAlternative))
    }

    private func connect(
        to address: String, until deadline: ContinuousClock.Instant, hasAlternative: Bool
    ) async throws(ExchangeError) -> HTTPConnection {
        let left = Int64((deadline - .now) / .milliseconds(1))
        var limits = HTTPConnection.Limits().capped(atMilliseconds: max(1, left))
        // The lookup goes on meanwhile, and serves the next request.
        if hasAlternative { limits.lookupTimeoutMilliseconds = limits.connectTimeoutMilliseconds }
        do {
            var endpoint = try Endpoint(parsing: address, trust: trust)
            endpoint.allowsProxy = false
            return try await HTTPConnection.connect(to: endpoint, on: loops.next(), limits: limits).get()
        } catch {
            throw error as? ExchangeError ?? .connectFailed("\(error)")
        }
    }
}
