import MnemeTLSInterface
import NIOCore

/// The outcome of one request to one endpoint. Only a response from a Mneme node counts as `answered`.
enum Attempt: Sendable {
    case answered(HTTPResponse)
    /// `isPersistent` means that an immediate retry on this endpoint is pointless. `isUnavailable` means that a node
    /// responded with 503.
    case failed(EndpointFailure, mayHaveTakenEffect: Bool, isPersistent: Bool, isUnavailable: Bool = false)

    init(_ response: HTTPResponse, to request: ClientRequest, from endpoint: Endpoint) {
        let status = response.status
        func failure(_ reason: String) -> EndpointFailure {
            EndpointFailure(endpoint: endpoint, reason: reason, isConnectFailure: false)
        }
        // A node's 404 for a memory always has a body, so an empty one comes from another server.
        let isUnknownPath =
            status == 404 && response.body.readableBytes == 0 && request.target.hasPrefix("/api/v1/memories")
        if !response.isFromMneme || isUnknownPath {
            // A proxy that timed out may have forwarded the request. One that redirected or rejected it has not.
            let isRejected = (300..<499).contains(status) && status != 408
            self = .failed(
                failure(response.nonMnemeMessage), mayHaveTakenEffect: !isRejected,
                isPersistent: status < 499 && status != 408 && status != 429)
        } else if status == 503, !ErrorText.saysCommitted(response) {
            // A 503 means either that nothing was written or that the outcome is unknown. The body says which.
            let message = ErrorText.message(of: response)
            self = .failed(
                failure("503 \(message)"), mayHaveTakenEffect: ErrorText.saysOutcomeUnknown(response),
                isPersistent: request.givesUpOnFullDisk && ErrorText.saysFullDisk(message), isUnavailable: true)
        } else {
            self = .answered(response)
        }
    }

    init(_ error: ExchangeError, at endpoint: Endpoint) {
        let failure = EndpointFailure(error, at: endpoint)
        var isPersistent = failure.isConnectFailure
        if case .tlsRefused = error { isPersistent = true }
        self = .failed(failure, mayHaveTakenEffect: error.mayHaveTakenEffect, isPersistent: isPersistent)
    }
}

extension EndpointFailure {
    init(_ error: ExchangeError, at endpoint: Endpoint) {
        self.init(endpoint: endpoint, reason: error.description, isConnectFailure: false)
        if case .connectFailed = error { isConnectFailure = true }
    }
}

extension HTTPResponse {
    /// Every release sets this `Vary` value on all API responses. A proxy may append to it or add another `Vary`
    /// header.
    private static let varySignature = "origin, access-control-request-method, access-control-request-headers"
    /// The beginnings of two errors that a node's HTTP layer sends before the API sees the request, and so without
    /// `Vary`.
    private static let earlyRefusals = [
        "the request is not valid HTTP/1.1, or its head", #"{"error":"too many large requests and answers"#,
    ]

    var isFromMneme: Bool {
        header("x-mneme-applied-index") != nil || headers(named: "vary").contains { $0.contains(Self.varySignature) }
            || Self.earlyRefusals.contains { body.readableBytesView.starts(with: $0.utf8) }
    }

    /// Whether this is a 404 that may come from another server. Other servers can send the same `Vary`, and respond to
    /// Mneme's paths with 404. A node that has read its store also reports the applied index.
    var isAmbiguousNotFound: Bool { status == 404 && header("x-mneme-applied-index") == nil }

    /// Whether the server rejected a plain HTTP request because the port requires TLS.
    package var requiresTLS: Bool {
        body.readableBytesView.starts(with: plainHTTPRejection.utf8)
    }

    /// The error message for a response that did not come from Mneme's API.
    package var nonMnemeMessage: String {
        requiresTLS
            ? ClientError.tlsAdvice
            : "HTTP status \(status) from a proxy or another server that is not Mneme"
    }
}
