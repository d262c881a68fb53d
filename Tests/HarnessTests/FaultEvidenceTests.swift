import Foundation
import JSON
import Randomness
import Synchronization
import Testing

@testable import Harness

/// Tests the evidence that a fault took effect, and when a run has injected enough faults.
@Suite(.timeLimit(.minutes(1))) struct FaultEvidenceTests {
    // MARK: damage

    /// Corrupts a directory once per seed. It contains an empty file and, if `content` is given, a file with that
    /// content.
    private func damage(content: Data?, seeds: ClosedRange<UInt64>, _ check: (Data?, String?) -> Void) throws {
        let directory = NSTemporaryDirectory() + "mneme-damage-\(UInt64.random(in: .min ... .max))"
        try RunDirectory.make(directory)
        try Data().write(to: URL(fileURLWithPath: directory + "/empty"))
        for seed in seeds {
            var random = SplitMix64(seed: seed, stream: "")
            let path = directory + "/full"
            try content?.write(to: URL(fileURLWithPath: path))
            let damage = try CorruptionNemesis.damage(directory, &random)
            check(FileManager.default.contents(atPath: path), damage?["file"]?.stringValue)
        }
        try RunDirectory.remove(directory)
    }

    @Test func `corruption always changes the content and never selects an empty file`() throws {
        // Use few bytes, so that the same offset is drawn twice.
        let content = Data([0xAB, 0xCD])
        try damage(content: content, seeds: 1...200) { after, name in
            #expect(name == "full")
            #expect(after != content)
        }
    }

    @Test func `a directory with only empty files is not corrupted`() throws {
        try damage(content: nil, seeds: 1...3) { after, name in #expect(after == nil && name == nil) }
    }

    // MARK: fault counts

    @Test func `a run continues until enough faults are confirmed or an attempt limit is reached`() {
        let goal = FaultGoal(proven: 10)
        let tally = { (strikes: Int, proven: Int) in ["power": FaultSchedule.Tally(injected: strikes, proven: proven)] }
        #expect(goal.shouldContinue(after: [:]))
        #expect(goal.shouldContinue(after: tally(10, 9)), "one of ten proves nothing")
        #expect(!goal.shouldContinue(after: tally(12, 10)) && goal.shortfall(after: tally(12, 10)) == nil)
        #expect(goal.shouldContinue(after: tally(19, 9)))
        #expect(!goal.shouldContinue(after: tally(20, 9)), "more would not help")
        #expect(goal.shortfall(after: tally(20, 9)) != nil)
    }

    @Test func `faults of all kinds count towards the same goal`() {
        let results = [
            "power": FaultSchedule.Tally(injected: 2, proven: 1), "kill": FaultSchedule.Tally(injected: 1, proven: 1),
        ]
        #expect(!FaultGoal(proven: 2).shouldContinue(after: results))
        #expect(FaultGoal(proven: 3).shouldContinue(after: results))
    }

    // MARK: clocks

    private final class Jumps: Sendable {
        let offsets = Mutex<[Int64]>([])
    }

    @Test func `clock strobing alternates the offsets until it is cancelled`() async throws {
        let jumps = Jumps()
        let strobing = Task {
            await ClockNemesis.strobe([5, -7]) { (_: Int, offset: Int64) throws(HarnessError) -> Void in
                jumps.offsets.withLock { $0.append(offset) }
            }
        }
        while jumps.offsets.withLock({ $0.count }) < 6 { await pause(.milliseconds(2)) }
        strobing.cancel()
        let count = try await strobing.value.get()
        let offsets = jumps.offsets.withLock { $0 }
        #expect(offsets.count == 2 * count)
        #expect(offsets.prefix(6) == [-5, 7, 5, -7, -5, 7])
    }

    // MARK: the harness itself

    @Test func `the harness warns that its timings are unreliable after a scheduling delay`() {
        #expect(StatusMonitor.remark(onLag: .milliseconds(200)) == nil)
        #expect(StatusMonitor.remark(onLag: .milliseconds(312))?.contains("312 ms") == true)
    }
}
