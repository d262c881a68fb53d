import HistoryCheckers
import Testing

@testable import Harness

/// Tests the checker for runs on small disks.
@Suite struct SmallDisksTests {
    private static let logs = ["info installed a snapshot at 7"]

    private func result(refusedAt second: Int64) -> CheckResult.Validity {
        let events = [
            Event(process: Event.nemesis, nanoseconds: 10_000_000_000, kind: .info, function: "crowded-disk"),
            Event(process: Event.nemesis, nanoseconds: 20_000_000_000, kind: .info, function: "end-crowded-disk"),
            Event(
                process: 1, nanoseconds: second * 1_000_000_000, kind: .fail, function: "write",
                error: "503 too many disks are nearly full"),
        ]
        return SmallDisks.check(events.sorted { $0.nanoseconds < $1.nanoseconds }, logs: Self.logs).validity
    }

    @Test func `a write may be refused for disk space only during a crowded-disk fault`() {
        #expect(result(refusedAt: 15) == .valid)
        #expect(result(refusedAt: 5) == .invalid)
        #expect(result(refusedAt: 25) == .invalid)
    }

    @Test func `stopping on a full disk is invalid, and a run without a snapshot is unknown`() {
        #expect(
            SmallDisks.check([], logs: Self.logs + ["stopping at once: database or disk is full"]).validity == .invalid)
        #expect(SmallDisks.check([], logs: []).validity == .unknown)
    }
}
