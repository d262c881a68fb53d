import ClusterTools
import Testing

/// The progress line for long operations, tested with a controlled clock.
struct ProgressTests {
    private let start = ContinuousClock.now

    /// Feeds in one amount per second and returns the last progress line.
    private func line(mebibytes: [Int], columns: Int = 200) -> String {
        var estimate = ProgressEstimate("receiving", at: start)
        let lines = mebibytes.enumerated().map { second, done in
            estimate.amount = (done << 20, 100 << 20)
            return estimate.line(at: start + .seconds(second), columns: columns)
        }
        return lines.last ?? ""
    }

    @Test func `the rate and the time left appear once there is progress`() {
        #expect(line(mebibytes: [0]) == "receiving  [                    ]  0%  0 B of 100 MiB")
        #expect(
            line(mebibytes: [0, 10, 20])
                == "receiving  [####                ]  20%  20 MiB of 100 MiB  10 MiB/s  9 s left")
    }

    @Test func `a stall is shown, and restarted work resets the rate`() {
        #expect(line(mebibytes: [0] + Array(repeating: 50, count: 12)).hasSuffix("0 B/s  stalled"))
        #expect(line(mebibytes: [0, 50, 0, 1]).hasSuffix("1.0 MiB/s  1 min 40 s left"))
    }

    @Test func `no line is wider than the terminal, and the time left is dropped last`() {
        for columns in 0...90 { #expect(line(mebibytes: [0, 10], columns: columns).count <= columns) }
        #expect(line(mebibytes: [0, 10], columns: 16) == "10%  10 s left")
    }

    @Test func `work that exceeds its expected total shows the elapsed time`() {
        #expect(line(mebibytes: [0, 100, 120]) == "receiving  2 s")
    }
}
