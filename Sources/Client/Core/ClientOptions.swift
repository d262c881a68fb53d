import Foundation

/// A client's timeouts and identity, which are fixed when the client is created.
public struct ClientOptions: Hashable, Sendable {
    /// The environment variable that holds the default API key.
    public static let keyVariable = "MNEME_API_KEY"
    /// The value of `MNEME_API_KEY`, or nil if it is unset.
    public static var environmentKey: String? { getenv(keyVariable).map { String(cString: $0) } }
    /// The environment variable that holds the default of `ifLease`. `mneme lease run` sets it for its command.
    public static let leaseVariable = "MNEME_LEASE"

    /// The agent that writes are attributed to, sent as `X-Agent-Id`. If nil, the header is omitted.
    public var agentID: String?
    /// The API key, sent as `X-API-Key`. If nil, the header is omitted.
    public var apiKey: String?
    /// The timeout for one attempt on one endpoint.
    public var attemptTimeoutMilliseconds: Int64
    /// The timeout for a whole call, including all retries.
    public var callTimeoutMilliseconds: Int64
    /// The pause after every endpoint has been tried once. A leader election lasts a few of these pauses.
    public var roundPauseMilliseconds: Int64
    /// Whether a call fails after the first round in which no endpoint accepted a connection. Set it to false to keep
    /// trying while a cluster starts.
    public var givesUpWhenNobodyListens: Bool
    /// The size and time limits of each connection.
    public var limits: HTTPConnection.Limits
    /// The trace context for calls that are made while `TraceHeaders.current` is nil.
    public var trace = TraceHeaders.ofEnvironment
    /// A lease as `NAME/TOKEN`, sent as `If-Lease`. Writes then take effect only while it is held. It defaults to
    /// `MNEME_LEASE`, and `HeldLease.guarding` overrides it.
    public var ifLease = getenv(ClientOptions.leaseVariable).flatMap { $0.pointee == 0 ? nil : String(cString: $0) }
    /// The only shard of a fleet that serves the requests, sent as `X-Mneme-Shard`.
    package var shard: String?

    /// Creates options. `apiKey` defaults to `MNEME_API_KEY`, and surrounding whitespace is removed from it.
    public init(
        agentID: String? = nil, apiKey: String? = ClientOptions.environmentKey,
        attemptTimeoutMilliseconds: Int64 = 10_000,
        callTimeoutMilliseconds: Int64 = 20_000, roundPauseMilliseconds: Int64 = 100,
        givesUpWhenNobodyListens: Bool = true, limits: HTTPConnection.Limits = HTTPConnection.Limits()
    ) {
        self.agentID = agentID
        // A key that was pasted or read from a file often has a space or a line break around it.
        self.apiKey = apiKey?.trimmingCharacters(in: .whitespacesAndNewlines.union(["\u{FEFF}"]))
        self.attemptTimeoutMilliseconds = attemptTimeoutMilliseconds
        self.callTimeoutMilliseconds = callTimeoutMilliseconds
        self.roundPauseMilliseconds = roundPauseMilliseconds
        self.givesUpWhenNobodyListens = givesUpWhenNobodyListens
        self.limits = limits
    }
}

/// The consistency level of a read, sent as `X-Consistency`.
///
/// A `linearizable` read sees every write that was acknowledged before it started. A `lease` read relies on the leader
/// lease to skip the quorum round trip. A `stale` read returns the node's current state, which may lack recent writes.
public enum ReadLevel: String, Sendable, CaseIterable {
    case linearizable, lease, stale
}
