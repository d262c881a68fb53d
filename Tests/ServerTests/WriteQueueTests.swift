import Synchronization
import Testing

@testable import Service

/// The order in which writes are admitted, the share that their speed gives, and their refusal.
@Suite(.timeLimit(.minutes(1))) struct WriteQueueTests {
    private let queue = WriteQueue()
    private let late = ContinuousClock.now + .seconds(50)

    private func enter(kibibytes: Int) async throws -> WriteTurn {
        try await queue.enter(bytes: kibibytes << 10, until: .now)
    }

    /// Returns once the write waits in the queue.
    private func enqueue(
        kibibytes: Int, unless refusal: @escaping @Sendable () -> ServiceError? = { nil }
    ) async throws -> Task<WriteTurn, any Error> {
        let before = queue.waitingCount
        let write = Task { try await queue.enter(bytes: kibibytes << 10, until: late, unless: refusal) }
        while queue.waitingCount == before { try await Task.sleep(for: .milliseconds(1)) }
        return write
    }

    @Test func `writes beyond the share enter in order, and an oversized one enters alone`() async throws {
        let first = try await enter(kibibytes: 100)
        let second = try await enter(kibibytes: 100)
        let oversized = try await enqueue(kibibytes: 5_000)
        let small = try await enqueue(kibibytes: 4)
        first.end()
        first.end()
        #expect(queue.waitingCount == 2)
        second.end()
        #expect(queue.waitingCount == 1)
        try await oversized.value.end()
        try await small.value.end()
    }

    @Test func `a node that stops refuses the writes that wait`() async throws {
        let first = try await enter(kibibytes: 5_000)
        let waiting = try await enqueue(kibibytes: 5_000)
        queue.close()
        let error = await #expect(throws: ServiceError.self) { try await waiting.value }
        #expect("\(try #require(error))".contains("stopping, and nothing was written"))
        first.end()
    }

    @Test func `a detached turn keeps its room after its request has ended`() async throws {
        let turn = try await enter(kibibytes: 200)
        let detached = try #require(turn.detach())
        let next = try await enqueue(kibibytes: 200)
        turn.end()
        #expect(turn.detach() == nil)
        #expect(queue.waitingCount == 1)
        detached.end(appliedAt: .now)
        try await next.value.end()
    }

    @Test(arguments: [(1, 8), (1_000, 4), (2_000, 2), (60_000, 1), (nil, 1)] as [(Int?, Int)])
    func `the share is what the latest applied write completes in a second, and at most doubles`(
        milliseconds: Int?, admitted: Int
    ) async throws {
        let first = try await enter(kibibytes: 1_024)
        var writes: [Task<WriteTurn, any Error>] = []
        for _ in 0..<10 { writes.append(try await enqueue(kibibytes: 256)) }
        if let milliseconds { first.end(appliedAt: first.start + .milliseconds(milliseconds)) }
        first.end()
        #expect(queue.waitingCount == 10 - admitted)
        for write in writes { try await write.value.end() }
    }

    @Test func `an empty queue forgets its speed`() async throws {
        let first = try await enter(kibibytes: 1_024)
        first.end(appliedAt: first.start)
        _ = try await enter(kibibytes: 1_024)
        await #expect(throws: WriteQueue.timeoutError) { try await enter(kibibytes: 1_024) }
    }

    @Test func `a refused write takes no room, and lets those behind it enter`() async throws {
        _ = try await enter(kibibytes: 128)
        await #expect(throws: WriteQueue.timeoutError) { try await enter(kibibytes: 256) }
        _ = try await enqueue(kibibytes: 256) { queue.waitingCount == 2 ? WriteQueue.timeoutError : nil }
        _ = try await queue.enter(bytes: 128 << 10, until: late)
    }

    @Test(arguments: [false, true])
    func `a write whose client has left is refused, before or at its turn`(getsTurn: Bool) async throws {
        let first = try await enter(kibibytes: 256)
        let hasLeft = Mutex(false)
        let error = ServiceError.unavailable(reason: "left")
        let waiting = try await enqueue(kibibytes: 5) { hasLeft.withLock { $0 } ? error : nil }
        hasLeft.withLock { $0 = true }
        if getsTurn { first.end() }
        await #expect(throws: error) { try await waiting.value }
        first.end()
        _ = try await enter(kibibytes: 256)
    }
}
