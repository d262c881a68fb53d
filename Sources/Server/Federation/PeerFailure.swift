import LegacySync
import MnemeHTTPClient
import Retry

/// A failure that affects the peer as a whole rather than one item. The push or pull is retried later.
package struct PeerFailure: Error, CustomStringConvertible {
    package var description: String
    /// The delay that the peer requested with `Retry-After`.
    var retryAfterSeconds: Int64?
    var isErrorResponse = false
}

extension PeerFailure {
    private static let retryAfterSecondsMax: Int64 = 5

    init(_ response: HTTPResponse) {
        let text = response.excerpt
        self.init(
            description: "responded with status \(response.status)\(text.isEmpty ? "" : ": \(text)")",
            retryAfterSeconds: response.retryAfterSeconds, isErrorResponse: true)
    }

    /// Repeats requests after an error response. Under a rate limit, a page that started over would spend every
    /// permitted request on its first reads.
    /// - Parameter requestCount: How many requests must be permitted in a row.
    static func retryingOnce<Value>(
        requestCount: Int64 = 1, _ request: () async throws(PeerFailure) -> Value
    ) async throws(PeerFailure) -> Value {
        do throws(PeerFailure) { return try await request() } catch {
            guard error.isErrorResponse else { throw error }
            await Task.pause(for: .seconds(requestCount * min(error.retryAfterSeconds ?? 1, retryAfterSecondsMax)))
            return try await request()
        }
    }
}
