import HistoryCheckers
import JSON
import Testing

/// Tests the version checker on a memory that is written twice, deleted, and reverted to its first text.
struct VersionCheckerTests {
    private static func version(_ number: Int, _ agent: String, _ text: String) -> JSONValue {
        ["version": .count(number), "agent": .string(agent), "text": .string(text)]
    }

    private let one = version(1, "ada", "old")
    private let two = version(2, "bob", "new")
    private let four = version(4, "dan", "old")
    private let creation = Call.step("write", ["agent": "ada", "text": "old"], index: 1)
    private let update = Call.step("write", ["agent": "bob", "text": "new"], index: 2)
    private let deletion = Call.step("delete", ["agent": "cyd"], index: 3)
    private let revert = Call.step("revert", ["agent": "dan", "text": "old"], "old", index: 4)

    private func history(_ versions: JSONValue..., state: JSONValue = "live") -> Call {
        .step("history", .null, ["state": state, "versions": .array(versions)])
    }

    private func check(_ calls: Call...) -> CheckResult { VersionChecker.check(([creation] + calls).inSequence) }

    @Test func `every version with its text and agent is valid`() {
        let result = check(update, deletion, history(two, one, state: "deleted"), revert, history(four, two, one))
        #expect(result.validity == .valid)
    }

    @Test func `a run without a revert of a deleted memory is unknown`() {
        #expect(check(update, history(two, one)).validity == .unknown)
    }

    @Test func `a missing, misplaced or altered version is invalid`() {
        expectViolation("not listed", in: check(update, history(two)))
        expectViolation("not listed", in: check(deletion, history(state: .null)))
        expectViolation("out of order", in: check(update, history(one, two)))
        expectViolation("listed twice", in: check(update, history(two, two, one)))
        expectViolation("contradicts its write", in: check(update, history(Self.version(2, "bob", "old"), one)))
        expectViolation("contradicts its write", in: check(update, history(Self.version(3, "bob", "new"), one)))
        expectViolation("no write explains", in: check(update, history(Self.version(2, "eve", "new"), one)))
    }

    @Test func `a refused or future write has no version`() {
        expectViolation("no write explains", in: check(update.refused, history(two, one)))
        expectViolation("no write explains", in: check(history(two, one), update))
    }

    @Test func `a write without a response may appear, and must then stay`() {
        #expect(check(update.unanswered, history(one), history(two, one)).violationCount == 0)
        expectViolation("is gone", in: check(update.unanswered, history(two, one), history(one)))
    }

    @Test func `the state follows the deletions`() {
        expectViolation("the state", in: check(deletion, history(one)))
        expectViolation("the state", in: check(history(one, state: "deleted")))
        expectViolation("the state", in: check(deletion, revert, history(four, one, state: "deleted")))
        #expect(check(deletion.unanswered, history(one), history(one, state: "deleted")).violationCount == 0)
    }

    @Test func `a revert must succeed with the text of its version`() {
        var wrong = revert
        wrong.output = "new"
        expectViolation("did not bring back", in: check(update, wrong))
        expectViolation("was refused", in: check(deletion, revert.refused))
    }
}
