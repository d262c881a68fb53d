/// The reason why one request on one connection received no response.
///
/// Check `mayHaveTakenEffect` before retrying a write, because the server may already have processed it.
public enum ExchangeError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The connection could not be opened, for example because it was refused or the name does not resolve.
    case connectFailed(String)
    /// A certificate was rejected, or the server does not use TLS. The server did not read the request.
    case tlsRefused(String)
    /// TLS failed in some other way.
    case tlsFailed(String)
    /// No complete response arrived within the timeout.
    case timedOut(afterMilliseconds: Int64)
    /// The connection closed before the response arrived. `afterSending` is false if the request was never sent.
    case closed(afterSending: Bool)
    /// The bytes are not an HTTP/1.1 response.
    case malformed(String)
    /// The response body exceeds `HTTPConnection.Limits.responseBytesMax`.
    case bodyTooLarge(bytesMax: Int)
    /// The connection already has the maximum number of queued requests.
    case queueFull(requestsMax: Int)

    /// A request that is not valid HTTP and was not sent. It is reported as `connectFailed`, because a new case would
    /// break exhaustive switches in users' programs.
    static func invalidRequest(_ reason: String) -> ExchangeError { .connectFailed("invalid request: \(reason)") }

    /// Whether the node may have acted on the request.
    public var mayHaveTakenEffect: Bool {
        switch self {
        case .connectFailed, .tlsRefused, .queueFull: false
        case .closed(let afterSending): afterSending
        case .timedOut, .malformed, .bodyTooLarge, .tlsFailed: true
        }
    }

    public var description: String {
        switch self {
        case .connectFailed(let reason): "cannot connect: \(reason)"
        case .tlsRefused(let reason), .tlsFailed(let reason): reason
        case .timedOut(let milliseconds): "no response within \(milliseconds) ms"
        case .closed(true): "the connection closed before the response arrived"
        case .closed(false): "the connection closed before the request was sent"
        case .malformed(let reason): "the response is not valid HTTP: \(reason)"
        case .bodyTooLarge(let bytesMax): "the response is larger than \(bytesMax) bytes"
        case .queueFull(let requestsMax): "the connection already has \(requestsMax) queued requests"
        }
    }
}
