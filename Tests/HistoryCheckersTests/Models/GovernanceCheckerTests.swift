import HistoryCheckers
import JSON
import Testing

/// Tests that the governance checker accepts correct approvals and detects inconsistent ones.
struct GovernanceCheckerTests {
    private static let quorum = 3
    // The errors for a refused vote.
    private static let missing = "403 approve rejected: pending action not found: p"
    private static let alreadyDecided = "403 approve rejected: already decided: status=approved"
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
                return .init(refusal: isApproval ? alreadyDecided : missingOrDecided)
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
        var calls = try clients.calls(last: ends) { random, _ in
            if proposed == 0 || random.happens(percent: 12) {
                proposed += 1
                return .init(function: "propose", value: ["title": .string("t\(proposed)")])
            }
            let vote: JSONValue = [
                "pending": .string("p\(random.below(proposed))"), "agent": .string("agent\(random.below(5))"),
            ]
            return .init(function: random.happens(percent: 6) ? "reject" : "approve", value: vote)
        } apply: { request, _ in
            store.apply(request)
        }
        for (number, position) in calls.indices.suffix(3).enumerated() { calls[position].node = "n\(number)" }
        return calls
    }

    private func check(_ calls: [Call]) -> CheckResult { GovernanceChecker.check(calls, quorum: Self.quorum, nodes: 3) }

    @Test(arguments: 0..<15)
    func `histories of a correct proposal store are valid`(seed: Int) throws {
        let result = check(try history(seed: seed))
        #expect(result.validity == .valid, "\(result.json.text)")
    }

    /// Returns a history in which three agents approve one proposal, followed by three final reads.
    private func decided() -> [Call] {
        let vote = { (agent: String) -> JSONValue in ["pending": "p", "agent": .string(agent)] }
        let entry: JSONValue = ["status": "executed", "approvals": ["a", "b", "c"], "executed": 1]
        let steps: [(String, JSONValue, JSONValue)] = [
            ("propose", ["title": "t"], ["pending": "p"]), ("approve", vote("a"), ["status": "pending"]),
            ("approve", vote("b"), ["status": "pending"]),
            ("approve", vote("c"), ["status": "executed", "memory": "m"]),
            ("final", .null, ["p": entry]), ("final", .null, ["p": entry]), ("final", .null, ["p": entry]),
        ]
        return steps.enumerated().map { number, step in
            Call(
                process: 1, function: step.0, input: step.1, output: step.2, outcome: .ok, invoked: 2 * number,
                completed: 2 * number + 1, node: "n\(number)")
        }
    }

    private func withFinalEntry(_ field: String, _ value: JSONValue) -> CheckResult {
        var calls = decided()
        var entry = calls[6].output["p"]?.objectValue ?? JSONObject()
        entry[field] = value
        calls[6].output = ["p": .object(entry)]
        return check(calls)
    }

    @Test func `a wrong final state is detected`() {
        #expect(check(decided()).validity == .valid)
        #expect(withFinalEntry("executed", 2).hasViolation("was executed 2 times"))
        #expect(withFinalEntry("executed", 0).hasViolation("had no effect"))
        #expect(withFinalEntry("approvals", ["a", "b"]).hasViolation("with 2 approvals instead of 3"))
        #expect(withFinalEntry("approvals", ["a", "b", "b"]).hasViolation("with 2 approvals instead of 3"))
        #expect(
            withFinalEntry("approvals", ["a", "b", "c", "d"]).hasViolation("an approval by d, who never approved it"))
        #expect(withFinalEntry("status", "approved").hasViolation("was executed, but is approved"))
        #expect(withFinalEntry("status", "pending").hasViolation("was executed, but is pending"))
        #expect(withFinalEntry("status", "rejected").hasViolation("but no agent rejected it"))
        #expect(withFinalEntry("status", "rejected").hasViolation("executed in one final read and rejected in another"))
        #expect(withFinalEntry("status", "gone").hasViolation("no valid status"))

        var calls = decided()
        calls[5].output = [:]
        #expect(check(calls).hasViolation("was acknowledged but is lost"))
        calls[5].output = ["p": calls[4].output["p"] ?? .null, "q": calls[4].output["p"] ?? .null]
        #expect(check(calls).hasViolation("unacknowledged proposals exist"))
    }

    @Test func `contradictory responses to votes are detected`() {
        var calls = decided()
        calls[2].input = ["pending": "p", "agent": "a"]
        #expect(check(calls).hasViolation("approved after 2 different agents had voted, not 3"))

        calls = decided()
        calls[2].function = "reject"
        #expect(check(calls).hasViolation("both approved and rejected"))

        calls = decided()
        calls[1].output = ["status": "executed", "memory": "other"]
        #expect(check(calls).hasViolation("executed twice"))
        #expect(check(calls).hasViolation("pending again after it was decided"))

        // An approval that is repeated after the decision must be refused. Executing it again is a violation, even if
        // the second memory was merged into the first.
        calls = decided()
        var again = calls[3]
        again.input = ["pending": "p", "agent": "a"]
        for position in 4...6 {
            calls[position].invoked += 2
            calls[position].completed += 2
        }
        again.invoked = 8
        again.completed = 9
        calls.insert(again, at: 4)
        #expect(check(calls).hasViolation("two votes each reported executing it"))
        calls[4].outcome = .fail
        calls[4].output = .null
        #expect(check(calls).validity == .valid)

        calls = decided()
        calls[1] = calls[0]
        calls[1].invoked = 2
        calls[1].completed = 3
        #expect(check(calls).hasViolation("two proposals got the id p"))
    }

    /// - Parameter position: 5 is after the second approval, and 7 is after the third, deciding one.
    private func withRefusal(
        _ function: String, _ error: String, at position: Int, beside others: [Call] = []
    ) -> CheckResult {
        let vote = Call(
            process: 2, function: function, input: ["pending": "p", "agent": "d"], outcome: .fail, invoked: position,
            completed: position + 1, error: error)
        return check((decided() + others + [vote]).sorted { $0.invoked < $1.invoked })
    }

    @Test func `a vote that is refused although its proposal is open is detected`() {
        for position in [5, 7] {
            #expect(
                withRefusal("approve", Self.missing, at: position).hasViolation(
                    "refused as missing, although the proposal was acknowledged"))
        }
        #expect(withRefusal("approve", Self.missing, at: 0).validity == .valid, "nobody had proposed it")
        #expect(withRefusal("approve", "503 no leader", at: 5).validity == .valid)

        for (function, error) in [("approve", Self.alreadyDecided), ("reject", Self.missingOrDecided)] {
            #expect(
                withRefusal(function, error, at: 5).hasViolation(
                    "missing or already decided, but the proposal was neither"))
            #expect(withRefusal(function, error, at: 7).validity == .valid)
            let lost = Call(
                process: 3, function: "reject", input: ["pending": "p", "agent": "e"], outcome: .unknown, invoked: 3,
                completed: .max)
            #expect(withRefusal(function, error, at: 5, beside: [lost]).violationCount == 0, "it may be rejected")
        }
    }

    /// Covers final reads that are concurrent with the votes, and an indeterminate proposal and vote.
    @Test func `a read need not reflect operations that were not acknowledged before it`() {
        var calls = decided()
        // Make all calls concurrent: every one is invoked before any completes.
        for position in 0...6 { calls[position].invoked = position - 10 }
        calls[4].output = [:]
        calls[5].output = ["p": ["status": "pending", "approvals": ["b"], "executed": 0]]
        #expect(check(calls).violationCount == 0)

        calls = decided()
        let lost = Call(process: 9, function: "propose", outcome: .unknown, invoked: 1, completed: .max)
        let vote = Call(
            process: 9, function: "approve", input: ["pending": "q", "agent": "a"], outcome: .unknown, invoked: 1,
            completed: .max)
        let entries = calls[6].output.objectValue?.members.map { ($0.key, $0.value) } ?? []
        let unexpected: JSONValue = ["status": "pending", "approvals": ["a"], "executed": 0]
        calls[6].output = .object(JSONObject(entries + [("q", unexpected)]))
        #expect(check([lost, vote] + calls).violationCount == 0)
        #expect(check([lost] + calls).hasViolation("an approval by a, who never approved it"))
        #expect(check([vote] + calls).hasViolation("unacknowledged proposals exist"))
    }

    /// Reverts one acknowledged decision of a long history to pending in the final reads.
    @Test(arguments: 0..<10)
    func `a lost decision is detected`(seed: Int) throws {
        var calls = try history(seed: seed)
        let decision = try #require(calls.first { $0.output["status"] == "executed" })
        let name = try #require(decision.input["pending"]?.stringValue)
        for position in calls.indices.suffix(3) {
            var summary = try #require(calls[position].output.objectValue)
            var entry = try #require(summary[name]?.objectValue)
            entry["status"] = "pending"
            entry["executed"] = 0
            summary[name] = .object(entry)
            calls[position].output = .object(summary)
        }
        #expect(check(calls).hasViolation("proposal \(name) was executed, but is pending"))
    }

    @Test func `a history without a final read from every node is unknown`() {
        #expect(check([]).validity == .unknown)
        #expect(check(decided().dropLast(3)).validity == .unknown)
        #expect(check(decided().dropLast()).validity == .unknown, "one node was not read")
    }
}
