import JSON

/// The failure of one endpoint during a call.
public struct EndpointFailure: Hashable, Sendable, CustomStringConvertible {
    public var endpoint: Endpoint
    /// A human-readable description of the failure.
    public var reason: String
    /// Whether the connection could not be opened, so that an immediate retry is pointless.
    public var isConnectFailure: Bool
    public init(endpoint: Endpoint, reason: String, isConnectFailure: Bool) {
        self.endpoint = endpoint
        self.reason = reason
        self.isConnectFailure = isConnectFailure
    }
    public var description: String { "\(endpoint): \(reason.escapedLine)" }
}

/// The reason why a `MemoryClient` call failed.
///
/// An error describes the whole call, across all nodes tried. If a write may have taken effect, the error must say so,
/// because the caller can then repeat it safely only with the same idempotency key.
public enum ClientError: Error, Hashable, Sendable, CustomStringConvertible {
    /// No endpoint served the request. If it was a write with an unknown outcome, `mayHaveTakenEffect` is the
    /// idempotency key to retry it with.
    case allEndpointsFailed([EndpointFailure], mayHaveTakenEffect: String?)
    /// A membership change was sent, but its outcome is unknown. It has no idempotency key, so check `members()` before
    /// retrying.
    case changeUnknown(EndpointFailure)
    /// A node responded with an error status. `message` is its error text.
    case refused(endpoint: Endpoint, status: Int, message: String)
    /// The response does not have the expected format, or did not come from a Mneme node.
    case unexpectedAnswer(endpoint: Endpoint, reason: String)
    /// The request is invalid and was not sent.
    case invalidRequest(String)
    /// The calling task was cancelled.
    case cancelled

    static let tlsAdvice = "the server requires TLS: use https://, and pass its CA with --certs or MNEME_CERTS"

    /// Whether a plain HTTP request went to a TLS port. This is not a case of its own, because a new case would break
    /// exhaustive switches in users' programs.
    package var requiresTLS: Bool {
        switch self {
        case .unexpectedAnswer(_, let reason): reason == Self.tlsAdvice
        case .allEndpointsFailed(let failures, _): failures.contains { $0.reason == Self.tlsAdvice }
        default: false
        }
    }

    /// The HTTP status, if a node refused the request.
    package var status: Int? { if case .refused(_, let status, _) = self { status } else { nil } }

    /// Whether a node refused a write for lack of disk space, which waiting does not end.
    package var isFullDisk: Bool {
        switch self {
        case .refused(_, _, let message): ErrorText.saysFullDisk(message)
        case .allEndpointsFailed(let failures, _): failures.contains { ErrorText.saysFullDisk($0.reason) }
        default: false
        }
    }

    /// Escapes a node's error message for a terminal. Only the error for an ambiguous id keeps its line breaks, because
    /// it lists one id per line.
    package static func displayed(_ message: String) -> String {
        message.hasPrefix("ambiguous ID prefix ") ? message.escapedBlock : message.escapedLine
    }

    public var description: String {
        switch self {
        case .allEndpointsFailed(let failures, let key):
            ClientError.listing(failures, retryKey: key)
        case .changeUnknown(let failure):
            """
            \(failure)\nThe change may have taken effect, or may still do so; check 'mneme cluster members' before you \
            repeat it.
            """
        case .refused(_, _, let message): Self.displayed(message)
        case .unexpectedAnswer(let endpoint, let reason): "unexpected response from \(endpoint): \(reason.escapedLine)"
        case .invalidRequest(let reason): reason
        case .cancelled: "cancelled"
        }
    }

    private static func listing(_ failures: [EndpointFailure], retryKey: String?) -> String {
        var text = failures.count == 1 ? "the endpoint failed:" : "all \(failures.count) endpoints failed:"
        for failure in failures { text += "\n  \(failure)" }
        if let retryKey {
            text += "\nThe write may or may not have taken effect; "
            text += "repeat it with idempotency key \(retryKey) to find out safely."
        }
        return text
    }
}
