import MnemeTLSInterface
import NIOCore

/// What became of one request to one endpoint. Only an answer of Mneme counts as an answer.
enum Attempt: Sendable {
    case answered(HTTPResponse)
    /// `isLasting` says that asking there again at once is pointless; `isUnavailable`, that a node responded with 503.
    case failed(EndpointFailure, mayHaveTakenEffect: Bool, isLasting: Bool, isUnavailable: Bool = false)

    init(_ response: HTTPResponse, to request: ClientRequest, from endpoint: Endpoint) {
        let status = response.status
        func failure(_ reason: String) -> EndpointFailure {
            EndpointFailure(endpoint: endpoint, reason: reason, isConnectFailure: false)
        }
        // A node says in words which memory it does not have.
        let isUnknownPath =
            status == 404 && response.body.readableBytes == 0 && request.target.hasPrefix("/api/v1/memories")
        if !response.isFromMneme || isUnknownPath {
            // A proxy that gives up may have passed the request on; one that redirects or refuses has not.
            let isTurnedAway = (300..<499).contains(status) && status != 408
            self = .failed(
                failure(response.foreignText), mayHaveTakenEffect: !isTurnedAway,
                isLasting: status < 499 && status != 408 && status != 429)
        } else if status == 503, !ErrorText.saysCommitted(response) {
            // A 503 is "nothing was written" or "the outcome is unknown"; the node says which.
            self = .failed(
                failure("503 \(ErrorText.message(of: response))"),
                mayHaveTakenEffect: ErrorText.saysOutcomeUnknown(response), isLasting: false, isUnavailable: true)
        } else {
            self = .answered(response)
        }
    }

    init(_ error: ExchangeError, at endpoint: Endpoint) {
        let failure = EndpointFailure(error, at: endpoint)
        var isLasting = failure.isConnectFailure
        if case .tlsRefused = error { isLasting = true }
        self = .failed(failure, mayHaveTakenEffect: error.mayHaveTakenEffect, isLasting: isLasting)
    }
}

extension EndpointFailure {
    init(_ error: ExchangeError, at endpoint: Endpoint) {
        self.init(endpoint: endpoint, reason: error.description, isConnectFailure: false)
        if case .connectFailed = error { isConnectFailure = true }
    }
}

extension HTTPResponse {
    /// Every release puts this `Vary` on all answers of its API. A proxy may add to it, also on a line of its own.
    private static let mark = "origin, access-control-request-method, access-control-request-headers"
    /// These two come from a node's connection, before its API sees the request.
    private static let earlyRefusals = [
        "the request is not valid HTTP/1.1, or its head", #"{"error":"too many large requests and answers"#,
    ]

    var isFromMneme: Bool {
        header("x-mneme-applied-index") != nil || headers(named: "vary").contains { $0.contains(Self.mark) }
            || Self.earlyRefusals.contains { body.readableBytesView.starts(with: $0.utf8) }
    }

    /// Other servers send that `Vary` too, and 404 is what they say to our paths. A node that has looked into its store
    /// also tells at which index.
    var isDoubtful: Bool { status == 404 && header("x-mneme-applied-index") == nil }

    package var asksForTLS: Bool {
        body.readableBytesView.starts(with: plainHTTPRejection.utf8)
    }

    package var foreignText: String {
        asksForTLS
            ? ClientError.tlsAdvice
            : "HTTP status \(status) from something that is not Mneme (a proxy or another server)"
    }
}
