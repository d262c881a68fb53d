import JSON

/// Checks that watchers see each change once and in order, whichever nodes they read from.
///
/// | function | input | output |
/// |---|---|---|
/// | `write` | `{"agent", "kind", "namespace", "titles"}`. The agent is unique. A deletion has no titles | |
/// | `list` | `{"watcher", "namespace"}` | The titles in the state from which the watcher starts |
/// | `follow` | `{"watcher", "namespace"}` | `{"events"}`, received over one connection |
/// | `final` | The same, but the watcher reads to the end of the stream | The same |
///
/// The events of `completeWatcher` are checked against the writes. Every other watcher must then have received a
/// contiguous part of those events, restricted to its namespaces.
public enum WatchChecker {
    /// The watcher that follows all namespaces, from before the first write until after the last.
    public static let completeWatcher = "complete"

    /// Checks the calls, given in invocation order.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("watch")
        var watchers: [String: Watcher] = [:]
        for call in calls where call.outcome == .ok {
            guard let name = call.input["watcher"]?.stringValue else { continue }
            if let refusal = call.output["refused"] {
                result.addViolation("a valid watch was refused: \(refusal.text)", by: [call])
            }
            watchers[name, default: Watcher(first: call)].add(call)
        }
        guard let complete = watchers.removeValue(forKey: completeWatcher), complete.last.function == "final" else {
            result.markUnknown("no watcher followed the whole run")
            return result
        }
        let writes = Dictionary(grouping: calls.filter { $0.function == "write" }) { $0.input["agent"] ?? .null }
            .compactMapValues(\.first)
        checkOrigins(complete, writes, &result)
        // A wrong reference would only repeat its own errors for every other watcher.
        guard result.violationCount == 0 else { return result }
        let others = watchers.values.filter { !$0.events.isEmpty || $0.last.function == "final" }
        for watcher in others.sorted(by: { $0.first.invoked < $1.first.invoked }) {
            compare(watcher, with: complete.events.map(\.data).filter(watcher.covers), writes, &result)
        }
        let lists = others.count { $0.first.function == "list" }
        result.requireAny(complete.events.count, "event")
        result.requireAny(lists, "watcher that followed a list")
        result.addStatistic("changes", complete.events.count)
        result.addStatistic("watchers", others.count + 1)
        result.addStatistic("lists_followed", lists)
        result.addStatistic("node_changes", others.reduce(complete.nodeChanges) { $0 + $1.nodeChanges })
        return result
    }

    /// Checks that the events are exactly those of the writes that took effect, in the order of the log.
    private static func checkOrigins(_ watcher: Watcher, _ writes: [JSONValue: Call], _ result: inout CheckResult) {
        var received: [JSONValue: [JSONValue]] = [:]
        var version = 0
        for (event, call) in watcher.events {
            guard let agent = event["agent_id"], let write = writes[agent], write.outcome != .fail else {
                result.addViolation("an event has no write, or its write was refused: \(event.text)", by: [call])
                continue
            }
            received[agent, default: []].append(event)
            let next = event["version"]?.integerValue ?? 0
            if next < version { result.addViolation("version \(next) arrived after version \(version)", by: [call]) }
            version = next
            let isAtIndex = write.index.map { $0 == next } ?? true
            if !isAtIndex || ["kind", "namespace"].contains(where: { event[$0] != write.input[$0] }) {
                result.addViolation("an event contradicts its write: \(event.text)", by: [write, call])
            }
        }
        for (agent, write) in writes.sorted(by: { $0.value.invoked < $1.value.invoked }) {
            let (events, titles) = (received[agent] ?? [], write.input["titles"]?.arrayValue ?? [])
            guard write.outcome == .ok || !events.isEmpty else { continue }
            let expected = max(titles.count, 1)
            if events.count != expected {
                result.addViolation("a watcher received \(events.count) events instead of \(expected)", by: [write])
            } else if !titles.isEmpty, events.map({ $0["title"] ?? .null }) != titles {
                result.addViolation("the events of a write have other titles or another order", by: [write])
            }
        }
    }

    /// - Parameter stream: All events in the watcher's namespaces.
    private static func compare(
        _ watcher: Watcher, with stream: [JSONValue], _ writes: [JSONValue: Call], _ result: inout CheckResult
    ) {
        let start = watcher.events.first.flatMap { stream.firstIndex(of: $0.data) } ?? stream.count
        var rest = stream[start...]
        for (event, call) in watcher.events {
            let due = rest.popFirst()
            guard event != due else { continue }
            return result.addViolation(
                "a watcher received \(summary(event)) when \(due.map(summary) ?? "nothing") was due", by: [call])
        }
        if watcher.last.function == "final", let due = rest.first {
            return result.addViolation("a watcher never received \(summary(due))", by: [watcher.last])
        }
        if watcher.first.function == "list" {
            var titles: [JSONValue?: JSONValue] = [:]
            for event in stream[..<start] { titles[event["id"]] = event["kind"] == "stored" ? event["title"] : nil }
            guard Set(titles.values) != Set(watcher.first.output.arrayValue ?? []) else { return }
            return result.addViolation("a watch did not start at the state that its list showed", by: [watcher.first])
        }
        for event in stream[..<start] {
            guard let write = writes[event["agent_id"] ?? .null], write.invoked > watcher.first.completed else {
                continue
            }
            return result.addViolation("a watcher missed a write that began after it", by: [watcher.first, write])
        }
    }

    private static func summary(_ event: JSONValue) -> String {
        "\(event["title"]?.text ?? "null") of version \(event["version"]?.text ?? "null")"
    }
}

/// What one watcher received over all its connections.
private struct Watcher {
    let first: Call
    private(set) var last: Call
    private(set) var events: [(data: JSONValue, call: Call)] = []
    private(set) var nodeChanges = 0

    init(first: Call) {
        self.first = first
        last = first
    }

    mutating func add(_ call: Call) {
        if call.node != last.node { nodeChanges += 1 }
        last = call
        events += (call.output["events"]?.arrayValue ?? []).map { ($0, call) }
    }

    func covers(_ event: JSONValue) -> Bool {
        let (pattern, namespace) = (first.input["namespace"]?.stringValue ?? "", event["namespace"]?.stringValue ?? "")
        return pattern.hasSuffix("**") ? "\(namespace)/".hasPrefix(pattern.dropLast(2)) : namespace == pattern
    }
}
