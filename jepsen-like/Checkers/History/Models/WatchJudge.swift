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
public enum WatchJudge {
    /// The function of a delivery. Deliveries are not requests, so no client waits for one.
    static let eventFunction = "event"

    /// Checks the order, completeness and origin of the events that each watcher received.
    /// - Parameters:
    ///   - calls: the calls in invocation order, which for events is the order of arrival.
    ///   - allowsRepeats: whether delivery is at-least-once, so that an event may be repeated with the same delivery
    ///     id.
    public static func judge(_ calls: [Call], allowsRepeats: Bool = false) -> Judgement {
        var result = Judgement("watch")
        let writes = WatchedWrites(calls)
        var watchers: [String: EventStream] = [:]
        var repeats = 0
        for call in calls where call.function == eventFunction && call.outcome != .fail {
            guard let event = WatchedEvent(call) else {
                result.violated("an event lacks its watcher or its index", by: [call])
                continue
            }
            if !watchers[event.watcher, default: EventStream()].take(event, allowsRepeats, &result) {
                repeats += 1
                continue
            }
            writes.judgeOrigin(event, &result)
        }
        let streams = watchers.sorted { $0.key < $1.key }
        var compared = 0
        for (watcher, stream) in streams { compared += writes.judgeGaps(watcher, stream, &result) }
        judgeAgreement(streams.map(\.value), writes, &result)

        result.need(writes.acknowledged.count, "acknowledged write with an index")
        result.need(compared, "acknowledged write between two events of a watcher")
        result.fact("writes", writes.acknowledged.count)
        result.fact("watchers", watchers.count)
        result.fact("events", watchers.values.reduce(0) { $0 + $1.events.count })
        result.fact("repeated_events", repeats)
        result.fact("writes_expected", compared)
        return result
    }

    /// Checks that all watchers whose streams span an index received the same event for it.
    private static func judgeAgreement(
        _ streams: [EventStream], _ writes: WatchedWrites, _ result: inout Judgement
    ) {
        var delivered: [WatchedEvent.Place: WatchedEvent] = [:]
        for stream in streams {
            for event in stream.events {
                guard let other = delivered[event.place] else {
                    delivered[event.place] = event
                    continue
                }
                if other.value != event.value {
                    result.violated(
                        "two watchers received different values at index \(event.place.index)",
                        by: [other.call, event.call])
                }
            }
        }
        let all = delivered.values.sorted { $0.place.index < $1.place.index }
        for stream in streams {
            // A missing acknowledged write was already reported as a gap.
            for event in all where stream.spans(event.place.index) && !stream.places.contains(event.place) {
                if writes.acknowledged[event.place] != nil { continue }
                result.violated(
                    """
                    watcher \(stream.events[0].watcher) did not receive index \(event.place.index), but \
                    \(event.watcher) did
                    """,
                    by: [event.call])
            }
        }
    }
}

/// One delivery of an event to a watcher.
struct WatchedEvent {
    struct Place: Hashable {
        var index: UInt64
        var key: String?
    }
    var call: Call
    var watcher: String
    var place: Place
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
        place = Place(index: index, key: content["key"]?.stringValue ?? call.key)
        value = content["value"]
        delivery = content["delivery"].flatMap { $0.isNull ? nil : $0 }
    }
}
