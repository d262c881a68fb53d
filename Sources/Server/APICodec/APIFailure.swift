import HTTPServer
/// An answer that ends a request early, and every way there is to make one.
///
/// Errors go into the envelope `{"error": text}`, except failures of extraction, which are plain text. Service errors
/// get their statuses here. Internals such as SQL and file names go to the log, never into an answer.
import JSON
import Operations

public struct APIFailure: Error {
    public var response: APIResponse

    public init(response: APIResponse) { self.response = response }

    /// The envelope of every handler-made error.
    public static func error(_ status: Int, _ text: String) -> APIFailure {
        var writer = JSONWriter(capacity: text.utf8.count + 16)
        writer.beginObject()
        writer.key("error")
        writer.string(text)
        writer.endObject()
        return APIFailure(response: .json(status, writer.bytes))
    }
    public static func bad(_ text: String) -> APIFailure { error(400, text) }
    public static var storage: APIFailure { error(500, "internal server error") }

    /// Extraction failures are plain text, with beginnings clients may match.
    public static func query(_ reason: String) -> APIFailure {
        APIFailure(response: .text(400, "Failed to deserialize query string: \(reason)"))
    }
    public static func invalidURL(_ reason: String) -> APIFailure {
        APIFailure(response: .text(400, "Invalid URL: \(reason)"))
    }
    public static var contentType: APIFailure {
        APIFailure(response: .text(415, "Expected request with `Content-Type: application/json`"))
    }
    /// - Parameter hint: what to do instead.
    public static func bodyTooLarge(bytesMax: Int, hint: String? = nil) -> APIFailure {
        APIFailure(
            response: .text(
                413,
                "Failed to buffer the request body: length limit exceeded (\(bytesMax) bytes)"
                    + (hint.map { "; \($0)" } ?? "")))
    }
    public static func syntax(_ error: JSONError) -> APIFailure {
        if case .duplicateKey = error.kind { return shape(error.description) }
        return APIFailure(response: .text(400, "Failed to parse the request body as JSON: \(error.description)"))
    }
    private static let shapeBeginning = "Failed to deserialize the JSON body into the target type: "

    public static func shape(_ reason: String) -> APIFailure {
        APIFailure(response: .text(422, shapeBeginning + reason))
    }
    /// What is wrong, without the words that clients of v0.6.3 know it by.
    public var shapeReason: String {
        let text = String(decoding: response.body, as: UTF8.self)
        return text.hasPrefix(Self.shapeBeginning) ? String(text.dropFirst(Self.shapeBeginning.count)) : text
    }

    /// Unlike every other 503 of a write: it is committed here, and the peers that lack it will be told.
    public static func quorumNotMet(_ quorum: QuorumStanding, reason: String) -> APIFailure {
        let body: JSONValue = [
            "committed": true,
            "detail": .string(
                "written and committed here; \(quorum.got) of the \(quorum.needed) stores that were asked for have it, the "
                    + "others are told as soon as they answer"),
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
            age.map { "the state of this node may lack what was written in the last \($0) ms" }
            ?? "no majority has confirmed the state of this node since it started"
        var failure = error(503, "\(reason); X-Max-Staleness-Ms asked for at most \(ageMax) ms")
        failure.response.headers["retry-after"] = "1"
        failure.response.headers[ageHeader] = age.map { String($0) } ?? "unknown"
        return failure
    }

    /// The answer to a change of membership or leadership that did not happen, or is not known to have happened.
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

    /// The answer to a write or read that the cluster could not serve.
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
