import HTTPServer
import JSON
import Operations

/// An HTTP error response that a route handler throws.
///
/// Errors use the JSON envelope `{"error": text}`, except request parsing errors, which are plain text. Service errors
/// are mapped to status codes here. Internal details such as SQL and file names are logged and never returned.
public struct APIFailure: Error {
    public var response: APIResponse

    public init(response: APIResponse) { self.response = response }

    /// Creates a failure with the standard JSON error envelope.
    public static func error(_ status: Int, _ text: String) -> APIFailure {
        var writer = JSONWriter(capacity: text.utf8.count + 16)
        writer.beginObject()
        writer.key("error")
        writer.string(text)
        writer.endObject()
        return APIFailure(response: .json(status, writer.bytes))
    }
    /// Returns a 400 error with `text` as its message.
    public static func badRequest(_ text: String) -> APIFailure { error(400, text) }
    public static var storage: APIFailure { error(500, "internal server error") }

    /// Creates a query parsing failure. Like all parsing failures, it is plain text with a prefix that v0.6.3 clients
    /// may match.
    public static func query(_ reason: String) -> APIFailure {
        APIFailure(response: .text(400, "Failed to deserialize query string: \(reason)"))
    }
    /// Returns a plain-text 400 response for a malformed URL.
    public static func invalidURL(_ reason: String) -> APIFailure {
        APIFailure(response: .text(400, "Invalid URL: \(reason)"))
    }
    public static var contentType: APIFailure {
        APIFailure(response: .text(415, "Expected request with `Content-Type: application/json`"))
    }
    /// Creates the 413 failure for an oversized body.
    /// - Parameter hint: Advice to append to the message.
    public static func bodyTooLarge(bytesMax: Int, hint: String? = nil) -> APIFailure {
        APIFailure(
            response: .text(
                413,
                "Failed to buffer the request body: length limit exceeded (\(bytesMax) bytes)"
                    + (hint.map { "; \($0)" } ?? "")))
    }
    /// Returns the failure for a body that is not valid JSON. A duplicate key gets a 422, like a field of the wrong
    /// type.
    public static func syntax(_ error: JSONError) -> APIFailure {
        if case .duplicateKey = error.kind { return shape(error.description) }
        return APIFailure(response: .text(400, syntaxPrefix + error.description))
    }

    /// The 400 failure for a body that is not UTF-8.
    static var encoding: APIFailure { APIFailure(response: .text(400, syntaxPrefix + WrittenText.notUTF8)) }

    private static let syntaxPrefix = "Failed to parse the request body as JSON: "
    private static let shapePrefix = "Failed to deserialize the JSON body into the target type: "

    /// Creates the 422 failure for valid JSON that has a missing field or a value of the wrong type.
    public static func shape(_ reason: String) -> APIFailure {
        APIFailure(response: .text(422, shapePrefix + reason))
    }
    /// The error message without its v0.6.3 prefix.
    public var shapeReason: String {
        let text = String(decoding: response.body, as: UTF8.self)
        return text.hasPrefix(Self.shapePrefix) ? String(text.dropFirst(Self.shapePrefix.count)) : text
    }

    /// Creates the 503 failure for a missed federation quorum. Unlike after any other 503, the write is known to be
    /// committed here, and it will be pushed to the remaining peers.
    public static func quorumNotMet(_ quorum: QuorumStatus, reason: String) -> APIFailure {
        let body: JSONValue = [
            "committed": true,
            "detail": .string(
                """
                written and committed here; \(quorum.got) of the \(quorum.needed) required stores have it, and it will \
                be pushed to the others as soon as they respond
                """
            ),
            "error": "quorum_not_met", "got": .integer(Int64(quorum.got)), "needed": .integer(Int64(quorum.needed)),
            "reason": .string(reason),
        ]
        var response = APIResponse.json(503, body.encoded())
        response.headers["retry-after"] = "2"
        return APIFailure(response: response)
    }
}

extension APIFailure {
    public static let ageHeader = "x-mneme-age-ms"

    private static func tooStale(age: UInt64?, ageMax: UInt64) -> APIFailure {
        let reason =
            age.map { "this node may be missing writes from the last \($0) ms" }
            ?? "no majority has confirmed the state of this node since it started"
        var failure = error(503, "\(reason); X-Max-Staleness-Ms allows at most \(ageMax) ms")
        failure.response.headers["retry-after"] = "1"
        failure.response.headers[ageHeader] = age.map { String($0) } ?? "unknown"
        return failure
    }

    /// Creates the response for a membership or leadership change that failed or has an unknown outcome.
    public init(_ refusal: ClusterRefusal) {
        switch refusal {
        case .notFound(let reason): self = .error(404, reason)
        case .conflict(let reason): self = .error(409, reason)
        case .timedOut(let reason): self = .error(504, reason)
        case .unavailable(let reason):
            self = .error(503, reason)
            response.headers["retry-after"] = "1"
        case .outcomeUnknown(let reason):
            let body: JSONValue = ["error": .string("outcome unknown: \(reason)"), "outcome": "unknown"]
            self = APIFailure(response: .json(503, body.encoded()))
        }
    }

    /// Creates the response for a read or write that the cluster could not serve.
    public init(_ error: ServiceError) {
        switch error {
        case .unavailable(let reason), .overloaded(let reason):
            self = .error(503, reason)
            response.headers["retry-after"] = "1"
        case .outcomeUnknown(let reason):
            var writer = JSONWriter()
            writer.beginObject()
            writer.key("error")
            writer.string(
                "outcome unknown: \(reason). The write may or may not have been applied. "
                    + "Retrying with the same Idempotency-Key is safe.")
            writer.key("outcome")
            writer.string("unknown")
            writer.endObject()
            self = APIFailure(response: .json(503, writer.bytes))
        case .tooLarge(let bytes, let bytesMax):
            self = .error(413, "the command is \(bytes) bytes, the limit for one command is \(bytesMax) bytes")
        case .invalid(let reason):
            self = .error(400, reason)
        case .tooStale(let age, let ageMax):
            self = .tooStale(age: age, ageMax: ageMax)
        case .storage:
            self = .storage
        }
    }
}
