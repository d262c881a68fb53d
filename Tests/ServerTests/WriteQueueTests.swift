import Service
import Testing

@testable import Server

/// The order in which writes are admitted, and their refusal.
@Suite struct WriteQueueTests {
    private let queue = WriteQueue { 10 }
    private let late = ContinuousClock.now + .seconds(600)

    /// Returns once the write waits in the queue.
    private func enqueue(work: Int) async throws -> Task<Bool, any Error> {
        let before = queue.waitingCount
        let write = Task { try await queue.enter(work: work, until: late) }
        for _ in 0..<10_000 where queue.waitingCount == before { try await Task.sleep(for: .milliseconds(1)) }
        try #require(queue.waitingCount > before)
        return write
    }

    @Test func `writes beyond the limit enter in order, and an oversized one enters alone`() async throws {
        try await queue.enter(work: 4, until: late)
        try await queue.enter(work: 4, until: late)
        let oversized = try await enqueue(work: 50)
        let small = try await enqueue(work: 1)
        queue.leave(work: 4)
        #expect(queue.waitingCount == 2)
        queue.leave(work: 4)
        #expect(try await oversized.value)
        #expect(queue.waitingCount == 1)
        queue.leave(work: 50)
        #expect(try await small.value)
    }

    @Test func `a refused write takes no room`() async throws {
        try await queue.enter(work: 10, until: late)
        await #expect(throws: WriteQueue.timeoutError) { try await queue.enter(work: 5, until: .now) }
        let waiting = try await enqueue(work: 5)
        queue.refuseAll(.unavailable(reason: "no leader"))
        await #expect(throws: ServiceError.unavailable(reason: "no leader")) { try await waiting.value }
        queue.leave(work: 10)
        try await queue.enter(work: 10, until: .now)
    }
}
