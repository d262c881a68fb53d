/// The limits of the listener, and why it may fail to start.
public struct HTTPServerOptions: Sendable {
    /// Larger bodies are not kept; the handler is told with `APIRequest.bodyExceedsLimit`.
    public var bodyBytesMax = APIRequest.bodyBytesMax
    /// The limit of all header fields together, and of each of them.
    public var headerBytesMax = 65_536
    public var headerFieldsMax = 100
    /// A connection that neither sends nor is being answered is closed after this many seconds.
    public var idleTimeoutSeconds: Int64
    /// A request's head must be whole this long after the answer before it, however it trickles.
    public var headTimeoutSeconds: Int64
    /// A request's body must be whole this long after its head.
    public var bodyTimeoutSeconds: Int64
    /// A client that takes no piece of its answer for this long loses its connection.
    public var sendTimeoutSeconds: Int64 = 60
    /// The large bodies and answers of all connections together take no more memory than this.
    public var heldBytesMax = 256 << 20
    /// When that memory is needed, a connection that has not moved a byte for this long gives way.
    public var stallMilliseconds: Int64 = 1_000
    /// Further connections wait in the listen queue.
    public var connectionsMax = 10_000
    public var backlog = 1_024
    /// A Unix socket that only its owner may use, in place of host and port. The file must not exist.
    public var socketPath: String?
    /// A listener with TLS also takes connections without.
    public var allowsPlain = false

    public init(idleTimeoutSeconds: Int64 = 120, headTimeoutSeconds: Int64 = 120, bodyTimeoutSeconds: Int64 = 60) {
        self.idleTimeoutSeconds = idleTimeoutSeconds
        self.headTimeoutSeconds = headTimeoutSeconds
        self.bodyTimeoutSeconds = bodyTimeoutSeconds
    }
}

public enum HTTPServerError: Error, Sendable, CustomStringConvertible {
    case cannotBind(host: String, port: Int, reason: String)

    public var description: String {
        switch self {
        case .cannotBind(let host, let port, let reason): "cannot listen on \(host):\(port): \(reason)"
        }
    }
}
