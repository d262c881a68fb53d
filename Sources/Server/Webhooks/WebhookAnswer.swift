/// What a subscriber made of a delivery.
///
/// A refusal is final, so a subscriber's own trouble must never be taken for one.
enum WebhookAnswer: Hashable, Sendable {
    case taken
    /// It will never take this one.
    case refused(reason: String)
    /// Nobody knows; it is tried again.
    /// - pauseSeconds: what it asked for with `Retry-After`.
    case failed(reason: String, pauseSeconds: Int64? = nil)

    /// Statuses of requests that came at a bad moment.
    private static let passing: Set<Int> = [408, 425, 429]

    init(status: Int, pauseSeconds: Int64? = nil) {
        switch status {
        case 200..<300: self = .taken
        // Redirects are not followed, so the address is wrong.
        case 300..<500 where !Self.passing.contains(status): self = .refused(reason: "answered \(status)")
        default: self = .failed(reason: "answered \(status)", pauseSeconds: pauseSeconds)
        }
    }

    /// nil: it was taken.
    var problem: String? {
        switch self {
        case .taken: nil
        case .refused(let reason), .failed(let reason, _): reason
        }
    }
}
