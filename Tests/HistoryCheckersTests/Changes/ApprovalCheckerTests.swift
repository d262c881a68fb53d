import HistoryCheckers
import JSON
import Testing

/// Tests that the approval checker accepts correct approvals, and detects wrong decisions and wrong effects.
struct ApprovalCheckerTests {
    private static let quorum = 3
    // The errors for a refused vote.
    private static let missing = "403 approve rejected: pending action not found: p"
    private static let alreadyDecided = "403 approve rejected: already decided: status="
    private static let missingOrDecided = "404 pending action not found or already decided"

    /// A correct store of proposals, which approves and executes in one step.
    private struct ProposalStore {
        struct Proposal {
            var approvals: [String] = []
            var status = "pending"
        }
        var proposals: [Proposal] = []

        mutating func apply(_ request: RandomClients.Request) -> RandomClients.Response? {
            if request.function == "final" { return .init(value: summary) }
            if request.function == "propose" {
                proposals.append(Proposal())
                return .init(value: ["pending": .string("p\(proposals.count - 1)")])
            }
            let agent = request.value["agent"]?.stringValue ?? ""
            let name = request.value["pending"]?.stringValue ?? ""
            let isApproval = request.function == "approve"
            guard let number = Int(name.dropFirst()), number < proposals.count else {
                return .init(refusal: isApproval ? missing : missingOrDecided)
            }
            guard proposals[number].status == "pending" else {
                return .init(refusal: isApproval ? alreadyDecided + proposals[number].status : missingOrDecided)
            }
            if request.function == "reject" {
                proposals[number].status = "rejected"
                return .init()
            }
            if !proposals[number].approvals.contains(agent) { proposals[number].approvals.append(agent) }
            guard proposals[number].approvals.count >= quorum else { return .init(value: ["status": "pending"]) }
            proposals[number].status = "executed"
            return .init(value: ["status": "executed", "memory": .string("m\(number)")])
        }

        var summary: JSONValue {
            .object(
                JSONObject(
                    proposals.enumerated().map { number, proposal in
                        (
                            "p\(number)",
                            [
                                "status": .string(proposal.status),
                                "approvals": .array(proposal.approvals.map { .string($0) }),
                                "executed": proposal.status == "executed" ? 1 : 0,
                            ]
                        )
                    }))
        }
    }

    private func history(seed: Int) throws -> [Call] {
        var clients = RandomClients(seed: seed)
        clients.operations = 160
        var store = ProposalStore()
        var proposed = 0
        let ends = [RandomClients.Request](repeating: .init(function: "final"), count: 3)
        return try clients.calls(last: ends) { random, _ in
            if proposed == 0 || random.happens(percent: 12) {
                proposed += 1
                return .init(
                    function: "propose", value: ["title": .string("t\(proposed)"), "quorum": .count(Self.quorum)])
            }
            let vote: JSONValue = [
                "pending": .string("p\(random.below(proposed))"), "agent": .string("agent\(random.below(5))"),
            ]
            return .init(function: random.happens(percent: 6) ? "reject" : "approve", value: vote)
        } apply: { request, _ in
            store.apply(request)
        }
    }

    @Test(arguments: 0..<15)
    func `histories of a correct proposal store are valid`(seed: Int) throws {
        let result = ApprovalChecker.check(try history(seed: seed))
        #expect(result.validity == .valid, "\(result.json.text)")
    }

    private static let request: JSONValue = ["content": "text", "tags": ["a"]]
    private static let memory = request.adding("id", "m")
    private static let row: JSONValue = [
        "status": "executed", "approvals": ["bob", "ada"], "decided_by": "bob", "request": request,
    ]
    private let propose = Call.ok("propose", key: "plan", request, ["pending": "p"])
    private let first = Call.ok("approve", ["pending": "p", "agent": "ada"], ["status": "pending"])
    private let second = Call.ok("approve", ["pending": "p", "agent": "bob"], ["status": "executed", "memory": "m"])
    private let reject = Call.ok("reject", ["pending": "p", "agent": "cyd"])

