import Raft

/// A single-threaded discrete-event scheduler on which whole nodes run, including their serial queues.
///
/// It orders all events in one heap and keeps a running hash of them. It must never read a real clock or system
/// randomness, so that two runs of one seed are identical.
public final class VirtualTime: @unchecked Sendable {
    // Sendable: created and used on one thread only. `run` asserts that it is not re-entered.

    /// The kind of an event. The raw value is part of the event hash.
    public enum Kind: UInt8, Sendable {
        case core = 1
        case log = 2
        case apply = 3
        case background = 4
        case timer = 5
        case delivery = 6
        case script = 7
    }

    /// Holds only integers, so that sifting the heap causes no reference counting. The closure to run is stored in a
    /// separate slot.
    private struct Event {
        var atNanoseconds: UInt64
        var sequence: UInt64
        var slot: UInt32
        var node: UInt16
        var kind: Kind

        func isBefore(_ other: Event) -> Bool {
            atNanoseconds != other.atNanoseconds ? atNanoseconds < other.atNanoseconds : sequence < other.sequence
        }
    }
    private struct Timer {
        var queue: VirtualQueue?
        var work: @Sendable () -> Void
    }

    private var heap: [Event] = []
    private var sequence: UInt64 = 0
    private var running = false
    private var queues: [VirtualQueue?] = []
    private var timers = Slots<Timer>()
    private var scripts = Slots<@Sendable () -> Void>()
    /// Delivers the message in the given slot. Set by the network, which stores in-flight messages itself.
    var deliver: (UInt32) -> Void = { _ in }
    public private(set) var nowNanoseconds: UInt64 = 1
    public private(set) var eventCount = 0
    /// A hash of the time, kind and node of every event so far, and of every value passed to `fold`.
    public private(set) var eventHash: UInt64 = 0x6d6e_656d_655f_7369

    public init() {}

    /// Mixes a value, such as a node's state, into the event hash.
    public func fold(_ value: UInt64) {
        let mixed = (eventHash ^ value) &* 0x9E37_79B9_7F4A_7C15
        eventHash = mixed ^ (mixed >> 29)
    }

    /// Schedules work that does not belong to a node, such as a client action, a fault or a test's check.
    public func schedule(afterNanoseconds delay: UInt64, _ work: @escaping @Sendable () -> Void) {
        let slot = scripts.put(work)
        push(at: nowNanoseconds &+ delay, kind: .script, node: 0, slot: slot)
    }

    func scheduleTimer(
        afterNanoseconds delay: UInt64, on queue: VirtualQueue?, node: UInt16, _ work: @escaping @Sendable () -> Void
    ) {
        let slot = timers.put(Timer(queue: queue, work: work))
        push(at: nowNanoseconds &+ delay, kind: .timer, node: node, slot: slot)
    }

    /// Registers a queue and returns the slot number by which events refer to it.
    func register(_ queue: VirtualQueue) -> UInt32 {
        queues.append(queue)
        return UInt32(queues.count - 1)
    }
    /// Unregisters a queue, so that its pending events do nothing. Slot numbers are not reused, so those events cannot
    /// reach another queue.
    func unregister(slot: UInt32) { queues[Int(slot)] = nil }

    func discardEvents() {
        heap = []
        timers = Slots()
        scripts = Slots()
    }

    func push(at time: UInt64, kind: Kind, node: UInt16, slot: UInt32) {
        sequence += 1
        heap.append(
            Event(
                atNanoseconds: max(time, nowNanoseconds), sequence: sequence, slot: slot, node: node, kind: kind))
        siftUp()
    }

    /// Runs events until `isDone` returns true, `duration` has passed, or no events remain. `isDone` is checked after
    /// every event.
    /// - Returns: Whether `isDone` returned true.
    @discardableResult
    public func run(forNanoseconds duration: UInt64, until isDone: () -> Bool = { false }) -> Bool {
        precondition(!running, "virtual time is run from one place")
        running = true
        defer { running = false }
        let end = nowNanoseconds &+ duration
        while let next = heap.first, next.atNanoseconds <= end {
            removeFirst()
            nowNanoseconds = next.atNanoseconds
            eventCount += 1
            fold(next.atNanoseconds << 12 ^ UInt64(next.kind.rawValue) << 8 ^ UInt64(next.node))
            perform(next)
            if isDone() { return true }
        }
        nowNanoseconds = end
        return isDone()
    }

    private func perform(_ event: Event) {
        switch event.kind {
        case .core, .log, .apply, .background:
            queues[Int(event.slot)]?.runNext()
        case .delivery:
            deliver(event.slot)
        case .timer:
            let timer = timers.take(event.slot)
            if let lane = timer.queue { lane.submit(timer.work) } else { timer.work() }
        case .script:
            scripts.take(event.slot)()
        }
    }

    // The heap is 4-ary: it has half the levels of a binary heap, and siblings share one or two cache lines.

    private func siftUp() {
        heap.withUnsafeMutableBufferPointer { heap in
            var child = heap.count - 1
            let moved = heap[child]
            while child > 0 {
                let parent = (child - 1) / 4
                guard moved.isBefore(heap[parent]) else { break }
                heap[child] = heap[parent]
                child = parent
            }
            heap[child] = moved
        }
    }

    private func removeFirst() {
        let moved = heap.removeLast()
        guard !heap.isEmpty else { return }
        heap.withUnsafeMutableBufferPointer { heap in
            var parent = 0
            while true {
                let first = 4 * parent + 1
                guard first < heap.count else { break }
                var child = first
                for other in (first + 1)..<max(first + 1, min(first + 4, heap.count))
                where heap[other].isBefore(heap[child]) {
                    child = other
                }
                guard heap[child].isBefore(moved) else { break }
                heap[parent] = heap[child]
                parent = child
            }
            heap[parent] = moved
        }
    }
}

/// Stores values in numbered slots. A slot is reused after its value has been taken.
struct Slots<Value> {
    private var values: [Value?] = []
    private var free: [UInt32] = []

    mutating func put(_ value: Value) -> UInt32 {
        if let slot = free.popLast() {
            values[Int(slot)] = value
            return slot
        }
        values.append(value)
        return UInt32(values.count - 1)
    }

    mutating func take(_ slot: UInt32) -> Value {
        guard let value = values[Int(slot)] else { preconditionFailure("an event names the empty slot \(slot)") }
        values[Int(slot)] = nil
        free.append(slot)
        return value
    }
}
