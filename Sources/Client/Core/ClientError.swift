// Why a request did not get its answer.
//
// The error describes the whole call, across all nodes tried. If a write may have taken effect, the error must say so,
// because the caller then cannot safely repeat it.

import JSON

/// What one endpoint said or did, for the error that lists them all.
public struct EndpointFailure: Hashable, Sendable, CustomStringConvertible {
    public var endpoint: Endpoint
    public var reason: String
    /// Whether nobody listened there, so that asking again at once is pointless.
    public var isConnectFailure: Bool
    public init(endpoint: Endpoint, reason: String, isConnectFailure: Bool) {
        self.endpoint = endpoint
        self.reason = reason
        self.isConnectFailure = isConnectFailure
    }
    public var description: String { "\(endpoint): \(reason.escapedLine)" }
}

/// A call through `MemoryClient`.
public enum ClientError: Error, Hashable, Sendable, CustomStringConvertible {
    /// No endpoint answered usefully. `mayHaveTakenEffect` holds the key to retry with when it was a write whose end
    /// is not known.
    case allEndpointsFailed([EndpointFailure], mayHaveTakenEffect: String?)
    /// A change of the cluster was sent and not answered. It has no key with which it could be repeated.
    case changeUnknown(EndpointFailure)
    /// A node answered with an error status; `message` is its error text.
    case refused(endpoint: Endpoint, status: Int, message: String)
    /// A node answered 2xx, but not with what the contract says.
    case unexpectedAnswer(endpoint: Endpoint, reason: String)
    /// The request cannot be sent as it is.
    case invalidRequest(String)
    case cancelled
    /// A plain HTTP request went to a port that requires TLS.
    case tlsRequired(endpoint: Endpoint)

    package static let tlsAdvice = "it speaks TLS only: use https://, and name its authority by --certs or MNEME_CERTS"

    public var description: String {
        switch self {
        case .allEndpointsFailed(let failures, let key):
            ClientError.listing(failures, retryKey: key)
        case .changeUnknown(let failure):
            "\(failure)\nThe change may or may not have taken effect, and still can; "
                + "look at 'mneme cluster members' before you repeat it."
        case .refused(_, _, let message): message.escapedLine
        case .unexpectedAnswer(let endpoint, let reason): "\(endpoint) answered out of contract: \(reason.escapedLine)"
        case .invalidRequest(let reason): reason
        case .tlsRequired(let endpoint): "\(endpoint) answered out of contract: \(Self.tlsAdvice)"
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
