// Carries one message at a time to `POST /mcp` of whichever node answers.
//
// Each message gets an idempotency key, so it can be sent again after any failure and still takes effect once. Unlike
// `MemoryClient`, a link starts its node when that is gone, and lets go of a call as soon as it is cancelled.

import Client
import ClusterTools
import JSON
import MCP
import NIOPosix
import PersonalNode

public enum Destination: Sendable {
    case cluster([Endpoint])
    case personal(PersonalNode)

    var endpoints: [Endpoint] {
        switch self {
        case .cluster(let endpoints): endpoints
        case .personal(let node): [node.directory.endpoint]
        }
    }
}

actor NodeLink {
    private struct Failure: Error {
        var reason: String
        var mayHaveTakenEffect = false
        var isListening = true
    }

    /// A frozen node costs this much before the next is asked. It doubles with each round, for calls that do take long.
    private static let firstAttempt = Duration.seconds(2)
    /// A restart takes less. After a failed call the next ones wait no longer either, or forty would take many minutes.
    private static let shortPatience = Duration.seconds(3)

    private let destination: Destination
    private let options: ClientOptions
    private let target: String
    private let connections: [KeptConnection]
    private var preferred = 0
    private var isReached = false
    private var hasFailed = false
    private var waitsForRestarts = true

    init(_ destination: Destination, options: ClientOptions, offer: Offer) {
        self.destination = destination
        self.options = options
        target = MCPDoor.path + (offer.tier.map { "?tier=\($0.rawValue)" } ?? "")
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        connections = destination.endpoints.map {
            KeptConnection(to: $0, security: nil, responseBytesMax: options.limits.responseBytesMax, on: loop)
        }
    }

    /// A client that has closed the input expects the process to end soon.
    func inputEnded() { waitsForRestarts = false }

    func close() async { for connection in connections { await connection.close() } }

    /// Asks in the relay's own name, and returns the result.
    func ask(_ method: String, _ parameters: JSONValue, as agentID: String? = nil) async throws -> JSONValue {
        let bytes = RPCMessage.encoded(id: 0, method, parameters)
        let reply = try await JSONValue.parse(send(RPCMessage(parsing: bytes), bytes, as: agentID))
        guard let result = reply["result"] else {
            throw CallFailure(reply["error"]?["message"]?.stringValue ?? reply.text)
        }
        return result
    }

    /// Returns the node's reply as it came.
    func send(_ message: RPCMessage, _ bytes: [UInt8], as agentID: String?) async throws(CallFailure) -> [UInt8] {
        let key = IdempotencyKey.random()
        var request = ClientRequest(method: "POST", target: target, body: bytes, idempotencyKey: key)
        request.headers = MCPHeaders.mirrors(of: message).map { .init($0.name, $0.value) }
        if let agentID { request.headers.append(.init("X-Agent-Id", agentID)) }
        if let apiKey = options.apiKey { request.headers.append(.init("X-API-Key", apiKey)) }
        do {
            let reply = try await sendInRounds(request)
            hasFailed = false
            return reply
        } catch {
            hasFailed = !Task.isCancelled
            var text = "the memory cannot be reached: \(error.reason)"
            if Offer.writes(message) {
                let own = message.parameters["arguments"]?["idempotency_key"].flatMap {
                    $0.isNull || $0 == "" ? nil : $0
                }
                let again = "The write may have taken effect; repeat it with idempotency_key \(own?.text ?? key)."
                text += "\n" + (error.mayHaveTakenEffect ? again : "Nothing was written.")
            }
            throw CallFailure(text)
        }
    }

    private func sendInRounds(_ request: ClientRequest) async throws(Failure) -> [UInt8] {
        let start = ContinuousClock.now
        let limit = Duration.milliseconds(options.callTimeoutMilliseconds)
        let deadline = start + (hasFailed ? min(limit, Self.shortPatience) : limit)
        var share = connections.count == 1 ? limit : min(Self.firstAttempt, (deadline - start) / connections.count)
        var failures = [Int: Failure]()
        var isInDoubt = false
        var pause = Duration.milliseconds(10)
        repeat {
            if case .personal(let node) = destination, !isReached {
                do { try await node.reach(until: deadline) } catch {
                    throw Failure(reason: "\(error)", mayHaveTakenEffect: isInDoubt)
                }
                isReached = true
            }
            for _ in connections.indices where !Task.isCancelled && (failures.isEmpty || .now < deadline) {
                do { return try await attempt(request, within: min(share, deadline - .now)) } catch {
                    (failures[preferred], isInDoubt, isReached) = (error, isInDoubt || error.mayHaveTakenEffect, false)
                    preferred = (preferred + 1) % connections.count
                }
            }
            let isPatient = isInDoubt || (waitsForRestarts && !hasFailed && .now < start + Self.shortPatience)
            if case .cluster = destination, !isPatient, !failures.values.contains(where: \.isListening) { break }
            do { try await Task.sleep(for: pause) } catch { break }
            (share, pause) = (min(share * 2, limit), min(pause * 2, .milliseconds(200)))
        } while .now + pause < deadline
        let reasons = failures.sorted { $0.key < $1.key }.map { "\(destination.endpoints[$0.key]): \($0.value.reason)" }
        throw Failure(reason: reasons.joined(separator: "; "), mayHaveTakenEffect: isInDoubt)
    }

    private func attempt(_ request: ClientRequest, within time: Duration) async throws(Failure) -> [UInt8] {
        let response: HTTPResponse
        do {
            response = try await connections[preferred].exchange(
                request.prepared(for: destination.endpoints[preferred]), timeoutMilliseconds: time.milliseconds)
        } catch {
            let isInDoubt = (error as? ExchangeError)?.mayHaveTakenEffect ?? false
            throw Failure(reason: "\(error)", mayHaveTakenEffect: isInDoubt, isListening: isInDoubt)
        }
        if response.header(MCPHeaders.outcome) == nil, [401, 403, 429].contains(response.status) {
            let advice = response.status == 401 ? " (set \(ClientOptions.keyVariable) in this MCP server's entry)" : ""
            throw Failure(
                reason: "HTTP status \(response.status) \(response.bodyText.prefix(300))\(advice)",
                isListening: response.status == 429)
        }
        guard let outcome = response.header(MCPHeaders.outcome).flatMap(MCPHeaders.Outcome.init) else {
            if response.asksForTLS { throw Failure(reason: response.foreignText, isListening: false) }
            // A proxy that fails may have passed the call on.
            throw Failure(
                reason: "HTTP status \(response.status); this is no Mneme, or a version without MCP",
                mayHaveTakenEffect: response.status >= 500, isListening: response.status >= 500)
        }
        if outcome == .answered { return response.bodyBytes }
        let reply: JSONValue
        do { reply = try JSONValue.parse(response.bodyBytes) } catch { reply = .null }
        let reason = reply["result"]?.toolText ?? reply["error"]?["message"]?.stringValue
        throw Failure(reason: reason ?? outcome.rawValue, mayHaveTakenEffect: outcome == .unknown)
    }
}

extension JSONValue {
    /// The text in the result of a tool.
    var toolText: String? { self["content"]?.arrayValue?.first?["text"]?.stringValue }
}
