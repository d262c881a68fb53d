import Raft
import Testing

/// Tests the serial queue that runs on its own thread: ordering, identity and stopping.
@Suite("Thread queue")
struct ThreadQueueTests {
    @Test("work of one submitter runs in order and never inline")
    func order() async throws {
        let queue = try ThreadQueue(name: "order")
        let recorder = WireRecorder<Int>()
        for number in 0..<5_000 {
            queue.submit {
                queue.assertCurrent()
                recorder.record(number)
                if number % 1_000 == 0 {
                    queue.submit { recorder.record(1_000_000 + number) }
                    recorder.record(2_000_000 + number)
                }
            }
        }
        let all = try await recorder.wait(for: "5 010 records") { $0.count == 5_010 }
        queue.stop()
        #expect(all.filter { $0 < 1_000_000 } == Array(0..<5_000))
        for number in [0, 1_000, 4_000] {
            let nested = try #require(all.firstIndex(of: 1_000_000 + number))
            let after = try #require(all.firstIndex(of: 2_000_000 + number))
            #expect(after < nested)
        }
    }

    @Test("submissions of many threads all run, each thread's in order")
    func manySubmitters() async throws {
        let queue = try ThreadQueue(name: "many")
        let recorder = WireRecorder<[Int]>()
        await withTaskGroup(of: Void.self) { group in
            for submitter in 0..<8 {
                group.addTask {
                    for number in 0..<200 {
                        queue.submit { recorder.record([submitter, number]) }
                    }
                }
            }
        }
        queue.stop()
        let all = recorder.elements
        for submitter in 0..<8 {
            #expect(all.filter { $0[0] == submitter }.map { $0[1] } == Array(0..<200))
        }
    }

    @Test("stop runs all pending work, ends the thread and drops later submissions")
    func stop() throws {
        let queue = try ThreadQueue(name: "stop")
        let recorder = WireRecorder<Int>()
        for number in 0..<1_000 { queue.submit { recorder.record(number) } }
        queue.stop()
        #expect(recorder.elements.count == 1_000)
        weak var captured: WireRecorder<Int>?
        do {
            let late = WireRecorder<Int>()
            captured = late
            queue.submit { late.record(-1) }
        }
        queue.stop()
        #expect(captured == nil, "work that will never run must not keep what it captured")
    }

    @Test("an idle queue wakes up for every single submission")
    func wakeUps() async throws {
        let queue = try ThreadQueue(name: "wake")
        let recorder = WireRecorder<Int>()
        for number in 1...300 {
            queue.submit { recorder.record(number) }
            try await recorder.wait(for: "record \(number)") { $0.count == number }
        }
        queue.stop()
    }

    @Test("a stopped queue is freed with its thread")
    func freed() throws {
        weak var observed: ThreadQueue?
        do {
            let queue = try ThreadQueue(name: "freed")
            observed = queue
            queue.submit {}
            queue.stop()
        }
        #expect(observed == nil)
    }

    @Test("isCurrent is true only on the queue's own thread")
    func identity() async throws {
        let queue = try ThreadQueue(name: "identity")
        let other = try ThreadQueue(name: "other")
        let recorder = WireRecorder<Bool>()
        queue.submit { recorder.record([queue.isCurrent, other.isCurrent]) }
        #expect(try await recorder.wait(for: "answer") { $0.count == 2 } == [true, false])
        #expect(!queue.isCurrent)
        queue.stop()
        other.stop()
    }
}
