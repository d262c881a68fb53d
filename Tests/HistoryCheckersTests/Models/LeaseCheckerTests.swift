import HistoryCheckers
import JSON
import Testing

/// Tests the lease checker on short histories of one lease with a TTL of one second.
struct LeaseCheckerTests {
    private func acquire(_ token: Int, at time: Int64, index: UInt64) -> Call {
        .step("acquire", ["ttl_secs": 1], ["token": .count(token)], index: index, atMilliseconds: time)
    }

    private func use(_ function: String, _ token: Int, at time: Int64, index: UInt64? = nil) -> Call {
        .step(function, ["token": .count(token), "title": "w"], index: index, atMilliseconds: time)
    }

    /// - Parameter version: The log index at which the write took effect, if it did.
    private func check(_ calls: Call..., version: Int? = nil) -> CheckResult {
        let final = Call.step("final", .null, version.map { ["w": .count($0)] } ?? [:])
        return LeaseChecker.check((calls + [final]).inSequence)
    }

    private var first: Call { acquire(7, at: 0, index: 10) }
    private var second: Call { acquire(8, at: 1_200, index: 20) }

    @Test func `a paused holder whose write is refused is valid`() {
        #expect(check(first, second, use("write", 7, at: 1_300).refused).validity == .valid)
    }

    @Test func `a run without a late write is unknown`() {
        #expect(check(first, use("write", 7, at: 100), second, version: 11).validity == .unknown)
    }

    @Test func `a write after a later grant is invalid, even without a response`() {
        let late = "after a later token"
        expectViolation(late, in: check(first, second, use("write", 7, at: 1_300), version: 15))
        let delayed = use("write", 7, at: 100).unanswered
        expectViolation(late, in: check(first, delayed, second, version: 21))
        #expect(check(first, delayed, second, version: 19).violationCount == 0)
    }

    @Test func `a write after the release is invalid`() {
        let result = check(first, use("release", 7, at: 100, index: 11), use("write", 7, at: 200), version: 12)
        expectViolation("after its lease was released", in: result)
    }

    @Test func `the response to a write must match its effect`() {
        expectViolation("is missing", in: check(first, use("write", 7, at: 100)))
        expectViolation("refused write took effect", in: check(first, use("write", 7, at: 1_100).refused, version: 11))
    }

    @Test func `tokens must grow`() {
        expectViolation("token 7 was granted although 7", in: check(first, acquire(7, at: 1_200, index: 20)))
        expectViolation("token 6 was granted although 7", in: check(first, acquire(6, at: 1_200, index: 20)))
    }

    @Test func `a lease passes on only after its TTL or a release`() {
        let (early, release) = (acquire(8, at: 900, index: 20), use("release", 7, at: 100))
        expectViolation("two holders", in: check(first, early))
        expectViolation("two holders", in: check(first, use("renew", 7, at: 600), second))
        expectViolation("two holders", in: check(first, second, use("renew", 7, at: 1_300)))
        #expect(check(first, release, early).violationCount == 0)
        #expect(check(first, release.unanswered, early).violationCount == 0)
        #expect(check(first, use("renew", 7, at: 600).unanswered, second).violationCount == 0)
    }

    @Test func `a holder is not refused within its TTL`() {
        expectViolation("before its TTL", in: check(first, use("write", 7, at: 900).refused))
        let renewal = use("renew", 7, at: 600)
        expectViolation("before its TTL", in: check(first, renewal, use("release", 7, at: 1_500).refused))
        #expect(check(first, renewal, use("write", 7, at: 1_700).refused).violationCount == 0)
    }
}
