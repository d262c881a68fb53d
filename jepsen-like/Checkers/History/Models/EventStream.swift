import JSON

/// The events delivered to one watcher.
///
/// An indeterminate write is never assumed to have succeeded or failed.
struct EventStream {
    /// The events in arrival order, without duplicates.
    private(set) var events: [WatchedEvent] = []
    private(set) var eventIDs: Set<WatchedEvent.ID> = []
    private var deliveries: [WatchedEvent.ID: JSONValue] = [:]
    private var lowest = UInt64.max
    private var highest = UInt64.min

    /// Whether an index lies strictly between the lowest and the highest index delivered to the watcher.
    func spans(_ index: UInt64) -> Bool { lowest < index && index < highest }

    /// Records an event, and reports it if it is out of order or a forbidden duplicate.
    /// - Returns: false for a duplicate, whether or not it is allowed.
    mutating func add(_ event: WatchedEvent, _ allowsRepeats: Bool, _ result: inout CheckResult) -> Bool {
        let name = "watcher \(event.watcher)"
        guard eventIDs.insert(event.id).inserted else {
            let isRepeat = event.delivery != nil && deliveries[event.id] == event.delivery
            if !allowsRepeats {
                result.addViolation("\(name) received index \(event.id.index) twice", by: [event.call])
            } else if !isRepeat {
                result.addViolation(
                    "\(name) received index \(event.id.index) again, but with a different delivery id",
                    by: [event.call])
            }
            return false
        }
        if let last = events.last, event.id.index < highest {
            result.addViolation(
                "\(name) received index \(event.id.index) after \(highest)", by: [last.call, event.call])
        }
        deliveries[event.id] = event.delivery
        events.append(event)
        lowest = min(lowest, event.id.index)
        highest = max(highest, event.id.index)
        return true
    }
}

/// The writes that delivered events may refer to.
struct WatchedWrites {
    private struct Content: Hashable {
        var key: String?
        /// Nil to find a write by its key alone.
        var value: JSONValue?
    }
    private(set) var acknowledged: [WatchedEvent.ID: Call] = [:]
    /// The event IDs of the acknowledged writes, in index order.
    private let eventIDs: [WatchedEvent.ID]
    /// The first write of each content, by outcome.
    private var written: [Content: [Call.Outcome: Call]] = [:]

    init(_ calls: [Call]) {
        for call in calls where call.function == "write" {
            // A write acknowledged without an index may be anywhere in the log, like an indeterminate one.
            let outcome = call.outcome == .ok && call.index == nil ? .unknown : call.outcome
            for content in [Content(key: call.key, value: call.input), Content(key: call.key)]
            where written[content]?[outcome] == nil { written[content, default: [:]][outcome] = call }
            if outcome == .ok, let index = call.index {
                acknowledged[WatchedEvent.ID(index: index, key: call.key)] = call
            }
        }
        eventIDs = acknowledged.keys.sorted { $0.index < $1.index }
    }

    /// Checks that an event comes from a write that may have taken effect at the event's index.
    func checkOrigin(_ event: WatchedEvent, _ result: inout CheckResult) {
        let index = event.id.index
        if let write = acknowledged[event.id] {
            if let value = event.value, value != write.input {
                result.addViolation(
                    "the event at index \(index) has a different value than was written", by: [write, event.call])
            }
            return
        }
        let writes = written[Content(key: event.id.key, value: event.value)] ?? [:]
        if writes[.unknown] != nil { return }
        if let write = writes[.ok] {
            result.addViolation(
                "the event at index \(index) reports a write that was acknowledged at another index",
                by: [write, event.call])
        } else if let write = writes[.fail] {
            result.addViolation("the event at index \(index) reports a write that failed", by: [write, event.call])
        } else {
            result.addViolation("the event at index \(index) reports a value that was never written", by: [event.call])
        }
    }

    /// Reports the acknowledged writes that are missing from a watcher's stream.
    /// - Returns: the number of writes that the watcher had to receive.
    func checkGaps(_ watcher: String, _ stream: EventStream, _ result: inout CheckResult) -> Int {
        var expected = 0
        for id in eventIDs where stream.spans(id.index) {
            expected += 1
            if stream.eventIDs.contains(id) { continue }
            result.addViolation(
                "watcher \(watcher) received earlier and later writes, but not index \(id.index)",
                by: [acknowledged[id]].compactMap(\.self))
        }
        return expected
    }
}
