/// Why one request on one connection did not get its answer.
///
/// If a write may have taken effect, the error must show it, because the caller then cannot safely repeat the write.
public enum ExchangeError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Nobody listens there, or the name does not resolve.
    case connectFailed(String)
    /// A certificate does not do, or the other side speaks no TLS. The request was not read.
    case tlsRefused(String)
    /// TLS failed in some other way.
    case tlsFailed(String)
    /// No complete answer within the time given, in milliseconds.
    case timedOut(afterMilliseconds: Int64)
    /// The connection ended first. `afterSending` is false when the request never left.
    case closed(afterSending: Bool)
    /// The bytes are not an HTTP/1.1 response.
    case malformed(String)
    case bodyTooLarge(bytesMax: Int)
    /// More requests wait on this connection than it takes.
    case queueFull(requestsMax: Int)
    /// The request is not valid HTTP and was not sent.
    case invalidRequest(String)

    /// Whether the node may have acted on the request.
    public var mayHaveTakenEffect: Bool {
        switch self {
        case .connectFailed, .tlsRefused, .queueFull, .invalidRequest: false
        case .closed(let afterSending): afterSending
        case .timedOut, .malformed, .bodyTooLarge, .tlsFailed: true
        }
    }

    public var description: String {
        switch self {
        case .connectFailed(let reason): "cannot connect: \(reason)"
        case .tlsRefused(let reason), .tlsFailed(let reason): reason
        case .timedOut(let milliseconds): "no answer within \(milliseconds) ms"
        case .closed(true): "the connection closed before the answer came"
        case .closed(false): "the connection closed before the request was sent"
        case .malformed(let reason): "the answer is not valid HTTP: \(reason)"
        case .bodyTooLarge(let bytesMax): "the answer is larger than \(bytesMax) bytes"
        case .queueFull(let requestsMax): "more than \(requestsMax) requests wait on one connection"
        case .invalidRequest(let reason): "the request cannot be sent: \(reason)"
        }
    }
}
