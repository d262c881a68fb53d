import Client
import JSON

/// The result of one request in a named case.
///
/// A missing response does not count as a refusal.
struct CaseReply: Sendable {
    /// The method, path and node, for use in messages.
    let request: String
    /// The HTTP status, or nil if there was no response.
    let status: Int?
    /// The JSON body, or null if there is none.
    let body: JSONValue
    /// The raw body, or the reason why there was no response.
    let text: String
    /// The log index at which the write was applied or the read was served.
    let index: UInt64?
    /// The row's version, from the ETag.
    let version: UInt64?
    let begun: ContinuousClock.Instant
    let ended: ContinuousClock.Instant

    init(
        _ question: String, begun: ContinuousClock.Instant, _ outcome: Result<HTTPResponse, ExchangeError>
    ) {
        self.request = question
        self.begun = begun
        ended = .now
        switch outcome {
        case .success(let response):
            status = response.status
            text = response.bodyText
            // A body that is not JSON is still available in `text`.
            body = JSONValue(bytes: response.bodyBytes) ?? .null
            index = MnemeDatabase.index(response)
            version = MnemeDatabase.version(response)
        case .failure(let error):
            status = nil
            body = .null
            text = error.description
            index = nil
            version = nil
        }
    }

    var isSuccess: Bool { status.map { (200..<300).contains($0) } ?? false }
    /// Whether the request is worth retrying, because there was no response or a 503.
    var isTemporary: Bool { status == nil || status == 503 }
    var summary: String { "\(status.map(String.init) ?? "no answer") \(text.prefix(200))" }

    /// Returns a field of the body, or null if it is missing.
    subscript(key: String) -> JSONValue { body[key] ?? .null }

    /// Returns whether the two requests were concurrent.
    func overlaps(_ other: CaseReply) -> Bool { begun < other.ended && other.begun < ended }

    /// - Throws: `broken` if the status differs.
    @discardableResult
    func expect(_ wanted: Int) throws(CaseFailure) -> CaseReply {
        guard status == wanted else { throw .broken("\(request): expected \(wanted), saw \(summary)") }
        return self
    }
}
