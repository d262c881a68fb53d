import HistoryCheckers
import JSON
import Testing

/// Tests the watch checker on a run with five changes: `a`, then `b` and `c` in one write, `x` in another namespace,
/// and the deletion of `a`.
struct WatchCheckerTests {
    private static func event(
        _ title: String, _ version: Int, _ kind: String = "stored", in namespace: String = "team"
    ) -> JSONValue {
        [
            "id": .string(title), "title": .string(title), "kind": .string(kind), "namespace": .string(namespace),
            "version": .count(version), "agent_id": .string("agent \(version)"),
        ]
    }

    private let a = event("a", 1)
    private let b = event("b", 2)
    private let c = event("c", 2)
    private let x = event("x", 3, in: "teams")
    private let deletion = event("a", 4, "deleted")

    private func write(_ index: UInt64, _ titles: [String], in namespace: String = "team") -> Call {
        let input: JSONValue = [
            "agent": .string("agent \(index)"), "kind": titles.isEmpty ? "deleted" : "stored",
            "titles": .strings(titles), "namespace": .string(namespace),
        ]
        return .step("write", input, index: index)
    }

    private func read(_ function: String, _ watcher: String, _ events: [JSONValue], of pattern: String) -> Call {
        .step(function, ["watcher": .string(watcher), "namespace": .string(pattern)], ["events": .array(events)])
    }

    /// - Parameters:
    ///   - subtree: What a watcher of `team/**` that was open before the first write receives.
    ///   - listed: The list from which another watcher receives the deletion.
    private func check(
        complete: [JSONValue]? = nil, subtree: [JSONValue]? = nil, listed: JSONValue = ["a", "b", "c"],
        bulk: (Call) -> Call = { $0 }, more: [Call] = []
    ) -> CheckResult {
        let calls: [Call] = [
            read("follow", "subtree", [], of: "team/**"), write(1, ["a"]), bulk(write(2, ["b", "c"])),
            .step("list", ["watcher": "lister", "namespace": "team"], listed), write(3, ["x"], in: "teams"),
            write(4, []), read("follow", "lister", [deletion], of: "team"),
            read("final", "subtree", subtree ?? [a, b, c, deletion], of: "team/**"),
            read("final", WatchChecker.completeWatcher, complete ?? [a, b, c, x, deletion], of: "**"),
        ]
        return WatchChecker.check((calls + more).inSequence)
    }

    @Test func `each change once and in order is valid`() { #expect(check().validity == .valid) }

    @Test func `a write without a response has all its events or none`() {
        #expect(check(bulk: \.unanswered).validity == .valid)
        let without = check(complete: [a, x, deletion], subtree: [a, deletion], listed: ["a"], bulk: \.unanswered)
        #expect(without.validity == .valid)
        expectViolation("1 events instead of 2", in: check(complete: [a, b, x, deletion], bulk: \.unanswered))
    }

    @Test func `a stream that differs from the writes is invalid`() {
        expectViolation("0 events instead of 1", in: check(complete: [a, b, c, x]))
        expectViolation("2 events instead of 1", in: check(complete: [a, a, b, c, x, deletion]))
        expectViolation("version 2 arrived after version 3", in: check(complete: [a, x, b, c, deletion]))
        expectViolation("another order", in: check(complete: [a, c, b, x, deletion]))
        expectViolation("contradicts its write", in: check(complete: [a, b, c, x, Self.event("a", 4)]))
        expectViolation("contradicts its write", in: check(complete: [a, b, c, x, deletion.adding("version", 5)]))
        expectViolation("its write was refused", in: check(bulk: \.refused))
    }

    @Test func `a watcher that skips, repeats or receives too much is invalid`() {
        expectViolation(#"when "c" of version 2 was due"#, in: check(subtree: [a, b, deletion]))
        expectViolation(#"received "b" of version 2 when"#, in: check(subtree: [a, b, b, c, deletion]))
        expectViolation(#"received "x""#, in: check(subtree: [a, b, c, x, deletion]))
        expectViolation("never received", in: check(subtree: [a, b, c]))
        expectViolation("missed a write", in: check(subtree: [b, c, deletion]))
        expectViolation("missed a write", in: check(subtree: []))
    }

    @Test func `a list must show the state just before the first event`() {
        expectViolation("its list", in: check(listed: ["a"]))
        expectViolation("its list", in: check(listed: ["b", "c"]))
    }

    @Test func `a position must not be refused`() {
        let refusal = Call.step("follow", ["watcher": "lister", "namespace": "team"], ["refused": "410 gone"])
        expectViolation("was refused", in: check(more: [refusal]))
    }

    @Test func `a run that nobody followed to its end is unknown`() {
        let calls = [write(1, ["a"]), read("follow", WatchChecker.completeWatcher, [], of: "**")]
        #expect(WatchChecker.check(calls.inSequence).validity == .unknown)
    }
}
