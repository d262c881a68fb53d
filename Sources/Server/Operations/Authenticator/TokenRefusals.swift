import JSON
import Logging
import Synchronization

/// A reason for which this node has refused tokens. It never includes a token.
public struct TokenRefusal: Sendable {
    public var reason: String
    /// The client that was last refused.
    public var address: String
    public var requestCount: Int
    public var lastNanoseconds: Int64
}

/// Keeps the reasons of the last hour and logs the new ones, because few clients show the body of a 401.
final class TokenRefusals: Sendable {
    static let countMax = 16
    private static let keptSeconds: Int64 = 3_600
    private static let linesPerMinuteMax = 60

    private let refusals = Mutex([TokenRefusal]())
    private let logged = Mutex((minute: Int64(0), lines: 0))

    /// Most recent first.
    func recent(at nanoseconds: Int64) -> [TokenRefusal] { refusals.withLock { Self.recent($0, at: nanoseconds) } }

    func record(_ error: OperationError, from address: String?, at nanoseconds: Int64, logger: Logger) {
        var refusal = TokenRefusal(
            reason: "", address: address ?? "local", requestCount: 1, lastNanoseconds: nanoseconds)
        if case .denied(let text) = error.reason { refusal.reason = text }
        if case .refused(.notAdmitted, let text)? = error.cause { refusal.reason = text }
        guard !refusal.reason.isEmpty else { return }
        refusals.withLock { all in
            all = Self.recent(all, at: nanoseconds)
            if let known = all.firstIndex(where: { $0.reason == refusal.reason }) {
                refusal.requestCount += all.remove(at: known).requestCount
            }
            all = [refusal] + all.prefix(Self.countMax - 1)
        }
        guard refusal.requestCount == 1 else { return }
        let minute = nanoseconds / 60_000_000_000
        let lines = logged.withLock {
            $0 = (minute, $0.minute == minute ? $0.lines + 1 : 1)
            return $0.lines
        }
        if lines <= Self.linesPerMinuteMax { logger.notice("\(refusal.reason.escapedLine) (from \(refusal.address))") }
    }

    private static func recent(_ all: [TokenRefusal], at nanoseconds: Int64) -> [TokenRefusal] {
        all.filter { nanoseconds < Timestamp.adding(seconds: keptSeconds, to: $0.lastNanoseconds) }
    }
}
