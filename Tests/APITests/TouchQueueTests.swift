import Logging
import MnemeStore
import Raft
import Service
import Synchronization
import Testing

@testable import Server
@testable import TestSupport

/// A touch queue that has used up its burst of immediate rounds.
@Suite struct TouchQueueTests {
    private final class Recorder: Sendable {
        let commands = Mutex([[UInt8]]())
        let timers = Mutex([@Sendable () -> Void]())
        let warnings = Mutex(0)
    }

    private struct WarningCounter: LogHandler {
        let recorder: Recorder
        var metadata = Logger.Metadata()
        var logLevel = Logger.Level.warning
        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }
        func log(event: LogEvent) { recorder.warnings.withLock { $0 += 1 } }
    }

    private let recorder = Recorder()
    private let queue: TouchQueue

    init() throws {
        queue = TouchQueue(clock: ManualClock(), logger: Logger(label: "test")) { [recorder] work in
            recorder.timers.withLock { $0.append(work) }
        } propose: { [recorder] bytes, done in
            recorder.commands.withLock { $0.append(bytes) }
            done(.touched(1_000))
        }
        for _ in 0..<TouchQueue.burstRounds { queue.add(["first"], by: RecallCaller(), mayWait: true) }
        #expect(try takeProposed().count == TouchQueue.burstRounds)
        for id in ["a", "b"] { queue.add([id], by: RecallCaller(), mayWait: true) }
        #expect(try takeProposed() == [])
    }

    private func takeProposed() throws -> [[String]] {
        try recorder.commands.withLock { exchange(&$0, with: []) }.map {
            if case .touch(let touch) = try CommandCodec.decode($0).command { touch.ids } else { [] }
        }
    }

    @Test func `touches gather for one pause, and the timer stops once recalls do`() throws {
        recorder.timers.withLock { $0.popLast() }?()
        #expect(try takeProposed() == [["a", "b"]])
        for _ in 0..<TouchQueue.burstRounds { recorder.timers.withLock { $0.popLast() }?() }
        #expect(recorder.timers.withLock { $0.isEmpty })
    }

    @Test func `a touch that extends a TTL does not wait`() throws {
        for (tier, seconds, extends) in [(Tier.short, 60, true), (.short, 7_200, false), (.mid, 7_200, true)] {
            let memory = Memory(
                id: "c", tier: tier, namespace: "n", title: "t", content: "c", tags: [], priority: 5, confidence: 1,
                source: "api", accessCount: 0, createdAt: "", updatedAt: "", lastAccessedAt: nil,
                expiresAt: Timestamp.text(nanoseconds: Int64(seconds) * 1_000_000_000), metadata: "{}", version: 1)
            #expect(RecallCaller.extendsTTL(ofAny: [memory], atNanoseconds: 0) == extends)
        }
        queue.add(["c"], by: RecallCaller(), mayWait: false)
        #expect(try takeProposed() == [["a", "b", "c"]])
    }

    @Test func `gathering does not fill the queue`() throws {
        for _ in 0..<30 { queue.add(Array(repeating: "c", count: 1_000), by: RecallCaller(), mayWait: true) }
        #expect(try takeProposed().joined().count == 30_000)
    }

    @Test(arguments: [
        (ProposalResult.refused(.noLeader), 6), (.touched(1), 3),
        (.applied(index: LogIndex(1), outcome: OutcomeCodec.encode(.notFound)), 6),
    ])
    func `lost touches are counted, and the first is logged`(result: ProposalResult, lost: Int) {
        let logger = Logger(label: "test") { _ in WarningCounter(recorder: recorder) }
        let failing = TouchQueue(clock: ManualClock(), logger: logger) { _, done in done(result) }
        for mayWait in [true, false, false] {
            failing.add(["a", "b"], by: RecallCaller(), mayWait: mayWait)
            #expect(recorder.warnings.withLock { $0 } == 1)
        }
        #expect(failing.droppedCount == lost)
    }

    @Test func `shutdown flushes queued access counts`() async throws {
        await queue.drain()
        #expect(try takeProposed() == [["a", "b"]])
    }
}

extension ProposalResult {
    static func touched(_ count: Int) -> Self {
        .applied(index: LogIndex(1), outcome: OutcomeCodec.encode(.touched(count: count)))
    }
}
