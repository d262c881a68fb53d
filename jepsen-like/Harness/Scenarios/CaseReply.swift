import Client
import JSON

/// What one request of a case came to.
///
/// A missing answer does not count as a refusal.
struct CaseReply: Sendable {
    /// Method, path and node, for messages.
    let question: String
    /// nil: no answer came.
    let status: Int?
    /// Null when there is none, or none in JSON.
    let body: JSONValue
    /// The answer as it came, or why none did.
    let text: String
    /// Where in the log it was decided, or what it was read at.
    let index: UInt64?
    /// Of the row.
    let version: UInt64?
    let begun: ContinuousClock.Instant
    let ended: ContinuousClock.Instant

    init(
        _ question: String, begun: ContinuousClock.Instant, _ outcome: Result<HTTPResponse, ExchangeError>
    ) {
        self.question = question
        self.begun = begun
        ended = .now
        switch outcome {
        case .success(let response):
            status = response.status
            text = response.bodyText
            // Plain text is an answer too; `text` has it.
            body = JSONValue(bytes: response.bodyBytes) ?? .null
            index = MnemeDatabase.index(response)
            version = MnemeDatabase.version(response)
        case .failure(let error):
            (status, body, text, index, version) = (nil, .null, error.description, nil, nil)
        }
    }

    var isSuccess: Bool { status.map { (200..<300).contains($0) } ?? false }
    /// Asking again makes sense: nobody could answer at that moment.
    var isTemporary: Bool { status == nil || status == 503 }
    var summary: String { "\(status.map(String.init) ?? "no answer") \(text.prefix(200))" }

    /// A member of the body; null when it is not there.
    subscript(key: String) -> JSONValue { body[key] ?? .null }

    /// Two requests were under way together.
    func overlaps(_ other: CaseReply) -> Bool { begun < other.ended && other.begun < ended }

    /// - Throws: `broken` when the status is another one.
    @discardableResult
    func expect(_ wanted: Int) throws(CaseFailure) -> CaseReply {
        guard status == wanted else { throw .broken("\(question): expected \(wanted), saw \(summary)") }
        return self
    }
}
