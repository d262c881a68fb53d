import JSON

/// Checks the events that watchers received against the writes in the history.
///
/// `write` stores a value at `key` and returns a log index. `event` records one delivery, with `{"watcher", "index",
/// "key", "value"?, "delivery"?}`. The history contains every write that a watcher may receive. An event is identified
/// by index and key, so one log entry may write several keys.
///
/// Each watcher must receive events in index order, each once, and without gaps between its first and its last. No
/// events are required outside that range. Every event must come from a write, and all watchers must receive the same
/// events.
public enum WebhookChecker {
    /// The function of a delivery. Deliveries are not requests, so no client waits for one.
    static let eventFunction = "event"

    /// Checks the order, completeness and origin of the events that each watcher received.
    /// - Parameters:
    ///   - calls: the calls in invocation order, which for events is the order of arrival.
    ///   - allowsRepeats: whether delivery is at-least-once, so that an event may be repeated with the same delivery
    ///     id.
    public static func check(_ calls: [Call], allowsRepeats: Bool = false) -> CheckResult {
        var result = CheckResult("webhooks")
        let writes = WatchedWrites(calls)
        var watchers: [String: EventStream] = [:]
        var repeats = 0
        for call in calls where call.function == eventFunction && call.outcome != .fail {
            guard let event = WatchedEvent(call) else {
                result.addViolation("an event lacks its watcher or its index", by: [call])
                continue
            }
            if !watchers[event.watcher, default: EventStream()].add(event, allowsRepeats, &result) {
                repeats += 1
                continue
            }
            writes.checkOrigin(event, &result)
        }
        let streams = watchers.sorted { $0.key < $1.key }
        var compared = 0
        for (watcher, stream) in streams { compared += writes.checkGaps(watcher, stream, &result) }
        checkAgreement(streams.map(\.value), writes, &result)

        result.requireAny(writes.acknowledged.count, "acknowledged write with an index")
        result.requireAny(compared, "acknowledged write between two events of a watcher")
        result.addStatistic("writes", writes.acknowledged.count)
        result.addStatistic("watchers", watchers.count)
        result.addStatistic("events", watchers.values.reduce(0) { $0 + $1.events.count })
        result.addStatistic("repeated_events", repeats)
        result.addStatistic("writes_expected", compared)
        return result
    }

    /// Checks that all watchers whose streams span an index received the same event for it.
    private static func checkAgreement(
        _ streams: [EventStream], _ writes: WatchedWrites, _ result: inout CheckResult
    ) {
        var delivered: [WatchedEvent.ID: WatchedEvent] = [:]
        for stream in streams {
            for event in stream.events {
                guard let other = delivered[event.id] else {
                    delivered[event.id] = event
                    continue
                }
                if other.value != event.value {
                    result.addViolation(
                        "two watchers received different values at index \(event.id.index)",
                        by: [other.call, event.call])
                }
            }
        }
        let all = delivered.values.sorted { $0.id.index < $1.id.index }
        for stream in streams {
            // A missing acknowledged write was already reported as a gap.
            for event in all where stream.spans(event.id.index) && !stream.eventIDs.contains(event.id) {
                if writes.acknowledged[event.id] != nil { continue }
                result.addViolation(
                    """
                    watcher \(stream.events[0].watcher) did not receive index \(event.id.index), but \
                    \(event.watcher) did
                    """,
                    by: [event.call])
            }
        }
    }
}

/// One delivery of an event to a watcher.
struct WatchedEvent {
    struct ID: Hashable {
        var index: UInt64
        var key: String?
    }
    var call: Call
    var watcher: String
    var id: ID
    /// The written value; nil if the event does not include it.
    var value: JSONValue?
    /// The delivery id. An event without one never counts as a redelivery.
    var delivery: JSONValue?

    init?(_ call: Call) {
        let content = call.input.isNull ? call.output : call.input
        guard let watcher = content["watcher"],
            let index = content["index"]?.integerValue.flatMap(UInt64.init(exactly:))
        else { return nil }
        self.call = call
        self.watcher = watcher.stringValue ?? watcher.text
        id = ID(index: index, key: content["key"]?.stringValue ?? call.key)
        value = content["value"]
        delivery = content["delivery"].flatMap { $0.isNull ? nil : $0 }
    }
}
