import Foundation
import MnemeStore
import MnemeThreads
import Synchronization
import Testing

@testable import Service
@testable import TestSupport

/// One client's long read does not block other clients. The long reads here never finish by themselves, so no test
/// depends on measuring time.
@Suite(.serialized, .timeLimit(.minutes(2))) struct ReadSchedulerTests {
    private final class FakeClient: WaitingClient {
        let isEnding = false
        let number: UInt64
        let isGone = Atomic(false)
        let attempts = Atomic(0)
        var hasLeft: Bool { isGone.load(ordering: .relaxed) }
        var hasBegun: Bool { attempts.load(ordering: .relaxed) > 0 }
        init(_ number: UInt64) { self.number = number }
    }

    private static func endless(
        _ client: FakeClient, _ scheduler: ReadScheduler, _ service: LocalService,
        deadline: ContinuousClock.Instant? = nil
    ) -> Task<Void, any Error> {
        Task {
            try await scheduler.run(ReadContext(client: client, deadline: deadline)) { interruption in
                client.attempts.add(1, ordering: .relaxed)
                try service.store.read(until: interruption) { (reader) throws(StoreError) in
                    while true { _ = try reader.count() }
                }
            }
        }
    }

    @Test func `a thread that cannot start is an error, and the others end`() async {
        let starts = Mutex(0)
        let running = DispatchGroup()
        #expect(throws: ThreadStartError.self) {
            _ = try ReadScheduler(threads: 3) { (name, body) throws(ThreadStartError) in
                starts.withLock { $0 += 1 }
                if starts.withLock({ $0 }) == 3 { throw ThreadStartError(name: name, errorNumber: EAGAIN) }
                running.enter()
                try SystemThread.start(name) {
                    body()
                    running.leave()
                }
            }
        }
        await withCheckedContinuation { done in running.notify(queue: .global()) { done.resume() } }
    }

    @Test(arguments: [(1, 3), (7, 7), (96, 16)])
    func `as many reads run at once as the node has cores, within limits`(cores: Int, count: Int) async throws {
        #expect(ReadScheduler.threadCount(forCores: cores) == count)
        let scheduler = try ReadScheduler(threads: count)
        let arrivals = DispatchGroup()
        for _ in 0..<count { arrivals.enter() }
        let reads = (1...UInt64(count)).map { number in
            Task {
                try await scheduler.run(ReadContext(client: FakeClient(number))) { _ in
                    arrivals.leave()
                    return arrivals.wait(timeout: .now() + 30) == .success
                }
            }
        }
        for read in reads { #expect(try await read.value) }
        await scheduler.stop()
    }

    @Test(arguments: [3, 16])
    func `a short read overtakes long reads, which end when their clients disconnect`(threads: Int) async throws {
        var options = StoreOptions()
        options.readConnections = threads + 2
        let service = try LocalService(options: options)
        let scheduler = try ReadScheduler(threads: threads)
        let clients = (1...20).map(FakeClient.init)
        let reads = clients.map { Self.endless($0, scheduler, service) }
        try await waitUntil("each has had its first turn") { clients.allSatisfy(\.hasBegun) }
        #expect(try await scheduler.run(ReadContext(client: FakeClient(99))) { _ in 7 } == 7)
        #expect(try service.store.readIfIdle { (reader) throws(StoreError) in try reader.count() } == 0)
        for client in clients { client.isGone.store(true, ordering: .relaxed) }
        for read in reads {
            await #expect(throws: ServiceError.unavailable(reason: "the client has disconnected")) {
                try await read.value
            }
        }
        await scheduler.stop()
    }

    @Test func `a read runs inline only after a cheap one, and is interrupted if it turns out long`() async throws {
        let service = try LocalService()
        let scheduler = try ReadScheduler()
        let context = ReadContext(client: FakeClient(1))
        #expect(try scheduler.runInline(context) { _ in 7 } == nil)
        var hasBegun = false
        while !hasBegun {
            try await scheduler.run(context) { _ in }
            try await Task.sleep(for: .milliseconds(50))
            let result = try scheduler.runInline(context) { interruption in
                hasBegun = true
                return try service.store.read(until: interruption) { (reader) throws(StoreError) -> Int in
                    while true { _ = try reader.count() }
                }
            }
            #expect(result == nil)
        }
        await scheduler.stop()
    }

    @Test func `a thread counts as busy from half of a window until a quiet window has passed`() {
        let start = ContinuousClock.now
        var load = ThreadLoad(at: start)
        let samples = [(10, 9), (30, 21), (40, 22), (60, 23), (80, 24)].map { time, used in
            load.isLow(at: start + .milliseconds(time), processorTime: .milliseconds(used))
        }
        #expect(samples == [true, false, false, false, true])
    }

    @Test func `a read that waits past its deadline is refused, and stop ends running reads`() async throws {
        let service = try LocalService()
        let scheduler = try ReadScheduler()
        let clients = (1...8).map(FakeClient.init)
        var reads = clients.map { Self.endless($0, scheduler, service) }
        try await waitUntil("each has had its first turn") { clients.allSatisfy(\.hasBegun) }
        let impatient = FakeClient(20)
        let late = Self.endless(impatient, scheduler, service, deadline: .now + .seconds(3))
        try await waitUntil("it has begun") { impatient.hasBegun }
        reads.append(Self.endless(FakeClient(21), scheduler, service))
        await #expect(throws: ServiceError.overloaded(reason: "too many reads are waiting for the store")) {
            try await late.value
        }
        await scheduler.stop()
        for read in reads {
            await #expect(throws: ServiceError.unavailable(reason: "this node is stopping")) { try await read.value }
        }
    }

    @Test func `cheap reads overtake costly ones, but get only half of the time`() {
        var queue = FairQueue<UInt64>(longSlots: 2)
        for number in UInt64(0)..<9 {
            let turn = ReadContext(client: FakeClient(number))
            queue.record(cost: .milliseconds(number < 3 ? 8 : 4), of: turn)
            queue.add(number, turn)
        }
        #expect((0..<9).map { _ in queue.take()?.job } == [0, 3, 4, 1, 5, 6, 2, 7, 8])
    }

    @Test func `encoding runs before reads of unknown cost, and after a read known to be tiny`() {
        var queue = FairQueue<UInt64>(longSlots: 2)
        let turns = (0..<4).map { number in
            var turn = ReadContext(client: FakeClient(UInt64(number)))
            turn.isEncoding = number == 2
            return turn
        }
        queue.record(cost: .microseconds(100), of: turns[3])
        queue.add(0, turns[0])
        #expect(queue.take()?.job == 0)
        for number in 1..<4 { queue.add(UInt64(number), turns[number]) }
        #expect((1..<4).map { _ in queue.take()?.job } == [3, 2, 1])
    }

    @Test(arguments: [nil, Duration.milliseconds(3)])
    func `a small read overtakes a burst of others, even on a connection that has read large pages`(lastCost: Duration?)
    {
        var queue = FairQueue<UInt64>(longSlots: 2)
        var small = ReadContext(client: FakeClient(99), name: "list")
        queue.record(cost: .milliseconds(30), of: small)
        small.isSmall = true
        if let lastCost { queue.record(cost: lastCost, of: small) }
        for number in UInt64(0)..<70 { queue.add(number, ReadContext(client: FakeClient(number), name: "list")) }
        queue.add(99, small)
        let first = (0..<2).compactMap { _ in queue.take() }
        #expect(first.map(\.job) == [0, 99] && !first.contains { $0.isLong })
    }

    @Test func `a read that is interrupted at any point leaves its connection usable`() async throws {
        let fixture = try APIFixture()
        for number in 0..<150 {
            _ = try await fixture.create(#"{"title":"t\#(number)","content":"common w\#(number % 7)"}"#)
        }
        func read(_ interruption: ReadInterruption?) throws -> [String] {
            try fixture.service.store.read(until: interruption) { (reader) throws(StoreError) in
                try reader.search(SearchQuery(text: "common"), now: TestClock.startText).map(\.id)
                    + reader.recall(RecallQuery(context: "common w3"), now: TestClock.startText).hits.map(\.memory.id)
            }
        }
        let expected = try read(nil)
        for point in 1...1_000 {
            var asked = 0
            let interruption = ReadInterruption {
                asked += 1
                return asked == point
            }
            _ = Result { try read(interruption) }
            #expect(try read(nil) == expected)
            guard interruption.hasFired else { return #expect(point > 10 && expected.count == 30) }
        }
    }
}
