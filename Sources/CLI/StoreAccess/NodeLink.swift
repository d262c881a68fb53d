import Client
import ClusterTools
import JSON
import MCP
import NIOPosix
import PersonalNode
import Posix
import Retry

/// Where the relay sends its calls: to a cluster's endpoints, or to the personal node that starts on demand for this
/// user.
public enum Destination: Sendable {
    case cluster([Endpoint])
    case personal(PersonalNode)

    package var endpoints: [Endpoint] {
        switch self {
        case .cluster(let endpoints): endpoints
        case .personal(let node): [node.directory.endpoint]
        }
    }
}

/// Sends one message at a time to `POST /mcp` on the first node that responds.
///
/// Each message gets an idempotency key, so it can be resent after any failure and still takes effect only once. Unlike
/// `MemoryClient`, a link starts the personal node if it is not running, and abandons a call as soon as it is
/// cancelled.
package actor NodeLink {
    private struct Failure: Error {
        var reason: String
        var mayHaveTakenEffect = false
        var isListening = true
    }

    /// How long to wait for an unresponsive node before trying the next. The timeout doubles each round, to allow for
    /// slow calls.
    private static let firstAttemptTimeout = Duration.seconds(2)
    /// How long to wait for a node to restart. It is also the timeout for calls that follow a failed call; otherwise 40
    /// queued calls would take many minutes to fail.
    private static let shortTimeout = Duration.seconds(3)

    private let destination: Destination
    private let options: ClientOptions
    private let query: QueryString
    private var project: String?
    private let connections: [KeptConnection]
    private var preferred = 0
    private var isReached = false
    private var hasFailed = false
    /// If false, a call fails as soon as every node has refused the connection or the key.
    private var waitsForRestarts = true

    package init(_ destination: Destination, options: ClientOptions, capabilities: ServerCapabilities) {
        self.destination = destination
        self.options = options
        var query = QueryString()
        query.add("tier", capabilities.tier?.rawValue)
        // The relay restricts its client to the profile, and needs the other tools itself.
        query.add("profile", capabilities.profile.hasLeases ? ServerCapabilities.Profile.all.rawValue : nil)
        if capabilities.profile == .agent {
            query.add("profile", capabilities.profile.rawValue)
            project = capabilities.project
        }
        self.query = query
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        connections = destination.endpoints.map {
            KeptConnection(to: $0, security: nil, responseBytesMax: options.limits.responseBytesMax, on: loop)
        }
    }

    /// Stops waiting for node restarts, because a client that has closed the input expects the process to exit soon.
    package func inputEnded() { waitsForRestarts = false }

    package func close() async { for connection in connections { await connection.close() } }

    /// Sets the default namespace of later calls.
    package func use(project: String?) { self.project = project }

    /// Sends a request that the relay itself generates, and returns its result.
    package func call(
        _ method: String, _ parameters: JSONValue, as agentID: String? = nil,
        since start: ContinuousClock.Instant = .now
    ) async throws -> JSONValue {
        let bytes = RPCMessage.encoded(id: 0, method, parameters)
        let reply = try await JSONValue.parse(send(RPCMessage(parsing: bytes), bytes, as: agentID, since: start))
        guard let result = reply["result"] else {
            throw CallFailure(reply["error"]?["message"]?.stringValue ?? reply.text)
        }
        return result
    }

    /// Forwards a message and returns the node's reply unchanged.
    /// - Parameter start: When the time for the call began.
    package func send(
        _ message: RPCMessage, _ bytes: [UInt8], as agentID: String?, since start: ContinuousClock.Instant = .now
    ) async throws(CallFailure) -> [UInt8] {
        let key = IdempotencyKey.random()
        var query = query
        query.add("namespace", project)
        // The offset is read for each message, because a relay may run across a clock change.
        query.add("utc_offset_minutes", SystemText.utcOffsetMinutes())
        var request = ClientRequest(
            method: "POST", target: MCPHandler.path + query.text, body: bytes, idempotencyKey: key)
        request.headers = MCPHeaders.requiredHeaders(for: message).map { .init($0.name, $0.value) }
        if let agentID { request.headers.append(.init("X-Agent-Id", agentID)) }
        if ServerCapabilities.writes(message) { request.addLeaseCondition(options.ifLease) }
        do {
            let reply = try await sendInRounds(
                request, since: start, waiting: ServerCapabilities.waitingTime(of: message))
            hasFailed = false
            return reply.bodyBytes
        } catch {
            hasFailed = !Task.isCancelled
            var text = "cannot reach the memory store: \(error.reason)"
            if ServerCapabilities.writes(message) {
                let own = message.parameters["arguments"]?["idempotency_key"].flatMap {
                    $0.isNull || $0 == "" ? nil : $0
                }
                let again = "The write may have taken effect; repeat it with idempotency_key \(own?.text ?? key)."
                text += "\n" + (error.mayHaveTakenEffect ? again : "Nothing was written.")
            }
            throw CallFailure(text)
        }
    }

    /// - Parameter waiting: How long the node may make the request wait, in addition to the usual timeouts.
    private func sendInRounds(
        _ request: ClientRequest, since start: ContinuousClock.Instant, waiting: Duration
    ) async throws(Failure) -> HTTPResponse {
        let limit = Duration.milliseconds(options.callTimeoutMilliseconds)
        // One attempt is always made, so that a failure has its cause.
        let deadline = max(start + waiting + (hasFailed ? min(limit, Self.shortTimeout) : limit), .now + .seconds(0.25))
        var attemptTimeout =
            connections.count == 1 ? limit : min(Self.firstAttemptTimeout, (deadline - start) / connections.count)
        var failures = [Int: Failure]()
        var isInDoubt = false
        var backoff = Backoff(milliseconds: 10...200)
        var pause = backoff.next()
        repeat {
            if case .personal(let node) = destination, !isReached {
                do { try await node.ensureRunning(until: deadline) } catch {
                    throw Failure(reason: "\(error)", mayHaveTakenEffect: isInDoubt)
                }
                isReached = true
            }
            for _ in connections.indices where !Task.isCancelled && (failures.isEmpty || .now < deadline) {
                do { return try await attempt(request, within: min(attemptTimeout + waiting, deadline - .now)) } catch {
                    failures[preferred] = error
                    isInDoubt = isInDoubt || error.mayHaveTakenEffect
                    isReached = false
                    preferred = (preferred + 1) % connections.count
                }
            }
            let keepsWaiting = isInDoubt || (waitsForRestarts && !hasFailed && .now < start + Self.shortTimeout)
            if case .cluster = destination, !keepsWaiting, !failures.values.contains(where: \.isListening) { break }
            guard await Task.pause(for: pause) else { break }
            attemptTimeout = min(attemptTimeout * 2, limit)
            pause = backoff.next()
        } while .now + pause < deadline
        let reasons = failures.sorted { $0.key < $1.key }.map { "\(destination.endpoints[$0.key]): \($0.value.reason)" }
        throw Failure(reason: reasons.joined(separator: "; "), mayHaveTakenEffect: isInDoubt)
    }

    private func attempt(_ request: ClientRequest, within time: Duration) async throws(Failure) -> HTTPResponse {
        let response: HTTPResponse
        let hasNewKey: Bool
        do {
            var request = request
            let key = try options.currentKey()
            if let key { request.headers.append(.init("X-API-Key", key)) }
            response = try await connections[preferred].exchange(
                request.prepared(for: destination.endpoints[preferred]), timeoutMilliseconds: time.milliseconds)
            hasNewKey = try response.status == 401 && options.currentKey() != key
        } catch {
            let isInDoubt = (error as? ExchangeError)?.mayHaveTakenEffect ?? false
            throw Failure(reason: "\(error)", mayHaveTakenEffect: isInDoubt, isListening: isInDoubt)
        }
        if response.header(MCPHeaders.outcome) == nil, [401, 403, 429].contains(response.status) {
            let advice = response.status == 401 ? " (set \(ClientOptions.keyVariable) in this MCP server's entry)" : ""
            throw Failure(
                reason: "HTTP status \(response.status) \(response.bodyText.prefix(300))\(advice)",
                isListening: response.status == 429 || hasNewKey)
        }
        guard let outcome = response.header(MCPHeaders.outcome).flatMap(MCPHeaders.Outcome.init) else {
            if response.requiresTLS { throw Failure(reason: response.nonMnemeMessage, isListening: false) }
            // A proxy may have forwarded the call before it failed.
            throw Failure(
                reason: "HTTP status \(response.status); the server is not Mneme, or is a version without MCP support",
                mayHaveTakenEffect: response.status >= 500, isListening: response.status >= 500)
        }
        if outcome == .answered { return response }
        let reply: JSONValue
        // A proxy may respond with a page instead of JSON.
        do { reply = try JSONValue.parse(response.bodyBytes) } catch { reply = .null }
        let reason = reply["result"]?.toolText ?? reply["error"]?["message"]?.stringValue
        throw Failure(reason: reason ?? outcome.rawValue, mayHaveTakenEffect: outcome == .unknown)
    }
}

extension JSONValue {
    /// The text of the first content item in a tool result.
    package var toolText: String? { self["content"]?.arrayValue?.first?["text"]?.stringValue }
}
