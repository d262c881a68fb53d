import ClusterTools
import Testing

/// The line that shows long work, on a clock that the tests set.
struct ProgressTests {
    private let start = ContinuousClock.now

    /// The last line, after one for each second.
    private func line(mebibytes: [Int], columns: Int = 200) -> String {
        var estimate = ProgressEstimate("receiving", at: start)
        let lines = mebibytes.enumerated().map { second, done in
            estimate.amount = (done << 20, 100 << 20)
            return estimate.line(at: start + .seconds(second), columns: columns)
        }
        return lines.last ?? ""
    }

    @Test func `rate and time left come once there is something to go by`() {
        #expect(line(mebibytes: [0]) == "receiving  [                    ]  0%  0 B of 100 MiB")
        #expect(
            line(mebibytes: [0, 10, 20])
                == "receiving  [####                ]  20%  20 MiB of 100 MiB  10 MiB/s  9 s left")
    }

    @Test func `a stall shows, and work that begins anew forgets its rate`() {
        #expect(line(mebibytes: [0] + Array(repeating: 50, count: 12)).hasSuffix("0 B/s  stalled"))
        #expect(line(mebibytes: [0, 50, 0, 1]).hasSuffix("1.0 MiB/s  1 min 40 s left"))
    }

    @Test func `no line is wider than the terminal, and the time left goes last`() {
        for columns in 0...90 { #expect(line(mebibytes: [0, 10], columns: columns).count <= columns) }
        #expect(line(mebibytes: [0, 10], columns: 16) == "10%  10 s left")
    }

    @Test func `work that cannot tell how far it is shows for how long it has run`() {
        #expect(line(mebibytes: [0, 100, 120]) == "receiving  2 s")
    }
}
