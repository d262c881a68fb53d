import HistoryCheckers
import JSON
import Testing

/// Tests the erasure checker on histories of one memory.
struct ErasureCheckerTests {
    private let erase = Call.step("erase", .null, ["complete": false])
    private let complete = Call.step("progress", .null, ["complete": true])

    private func watch(showing markers: JSONValue...) -> Call { .step("look", "watch", .array(markers)) }
    private func scan(finding members: JSONValue...) -> Call {
        .step("scan", .null, .array(members.map { ["member": $0, "file": "state.db"] }))
    }

    private func check(_ calls: Call...) -> CheckResult {
        ErasureChecker.check((calls + [.step("final", .null, ["n1", "n2.1"])]).inSequence)
    }

    @Test func `text that leaves the responses at once and the files on completion is valid`() {
        let result = check(watch(showing: "zq"), erase, watch(), scan(finding: "n1"), complete, scan())
        #expect(result.validity == .valid)
    }

    @Test func `a response with the text after the acknowledgement is invalid`() {
        expectViolation("watch showed erased text", in: check(erase, watch(showing: "zq"), complete))
        #expect(check(erase.unanswered, watch(showing: "zq")).violationCount == 0)
    }

    @Test func `a file with the text after completion is invalid, unless its member was replaced`() {
        expectViolation("a file has the text", in: check(erase, complete, scan(finding: "n2", "n1")))
        #expect(check(erase, complete, scan(finding: "n2")).validity == .valid)
    }

    @Test func `an erasure must complete`() {
        expectViolation("did not complete", in: check(erase, .step("progress", .null, ["complete": false])))
    }

    @Test func `a search that never finds anything proves nothing`() {
        #expect(check(watch(showing: "zq"), scan(), erase, complete, scan()).validity == .unknown)
        #expect(check(watch(), scan(finding: "n1"), erase, complete, scan()).validity == .unknown)
    }
}
