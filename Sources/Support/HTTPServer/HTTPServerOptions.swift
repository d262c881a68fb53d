import Synchronization

/// The limits, timeouts and socket settings of an `HTTPServer`.
public struct HTTPServerOptions: Sendable {
    /// Larger bodies are discarded, and the handler sees `APIRequest.bodyExceedsLimit`.
    public var bodyBytesMax = APIRequest.bodyBytesMax
    /// Decides from a request's head whether its body may have up to `APIRequest.largeBodyBytesMax` instead. It runs on
    /// the event loop, and only for a body above `bodyBytesMax`.
    public var allowsLargeBody: @Sendable (APIRequest) -> Bool = { _ in false }
    /// The size limit for all header fields together, and for each single one.
    public var headerBytesMax = 65_536
    public var headerFieldsMax = 100
    /// A connection that is neither sending nor waiting for a response is closed after this many seconds.
    public var idleTimeoutSeconds: Int64
    /// A request's head must be complete within this time after the previous response, even if bytes keep trickling in.
    public var headTimeoutSeconds: Int64
    /// A request's body must be complete within this time after its head.
    public var bodyTimeoutSeconds: Int64
    /// A connection is closed if the client reads no chunk of its response for this long.
    public var sendTimeoutSeconds: Int64 = 60
    /// The memory budget for the large request and response bodies of all connections together.
    public var heldBytesMax = 256 << 20
    /// When memory or connections run out, connections that have made no progress for this long are closed.
    public var stallMilliseconds: Int64 = 1_000
    /// The maximum number of open connections. A further one replaces the one that has been idle longest, or waits in
    /// the listen queue if none is idle.
    public var connectionsMax = 10_000
    /// Shared by all listeners that use a copy of these options.
    public let counters = ConnectionCounters()
    public var backlog = 1_024
    /// The path of a Unix socket to use instead of host and port, accessible only to its owner. The file must not
    /// exist.
    public var socketPath: String?
    /// Whether a TLS listener also accepts plaintext connections.
    public var allowsPlain = false

    public init(idleTimeoutSeconds: Int64 = 120, headTimeoutSeconds: Int64 = 120, bodyTimeoutSeconds: Int64 = 60) {
        self.idleTimeoutSeconds = idleTimeoutSeconds
        self.headTimeoutSeconds = headTimeoutSeconds
        self.bodyTimeoutSeconds = bodyTimeoutSeconds
    }
}

/// Counts connections, for metrics. Any thread may read it.
public final class ConnectionCounters: Sendable {
    let openCount = Atomic(0)
    let evictedCount = Atomic(0)

    public var open: Int { openCount.load(ordering: .relaxed) }
    /// The idle connections that were closed to make room for new ones.
    public var evicted: Int { evictedCount.load(ordering: .relaxed) }
}

/// The reason that an `HTTPServer` failed to start.
public enum HTTPServerError: Error, Sendable, CustomStringConvertible {
    case cannotBind(host: String, port: Int, reason: String)

    public var description: String {
        switch self {
        case .cannotBind(let host, let port, let reason): "cannot listen on \(host):\(port): \(reason)"
        }
    }
}
