import HistoryCheckers
import JSON
import Testing

/// Tests that the webhook checker accepts consistent event streams and detects gaps, duplicates and phantom events.
struct WebhookCheckerTests {
    /// Generates concurrent writes, then delivers a contiguous range of the resulting log to each watcher.
    private func history(seed: Int) throws -> [Call] {
        var clients = RandomClients(seed: seed)
        var log: [RandomClients.Request] = []
        var next: Int64 = 0
        var calls = try clients.calls { random, _ in
            next += 1
            return .init(function: "write", key: "k\(random.below(3))", value: .integer(next))
        } apply: { request, _ in
            log.append(request)
            return .init(index: UInt64(log.count))
        }
        for watcher in 0..<3 {
            for index in (1 + clients.random.below(10))...(log.count - clients.random.below(10)) {
                calls.append(event(calls, watcher, index, log[index - 1]))
            }
        }
        return calls
    }

    private func event(_ calls: [Call], _ watcher: Int, _ index: Int, _ write: RandomClients.Request) -> Call {
        let position = 10_000 + 2 * calls.count
        let value: JSONValue = [
            "watcher": .string("w\(watcher)"), "index": .integer(Int64(index)), "key": .string(write.key ?? ""),
            "value": write.value, "delivery": .string("w\(watcher)-\(index)"),
        ]
        return Call(
            process: 1_000 + watcher, function: "event", input: value, outcome: .ok, invoked: position,
            completed: position + 1)
    }

    @Test(arguments: 0..<15)
    func `watchers that receive contiguous ranges of one log are valid`(seed: Int) throws {
        let result = WebhookChecker.check(try history(seed: seed))
        #expect(result.validity == .valid, "\(result.json.text)")
    }

    /// Returns the index in `calls` of an event for an acknowledged write, from the middle of the first watcher's
    /// stream.
    private func middle(_ calls: [Call]) throws -> Int {
        let acknowledged = Set(calls.filter { $0.function == "write" && $0.outcome == .ok }.compactMap(\.index))
        let events = calls.indices.filter { position in
            calls[position].input["watcher"] == "w0"
                && acknowledged.contains(UInt64(calls[position].input["index"]?.integerValue ?? 0))
        }
        return events[events.count / 2]
    }

    private func moved(_ call: Call, to position: Int) -> Call {
        var call = call
        call.invoked = position
        call.completed = position + 1
        return call
    }

    @Test(arguments: 0..<5)
    func `gaps, duplicates and reordered events are detected`(seed: Int) throws {
        let calls = try history(seed: seed)
        let position = try middle(calls)
        var changed = calls
        changed.remove(at: position)
        #expect(WebhookChecker.check(changed).hasViolation("received earlier and later writes"))
        #expect(WebhookChecker.check(changed).violationCount == 1)

        changed = calls
        changed.insert(moved(calls[position], to: calls[position].completed + 1), at: position + 1)
        #expect(WebhookChecker.check(changed).hasViolation("twice"))
        let repeated = WebhookChecker.check(changed, allowsRepeats: true)
        #expect(repeated.validity == .valid)
        #expect(repeated.statistics.contains { $0.name == "repeated_events" && $0.value == 1 })

        var content = try #require(changed[position + 1].input.objectValue)
        content["delivery"] = "another"
        changed[position + 1].input = .object(content)
        #expect(WebhookChecker.check(changed, allowsRepeats: true).hasViolation("with a different delivery id"))

        // Two events without a delivery id do not count as the same delivery.
        content["delivery"] = JSONValue.null
        for number in [position, position + 1] { changed[number].input = .object(content) }
        #expect(WebhookChecker.check(changed, allowsRepeats: true).hasViolation("with a different delivery id"))

        changed = calls
        changed.swapAt(position, position + 1)
        #expect(WebhookChecker.check(changed, allowsRepeats: true).hasViolation("received index"))
    }

    /// Checks the given event streams against five writes. The second is indeterminate and the last failed.
    private func small(_ streams: [[(index: Int, value: JSONValue)]]) -> CheckResult {
        var calls = [
            Call(process: 0, function: "write", key: "k", input: "a", outcome: .ok, invoked: 0, completed: 1, index: 1),
            Call(process: 1, function: "write", key: "k", input: "b", outcome: .unknown, invoked: 2, completed: .max),
            Call(process: 2, function: "write", key: "k", input: "c", outcome: .ok, invoked: 4, completed: 5, index: 3),
            Call(process: 3, function: "write", key: "k", input: "d", outcome: .ok, invoked: 6, completed: 7, index: 4),
            Call(process: 4, function: "write", key: "k", input: "x", outcome: .fail, invoked: 8, completed: 9),
        ]
        for (watcher, events) in streams.enumerated() {
            for (index, value) in events {
                calls.append(event(calls, watcher, index, .init(function: "write", key: "k", value: value)))
            }
        }
        return WebhookChecker.check(calls)
    }

    @Test func `events that match no write are detected`() {
        let all: [(Int, JSONValue)] = [(1, "a"), (2, "b"), (3, "c"), (4, "d")]
        #expect(small([all, all]).validity == .valid)
        #expect(small([[(1, "a"), (3, "c"), (4, "d")]]).validity == .valid, "the unknown write never happened")
        #expect(small([all + [(5, "x")]]).hasViolation("reports a write that failed"))
        #expect(small([all + [(5, "y")]]).hasViolation("a value that was never written"))
        #expect(small([all + [(5, "a")]]).hasViolation("acknowledged at another index"))
        #expect(small([[(1, "a"), (3, "b"), (4, "d")]]).hasViolation("a different value than was written"))
    }

    @Test func `watchers that receive different events are detected`() {
        let all: [(Int, JSONValue)] = [(1, "a"), (2, "b"), (3, "c"), (4, "d")]
        #expect(small([all, [(1, "a"), (3, "c"), (4, "d")]]).hasViolation("watcher w1 did not receive index 2"))
        #expect(small([all, [(3, "c"), (4, "d")]]).validity == .valid, "it came later")
    }

    @Test func `a history without a write between two events is unknown`() throws {
        #expect(WebhookChecker.check([]).validity == .unknown)
        #expect(WebhookChecker.check(try history(seed: 1).filter { $0.function == "write" }).validity == .unknown)
        #expect(small([[(1, "a"), (2, "b")]]).validity == .unknown, "no acknowledged write lies between")
    }
}
