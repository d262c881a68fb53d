import JSON
import MnemeHTTPClient

/// Why a request to an embedding endpoint gave no vectors.
struct EndpointFailure: Error, Equatable, Sendable {
    enum Kind: Equatable, Sendable {
        /// The response has no vectors, which may be due to the request's texts.
        case rejected(status: Int)
        /// The endpoint asked for a pause or for fewer requests.
        case throttled
        /// The connection failed, which one of the texts may have caused.
        case dropped
        case timedOut
        /// The endpoint works, but not quickly enough for queries.
        case slow
        /// No other request would succeed now.
        case unusable
    }

    private static let pauseSecondsMax = 3_600.0

    var kind: Kind
    /// The cause and the remedy. It contains neither the key nor a user's text.
    var text: String
    /// The pause that the endpoint asked for.
    var pause: Duration?

    init(_ kind: Kind, _ text: String) {
        self.kind = kind
        self.text = text
    }

    /// Describes an error response. Returns nil if its status is 200 and its body names no error.
    /// - Parameter mayQuote: Whether the request held no user's text, which the server's message could repeat.
    init?(_ response: HTTPResponse, from access: EmbeddingEndpoint.Access, mayQuote: Bool) {
        // A body that is not JSON is a proxy's page, which is too long to quote.
        let document = (try? JSONValue.parse(response.bodyBytes)) ?? .null
        // Gemini wraps its error in a list.
        let body = document.arrayValue?.first ?? document
        let error = body["error"] ?? .null
        guard response.status != 200 || !error.isNull else { return nil }
        // OpenRouter responds with 200, and gives its provider's status in the body.
        let status = response.status == 200 ? error["code"]?.integerValue ?? 200 : response.status
        let messages = [error["message"], error, body["message"], body["detail"]].compactMap { $0?.stringValue }
        var quote = ""
        if mayQuote, status != 401, status != 403, let message = messages.first {
            quote = " (\(Validation.shortened(access.key?.redacting(message) ?? message).escapedLine))"
        }
        text = "it responded with \(status == 200 ? "an error" : "\(status)")\(quote); \(Self.advice(status, access))"
        let delay = response.retryDelaySeconds ?? Self.retryDelaySeconds(in: error)
        pause = delay.map { .seconds(min($0, Self.pauseSecondsMax)) }
        kind = status == 429 || pause != nil ? .throttled : .rejected(status: status)
    }

    /// Reads Google's `RetryInfo`, such as `{"retryDelay":"43.2s"}`.
    private static func retryDelaySeconds(in error: JSONValue) -> Double? {
        let delays = (error["details"]?.arrayValue ?? []).compactMap { $0["retryDelay"]?.stringValue }
        return delays.filter { $0.hasSuffix("s") }.compactMap { Double($0.dropLast()) }.first { $0 >= 0 }
    }

    private static func advice(_ status: Int, _ access: EmbeddingEndpoint.Access) -> String {
        let key = EmbeddingEndpoint.keyVariable
        let endpoint = EmbeddingEndpoint.endpointVariable
        return switch status {
        case 300..<400: "redirects are not followed, so choose the URL that it redirects to"
        case 401 where access.key == nil, 403 where access.key == nil:
            "no key was sent; start every node with \(key), and with this URL first in \(endpoint)"
        case 401, 403: "check the key in \(key) or \(key)_FILE"
        case 404, 405: ModelAPIURL.azureAdvice(for: access.url.description) ?? "check the URL and the model's name"
        case 429: "its rate limit or quota is used up"
        default: "check the model's name, the key and its server's log"
        }
    }
}
