import JSON

/// Judges what watchers were told about writes.
///
/// Functions: `write` of a value to `key`, answered with a log index; and `event`, one for each arrival, with
/// `{"watcher", "index", "key", "value"?, "delivery"?}`. Every write that a watcher may be told about is in the
/// history. An event is known by index and key, so one log entry may hold writes of several keys.
///
/// Each watcher gets the events ascending by index, each once, and all between its first and its last; none are
/// expected outside that range. Nobody gets an event for what was not written, and all watchers are told the same.
public enum WatchJudge {
    /// Arrivals come unasked; no client waits for one.
    static let eventFunction = "event"

    /// - Parameters:
    ///   - calls: ascending by invocation, which for events is the order of arrival.
    ///   - allowsRepeats: delivery is at least once. An event may come again, under the delivery id that it had.
    public static func judge(_ calls: [Call], allowsRepeats: Bool = false) -> Judgement {
        var judgement = Judgement("watch")
        let writes = WatchedWrites(calls)
        var watchers: [String: EventStream] = [:]
        var repeats = 0
        for call in calls where call.function == eventFunction && call.outcome != .fail {
            guard let event = WatchedEvent(call) else {
                judgement.violated("an event does not say who got it, or at which index it was", by: [call])
                continue
            }
            if !watchers[event.watcher, default: EventStream()].take(event, allowsRepeats, &judgement) {
                repeats += 1
                continue
            }
            writes.judgeOrigin(event, &judgement)
        }
        let streams = watchers.sorted { $0.key < $1.key }
        var compared = 0
        for (watcher, stream) in streams { compared += writes.judgeGaps(watcher, stream, &judgement) }
        judgeAgreement(streams.map(\.value), writes, &judgement)

        judgement.need(writes.acknowledged.count, "acknowledged write with an index")
        judgement.need(compared, "acknowledged write between two events of a watcher")
        judgement.fact("writes", writes.acknowledged.count)
        judgement.fact("watchers", watchers.count)
        judgement.fact("events", watchers.values.reduce(0) { $0 + $1.events.count })
        judgement.fact("repeated_events", repeats)
        judgement.fact("writes_expected", compared)
        return judgement
    }

    /// Whoever was watching at an index was told what the others were told.
    private static func judgeAgreement(
        _ streams: [EventStream], _ writes: WatchedWrites, _ judgement: inout Judgement
    ) {
        var told: [WatchedEvent.Place: WatchedEvent] = [:]
        for stream in streams {
            for event in stream.events {
                guard let other = told[event.place] else {
                    told[event.place] = event
                    continue
                }
                if other.value != event.value {
                    judgement.violated(
                        "two watchers were told different values at index \(event.place.index)",
                        by: [other.call, event.call])
                }
            }
        }
        let all = told.values.sorted { $0.place.index < $1.place.index }
        for stream in streams {
            // What was acknowledged and is missing has been reported as a gap.
            for event in all where stream.spans(event.place.index) && !stream.places.contains(event.place) {
                if writes.acknowledged[event.place] != nil { continue }
                judgement.violated(
                    "watcher \(stream.events[0].watcher) was not told of index \(event.place.index), of which "
                        + "\(event.watcher) was", by: [event.call])
            }
        }
    }
}

/// One arrival.
struct WatchedEvent {
    struct Place: Hashable {
        var index: UInt64
        var key: String?
    }
    var call: Call
    var watcher: String
    var place: Place
    /// Nil when events do not carry it.
    var value: JSONValue?
    /// Nil when it came without one, which is then no repetition of anything.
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
