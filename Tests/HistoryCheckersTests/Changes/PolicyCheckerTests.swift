import HistoryCheckers
import JSON
import Testing

/// Tests that the policy checker compares both what a namespace shows and what it enforces.
struct PolicyCheckerTests {
    private static let policy: JSONValue = ["write": "approve", "delete": "any"]
    private static let memory: JSONValue = ["title": "entry", "content": "text", "namespace": "p"]
    private let set = Call.ok("set-policy", key: "p", policy)
    private let clear = Call.ok("clear-policy", key: "p", .null, ["cleared": true])
    private let stored = Call.ok("try-policy", key: "p", memory, ["id": "m"])
    private let held = Call.ok("try-policy", key: "p", memory, ["pending": "r"])

    private func get(_ policy: JSONValue) -> Call { .ok("get-policy", key: "p", .null, policy) }
    private func check(_ calls: Call...) -> CheckResult { PolicyChecker.check(calls.inSequence) }

    @Test func `a lost, altered or revived policy is detected`() {
        #expect(check(set, get(Self.policy), clear, get(.null)).validity == .valid)
        #expect(check(set, get(.null)).hasViolation("is missing"))
        #expect(check(set, .ok("clear-policy", key: "p", .null, ["cleared": false])).hasViolation("is missing"))
        #expect(check(set, get(Self.policy.adding("delete", "owner"))).hasViolation("instead of"))
        #expect(check(set, clear, get(Self.policy)).hasViolation("exists, although it was cleared"))
        #expect(check(set, clear.unanswered, get(Self.policy), get(.null)).validity == .valid)
    }

    @Test func `a write must be treated as the current policy says`() {
        #expect(check(set, held, clear, stored).violationCount == 0)
        #expect(check(set, stored).hasViolation("was allowed instead of held for approval"))
        #expect(check(set, clear, held).hasViolation("was held for approval instead of allowed"))
        #expect(check(set, held.failing("403 denied")).hasViolation("was denied instead of held"))
    }

    @Test func `a deletion is decided by its own level`() {
        let input: JSONValue = ["id": "m", "level": "delete"]
        let deleted = Call.ok("try-policy", key: "p", input, ["id": "m"])
        let owned = Call.ok("set-policy", key: "p", ["write": "any", "delete": "owner"])
        #expect(check(stored, set, deleted).violationCount == 0)
        #expect(check(stored, owned, deleted).hasViolation("a delete was allowed instead of denied"))
        #expect(check(stored, owned, deleted.failing("403 denied")).violationCount == 0)
    }

    @Test func `a held write is waiting at the end`() {
        let waiting: JSONValue = ["r": ["status": "pending", "request": Self.memory]]
        #expect(check(set, held, .ok("list-held", .null, waiting)).violationCount == 0)
        #expect(check(set, held, .ok("list-held", .null, [:])).hasViolation("is missing instead of pending"))
    }

    @Test func `exactly the permitted writes take effect`() {
        let list = { (rows: JSONValue) in Call.ok("list-tried", ["namespace": "p"], rows) }
        #expect(check(stored, list([Self.memory.adding("id", "m")])).violationCount == 0)
        #expect(check(stored, list([])).hasViolation("is missing"))
        #expect(check(set, held, list([Self.memory.adding("id", "m")])).hasViolation("its request was refused"))
    }
}
