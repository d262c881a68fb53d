import HistoryCheckers
import JSON
import Testing

/// Tests the record checker on short histories of one group, after a write that puts 1 under "a" and 2 under "b".
struct RecordCheckerTests {
    private static func put(_ key: String, _ id: Int) -> JSONValue {
        ["op": "put", "key": .string(key), "id": .count(id)]
    }
    private static func read(_ first: JSONValue, _ second: JSONValue) -> Call {
        .step("read", [["op": "get", "key": "a"], ["op": "get", "key": "b"]], [first, second])
    }
    private static let both: JSONValue = [put("a", 3), put("b", 4)]
    private static let staleCheck: JSONValue = ["op": "check", "key": "b", "if": 9]

    private func validity(_ calls: Call...) -> CheckResult.Validity {
        let start: [Call] = [
            .step("write", [Self.put("a", 1), Self.put("b", 2)], [true, true]),
            .step("write", [Self.put("a", 8), Self.staleCheck], "conflict"), Self.read(1, 2),
        ]
        return RecordChecker.check((start + calls).inSequence).validity
    }

    @Test func `an acknowledged write is seen whole by every later read`() {
        let write = Call.step("write", Self.both, [true, true])
        #expect(validity(write, Self.read(3, 4)) == .valid)
        #expect(validity(write, Self.read(3, 2)) == .invalid)
        #expect(validity(write, Self.read(1, 2)) == .invalid)
    }

    @Test func `a write with an unknown outcome takes effect whole, once or never`() {
        let write = Call.step("write", Self.both).unanswered
        #expect(validity(write, Self.read(1, 2)) == .valid)
        #expect(validity(write, Self.read(1, 2), Self.read(3, 4)) == .valid)
        #expect(validity(write, Self.read(1, 4)) == .invalid)
        #expect(validity(write, Self.read(3, 4), Self.read(1, 2)) == .invalid)
    }

    @Test func `a write is refused exactly if a condition fails, and then changes nothing`() {
        #expect(validity(Self.read(8, 2)) == .invalid)
        #expect(validity(.step("write", [Self.staleCheck], [true])) == .invalid)
        #expect(validity(.step("write", [["op": "check", "key": "b", "if": 2]], "conflict")) == .invalid)
        let skipping: JSONValue = [["op": "delete", "key": "a", "if": .null, "or_skip": true], Self.put("b", 4)]
        #expect(validity(.step("write", skipping, ["skipped", true]), Self.read(1, 4)) == .valid)
        #expect(validity(.step("write", skipping, [1, true])) == .invalid)
    }

    @Test func `appends, pops and deletions by prefix take effect once`() {
        let steps: JSONValue = [
            ["op": "append", "id": 5], ["op": "append", "id": 6], ["op": "pop", "if": 6],
            ["op": "delete_prefix", "key": "a"],
        ]
        let write = Call.step("write", steps, [true, true, 6, 1])
        let all: JSONValue = [["op": "scan"], ["op": "list"]]
        #expect(
            validity(write, .step("read", all, [[["b", 2]], [5]]), .step("write", [["op": "clear"]], [2])) == .valid)
        #expect(validity(write, .step("read", all, [[["b", 2]], [5, 5]])) == .invalid)
    }

    @Test func `a history without writes of several steps proves nothing`() {
        #expect(RecordChecker.check([Self.read(.null, .null)].inSequence).validity == .unknown)
    }
}
