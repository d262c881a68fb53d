import HistoryCheckers
import JSON
import Testing

/// Tests that the link checker follows each link through its own changes and those of its memories.
struct LinkCheckerTests {
    private static let pair: JSONValue = ["source_id": "a", "target_id": "b", "relation": "related_to"]
    private let link = Call.ok("link", pair)
    private let unlink = Call.ok("unlink", pair, ["deleted": true])
    private let present = [
        Call.ok("get-links", "a", [pair]), .ok("get", "b", ["links": [pair]]), .ok("unlink", pair, ["deleted": true]),
    ]
    private let absent = [
        Call.ok("get-links", "b", []), .ok("get", "a", ["links": []]), .ok("unlink", pair, ["deleted": false]),
    ]

    private func check(_ calls: Call...) -> CheckResult { LinkChecker.check(calls.inSequence) }

    @Test func `a lost link is detected from either end`() {
        for read in absent {
            #expect(check(link, read).hasViolation("is missing"))
            #expect(check(link, unlink, read).violationCount == 0)
            #expect(check(link, .ok("delete", "b"), read).violationCount == 0)
            #expect(check(link.unanswered, read).violationCount == 0)
        }
    }

    @Test func `a revived link is detected`() {
        for read in present {
            #expect(check(link, read).violationCount == 0)
            #expect(check(link, unlink, read).hasViolation("exists again"))
            #expect(check(link, .ok("delete", "a"), read).hasViolation("exists again"))
            #expect(check(link.failing("503 no leader"), read).hasViolation("no client made it"))
        }
    }

    @Test func `a link needs both of its memories`() {
        #expect(check(.ok("delete", "a"), link).hasViolation("one of its memories was deleted"))
        #expect(check(.ok("delete", "a"), link.failing("404 not found")).violationCount == 0)
        #expect(check(link.failing("404 not found")).hasViolation("none was deleted"))
    }

    @Test func `a correction links its two memories`() {
        let correct = Call.ok("correct", ["id": "b"], ["id": "a"])
        let shown = Call.ok("get-links", "b", [Self.pair.adding("relation", "supersedes")])
        #expect(check(correct, shown).violationCount == 0)
        #expect(check(correct.unanswered, shown).violationCount == 0)
        #expect(check(correct, absent[0]).hasViolation("is missing"))
        #expect(check(shown).hasViolation("no client made it"))
    }
}
