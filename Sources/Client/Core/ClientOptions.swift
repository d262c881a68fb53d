import Foundation

/// A client's timeouts and identity, which are fixed when the client is created.
public struct ClientOptions: Hashable, Sendable {
    public static let keyVariable = "MNEME_API_KEY"
    public static var environmentKey: String? { getenv(keyVariable).map { String(cString: $0) } }

    /// Sent as `X-Agent-Id`; nil sends none.
    public var agentID: String?
    /// Sent as `X-API-Key`; nil sends none.
    public var apiKey: String?
    /// One endpoint, one attempt, in milliseconds.
    public var attemptTimeoutMilliseconds: Int64
    /// All attempts of one call together, in milliseconds.
    public var callTimeoutMilliseconds: Int64
    /// Pause after every endpoint failed once, in milliseconds; an election takes a few of them.
    public var roundPauseMilliseconds: Int64
    /// Stop after the first round in which no endpoint accepted a connection.
    public var givesUpWhenNobodyListens: Bool
    public var limits: HTTPConnection.Limits
    /// Sent with every call that is not made under `TraceHeaders.current`.
    public var trace = TraceHeaders.ofEnvironment

    public init(
        agentID: String? = nil, apiKey: String? = ClientOptions.environmentKey,
        attemptTimeoutMilliseconds: Int64 = 10_000,
        callTimeoutMilliseconds: Int64 = 20_000, roundPauseMilliseconds: Int64 = 100,
        givesUpWhenNobodyListens: Bool = true, limits: HTTPConnection.Limits = HTTPConnection.Limits()
    ) {
        self.agentID = agentID
        // A key that was pasted, or read from a file, often has a blank or a line break around it.
        self.apiKey = apiKey?.trimmingCharacters(in: .whitespacesAndNewlines.union(["\u{FEFF}"]))
        self.attemptTimeoutMilliseconds = attemptTimeoutMilliseconds
        self.callTimeoutMilliseconds = callTimeoutMilliseconds
        self.roundPauseMilliseconds = roundPauseMilliseconds
        self.givesUpWhenNobodyListens = givesUpWhenNobodyListens
        self.limits = limits
    }
}

/// What a read asks for; sent as `X-Consistency`.
public enum ReadLevel: String, Sendable, CaseIterable {
    case linearizable, lease, stale
}
