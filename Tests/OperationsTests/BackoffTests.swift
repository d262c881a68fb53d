import Retry
import Testing

/// The delays of a retry loop.
@Suite struct BackoffTests {
    @Test func `delays double from the lower bound and stay at the upper bound`() {
        var backoff = Backoff(milliseconds: 100...600)
        let delays = (0..<100).map { _ in backoff.next() }
        let expected: [Duration] = [.milliseconds(100), .milliseconds(200), .milliseconds(400)]
        #expect(Array(delays.prefix(3)) == expected)
        #expect(Set(delays.dropFirst(3)) == [Duration.milliseconds(600)])
    }
}