    private func final(_ rows: JSONValue) -> Call { .ok("final", .null, rows) }
    private func list(_ memories: JSONValue...) -> Call { .ok("list-approved", .null, .array(memories)) }
    private func check(_ calls: Call...) -> CheckResult { ApprovalChecker.check(calls.inSequence) }
    private func afterApproval(_ call: Call) -> CheckResult { check(propose, first, second, call) }

    @Test func `a wrong final state is detected`() {
        let changed = { (field: String, value: JSONValue) in afterApproval(final(["p": Self.row.adding(field, value)]))
        }
        #expect(afterApproval(final(["p": Self.row])).validity == .valid)
        #expect(afterApproval(final([:])).hasViolation("is missing instead of executed"))
        #expect(afterApproval(final(["p": Self.row, "q": Self.row])).hasViolation("exists with a second id"))
        #expect(changed("status", "pending").hasViolation("is pending instead of executed"))
        #expect(changed("approvals", ["ada"]).hasViolation("has the approvals"))
        #expect(changed("approvals", ["ada", "bob", "bob"]).hasViolation("has the approvals"))
        #expect(changed("decided_by", "ada").hasViolation("has the decided_by"))
        #expect(changed("request", ["content": "other"]).hasViolation("has the content"))
        #expect(changed("executed", 2).hasViolation("has stored 2 memories"))
    }

    @Test func `an approval stores exactly the requested memory, once`() {
        let altered = Self.memory.adding("content", "other")
        #expect(afterApproval(list(Self.memory)).violationCount == 0)
        #expect(afterApproval(list()).hasViolation("its memory is missing"))
        #expect(afterApproval(list(altered)).hasViolation(#"stored a memory that has the content "other""#))
        #expect(afterApproval(.ok("get-approved", ["pending": "p"], altered)).hasViolation("has the content"))
        #expect(afterApproval(list(Self.memory, Self.request.adding("id", "n"))).hasViolation("has stored 2 memories"))
        #expect(afterApproval(list(Self.memory, altered.adding("id", "n"))).hasViolation("was stored unapproved"))
        #expect(afterApproval(.ok("history", ["pending": "p"], 2)).hasViolation("was executed 2 times"))
        #expect(check(propose, reject, list(Self.memory)).hasViolation("is rejected, but has stored"))
        #expect(check(.ok("propose", Self.request, ["id": "m"])).hasViolation("without an id"))
    }

    @Test func `a vote without a response may take effect between two final reads`() {
        let pending = Self.row.adding("status", "pending").adding("approvals", ["ada"]).adding("decided_by", .null)
        #expect(check(propose, first, second.unanswered, final(["p": pending]), list(Self.memory)).violationCount == 0)
        #expect(check(propose, first, second.unanswered, final(["p": Self.row]), list()).violationCount == 1)
    }

    @Test func `contradictory responses to votes are detected`() {
        #expect(check(propose, second).hasViolation("is executed after 1 of 2 approvals"))
        #expect(check(propose, first, first).violationCount == 0)
        #expect(
            check(propose, first, .ok("approve", second.input, first.output)).hasViolation("is pending after 2 of 2"))
        #expect(afterApproval(second).hasViolation("took an approval, although it is executed"))
        #expect(afterApproval(reject).hasViolation("was rejected, although it is executed"))
        #expect(check(propose, reject, first).hasViolation("although it is rejected"))
        let own = Call.ok("propose", key: "plan", Self.request.adding("author", "ada"), ["pending": "p"])
        #expect(check(own, first).hasViolation("approved by its own requester"))
        #expect(check(propose, propose).hasViolation("got the id of"))
    }

    @Test func `a refused vote shows the state of its proposal`() {
        for error in [Self.missing, Self.alreadyDecided + "approved", Self.missingOrDecided] {
            #expect(check(propose, first.failing(error)).hasViolation("although it is pending"))
        }
        #expect(check(propose, first.failing("503 no leader")).violationCount == 0)
        #expect(afterApproval(first.failing(Self.alreadyDecided + "approved")).violationCount == 0)
        #expect(afterApproval(first.failing(Self.alreadyDecided + "rejected")).violationCount == 1)
        #expect(afterApproval(first.failing(Self.missing)).violationCount == 1)
    }
}
