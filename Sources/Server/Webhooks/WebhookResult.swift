import MnemeHTTPClient

/// The result of one webhook delivery attempt.
///
/// A refusal is final, so a temporary failure of the subscriber must never be classified as one.
enum WebhookResult: Hashable, Sendable {
    case delivered
    /// The subscriber rejected this event permanently.
    case refused(reason: String)
    /// The outcome is unknown or the error is temporary, so the delivery is retried. `pauseSeconds` is the value of
    /// `Retry-After`.
    case failed(reason: String, pauseSeconds: Int64? = nil)

    init(status: Int, pauseSeconds: Int64? = nil) {
        switch status {
        case 200..<300: self = .delivered
        // Redirects are not followed, so a 3xx means that the subscription's URL is wrong.
        case 300..<500 where !HTTPResponse.transientClientErrors.contains(status):
            self = .refused(reason: "answered \(status)")
        default: self = .failed(reason: "answered \(status)", pauseSeconds: pauseSeconds)
        }
    }

    /// The reason for the failure, or nil if the event was delivered.
    var problem: String? {
        switch self {
        case .delivered: nil
        case .refused(let reason), .failed(let reason, _): reason
        }
    }
}
