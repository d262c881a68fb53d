import Foundation

/// A client's timeouts and identity, which are fixed when the client is created.
public struct ClientOptions: Hashable, Sendable {
    /// The environment variable that holds the default API key.
    public static let keyVariable = "MNEME_API_KEY"
    /// The environment variable that names a file with the key. It applies if `MNEME_API_KEY` is unset or blank.
    public static let keyFileVariable = "MNEME_API_KEY_FILE"
    /// The value of `MNEME_API_KEY`, or the present content of `MNEME_API_KEY_FILE`, or nil.
    public static var environmentKey: String? {
        guard let path = environmentKeyFile else { return getenv(keyVariable).map { String(cString: $0) } }
        // Each request reports a file that cannot be read.
        return try? APIKeyFile.key(at: path)
    }
    private static var environmentKeyFile: String? {
        guard let path = getenv(keyFileVariable), path.pointee != 0 else { return nil }
        let key = getenv(keyVariable).map { String(cString: $0) } ?? ""
        return APIKeyFile.trimmed(key).isEmpty ? String(cString: path) : nil
    }
    /// The environment variable that holds the default of `ifLease`. `mneme lease run` sets it for its command.
    public static let leaseVariable = "MNEME_LEASE"

    /// The agent that writes are attributed to, sent as `X-Agent-Id`. If nil, the header is omitted.
    public var agentID: String?
    /// The API key, sent as `X-API-Key`. If nil, the header is omitted.
    public var apiKey: String? {
        didSet {
            if apiKey != oldValue { apiKeyFile = nil }
            keyScope = nil
        }
    }
    /// Set if `apiKey` is from the environment, and a saved connection of `mneme` has put it there.
    var keyScope: SavedKeyScope?
    /// A file whose content is sent instead of `apiKey`. It is read for each request, so a token in it can be replaced.
    /// It is `MNEME_API_KEY_FILE` if `apiKey` came from there, and a change of `apiKey` clears it.
    public var apiKeyFile: String?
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
    /// `MNEME_LEASE`, and `HeldLease.guarding` adds to it.
    public var ifLease = getenv(ClientOptions.leaseVariable).flatMap { $0.pointee == 0 ? nil : String(cString: $0) }
    /// The only shard of a fleet that serves the requests, sent as `X-Mneme-Shard`.
    package var shard: String?
    /// Whether every request asks for the rules of `/api/v2`. The typed writes always do.
    package var followsV2 = false
    /// How much longer than other requests an erasure may take to search for derived memories.
    package var erasureScanMilliseconds: Int64 = 0
    /// The time after which the program gives up by itself. Calls divide it among the endpoints, if it is less than
    /// their timeout.
    package var budgetMilliseconds = Int64.max

    /// Creates options with `environmentKey`. If that is the key of a saved connection, only its endpoints get it.
    public init(
        agentID: String? = nil, attemptTimeoutMilliseconds: Int64 = 10_000, callTimeoutMilliseconds: Int64 = 20_000,
        roundPauseMilliseconds: Int64 = 100, givesUpWhenNobodyListens: Bool = true,
        limits: HTTPConnection.Limits = HTTPConnection.Limits()
    ) {
        self.init(
            agentID: agentID, apiKey: Self.environmentKey, attemptTimeoutMilliseconds: attemptTimeoutMilliseconds,
            callTimeoutMilliseconds: callTimeoutMilliseconds, roundPauseMilliseconds: roundPauseMilliseconds,
            givesUpWhenNobodyListens: givesUpWhenNobodyListens, limits: limits)
        keyScope = SavedKeyScope(environment: ProcessInfo.processInfo.environment)
    }

    /// Creates options with a key, from which surrounding whitespace is removed.
    public init(
        agentID: String? = nil, apiKey: String?, attemptTimeoutMilliseconds: Int64 = 10_000,
        callTimeoutMilliseconds: Int64 = 20_000, roundPauseMilliseconds: Int64 = 100,
        givesUpWhenNobodyListens: Bool = true, limits: HTTPConnection.Limits = HTTPConnection.Limits()
    ) {
        self.agentID = agentID
        self.apiKey = apiKey.map(APIKeyFile.trimmed)
        if let path = Self.environmentKeyFile, apiKey == Self.environmentKey { apiKeyFile = path }
        self.attemptTimeoutMilliseconds = attemptTimeoutMilliseconds
        self.callTimeoutMilliseconds = callTimeoutMilliseconds
        self.roundPauseMilliseconds = roundPauseMilliseconds
        self.givesUpWhenNobodyListens = givesUpWhenNobodyListens
        self.limits = limits
    }

    /// Takes the key of other options, which belong to the same endpoints.
    package mutating func useKey(of other: ClientOptions) {
        apiKey = other.apiKey
        apiKeyFile = other.apiKeyFile
    }

    /// Returns the key for the next request.
    package func currentKey() throws(ClientError) -> String? {
        guard let apiKeyFile else { return apiKey }
        return try APIKeyFile.key(at: apiKeyFile)
    }
}

/// The consistency level of a read, sent as `X-Consistency`.
///
/// A `linearizable` read sees every write that was acknowledged before it started. A `lease` read relies on the leader
/// lease to skip the quorum round trip. A `stale` read returns the node's current state, which may lack recent writes.
public enum ReadLevel: String, Sendable, CaseIterable {
    case linearizable, lease, stale
}
