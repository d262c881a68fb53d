// The interfaces through which a node reaches other shards. Tests and the simulator implement them in memory.

import JSON

/// An HTTP request to another shard: a call, or a client's request that is forwarded.
public struct ShardRequest: Sendable {
    public var method: String
    /// The path and the query, percent-encoded.
    public var target: String
    public var headers: [(name: String, value: String)]
    public var body: [UInt8]
    /// Whether the request may be sent again after it may have arrived.
    public var isRepeatable: Bool
    /// The time for all attempts together, until the response has arrived or its stream has begun.
    public var timeoutMilliseconds = 0
    /// Whether a healthy node usually answers at once, unlike in a long poll.
    public var isPrompt = false
    /// How long a repeatable request waits while every node of the shard is down. Nil is until its timeout.
    public var downMillisecondsMax: Int?
    /// The client that waits for the response. The request is abandoned when it leaves.
    public var client: (any WaitingClient)?

    public init(
        method: String, target: String, headers: [(name: String, value: String)], body: [UInt8], isRepeatable: Bool
    ) {
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
        self.isRepeatable = isRepeatable
    }
}

/// The HTTP response of another shard.
public struct ShardResponse: Sendable {
    public typealias Sink = @Sendable ([UInt8]) async throws -> Void

    /// The status with which a node refuses a request that is not for it. Nothing was done.
    public static let misdirected = 421
    /// The header with which a node says that it is not of the fleet or the shard that was meant.
    public static let wrongNodeHeader = "x-mneme-wrong-node"

    public var status: Int
    /// The names are in lower case.
    public var headers: [(name: String, value: String)]
    public var body: [UInt8]
    /// Passes the bytes that follow `body` to a sink, until the response ends or the task is cancelled.
    public var stream: (@Sendable (@escaping Sink) async throws -> Void)?

    public init(status: Int, headers: [(name: String, value: String)], body: [UInt8]) {
        self.status = status
        self.headers = headers
        self.body = body
    }

    public func header(_ name: String) -> String? { headers.first { $0.name == name }?.value }

    /// The `error` of a JSON body, or else the status.
    public var errorText: String {
        // A body that is not JSON comes from a proxy or another program, and only its status is of use.
        if case .object(let object)? = try? JSONValue.parse(body), let text = object["error"]?.stringValue {
            return text
        }
        return "status \(status)"
    }

    /// Returns the error for a response that refused a call before it ran.
    func failure(of name: String) -> OperationError {
        let text = "\(name) refused the request: \(errorText)"
        return [401, 403].contains(status) ? OperationError(.denied(text)) : .unavailable(text)
    }
}

/// Why no response arrived from another shard.
public enum ShardFailure: Error, Hashable, Sendable {
    /// No node took the request, so it had no effect.
    case notSent(String)
    /// A node may have received the request.
    case broken(String)
}

/// Carries requests to other shards.
public protocol FleetTransport: Sendable {
    /// Sends a request to one of `addresses`, which are base URLs, and prefers earlier ones. It passes over a node that
    /// cannot be reached or that answers with `ShardResponse.wrongNodeHeader`.
    /// - Parameter destination: The name under which the connections are bounded.
    func send(
        _ request: ShardRequest, to destination: String, at addresses: [String]
    ) async throws(ShardFailure) -> ShardResponse
}

/// Knows where the nodes of each shard listen.
public protocol ShardAddresses: Sendable {
    /// Returns base URLs, the best first. It is called for every request, and must not wait.
    func addresses(of shard: Shard) -> [String]
}

/// The addresses in the fleet's settings.
public struct ConfiguredAddresses: ShardAddresses {
    public init() {}

    public func addresses(of shard: Shard) -> [String] { shard.addresses }
}
