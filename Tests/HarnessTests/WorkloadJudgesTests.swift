import HistoryCheckers
/// What workloads ask at the end, and what their judges make of histories as their own clients write them.
import JSON
import Testing

@testable import Harness

@Suite struct WorkloadJudgesTests {
    private func call(
        _ second: Int, _ process: Int, _ function: String, _ input: JSONValue = .null, _ output: JSONValue = .null,
        _ outcome: Call.Outcome = .ok, index: UInt64? = nil
    ) -> Call {
        Call(
            process: process, function: function, input: input, output: output, outcome: outcome, invoked: 2 * second,
            completed: 2 * second + 1, invokedNanoseconds: Int64(second) * 1_000_000_000, node: "n1", index: index)
    }

    // MARK: last questions

    private func doubts(_ calls: [Call]) -> Int {
        var judgement = Judgement("harness")
        HarnessJudge.judgeLastQuestions(calls, &judgement)
        return judgement.doubts.count
    }

    @Test func `a last question that no node answered is a doubt, however much else was read`() {
        let answered = [
            call(1, 0, "search", ["query": "w"], ["m"]), call(1, 1, "recall", ["query": "w"], .null, .fail),
        ]
        #expect(doubts(answered) == 0)
        let open = [call(2, 0, "get", "m", .null, .fail), call(2, 1, "get", "m", .null, .fail)]
        #expect(doubts(answered + open) == 1)
        #expect(doubts(answered + open + [call(3, 2, "get", "m", "c")]) == 0)
        #expect(
            doubts([call(1, 0, "list", .null, .null, .fail), call(1, -2, "event")]) == 1, "nobody asked for events")
    }

    @Test func `the memories of the whole run are looked at again, but not all of them`() {
        let all = (0..<1_000).map { JSONValue.integer(Int64($0)) }
        let places = MemoryWorkload.lastOnes(all).compactMap(\.integerValue)
        #expect(places.count <= 60)
        #expect(places.first == 0)
        #expect(Array(places.suffix(20)) == Array(980..<1_000))
        #expect(zip(places, places.dropFirst()).allSatisfy { (1...25).contains($1 - $0) })
        for count in [0, 7, 33] {
            #expect(MemoryWorkload.lastOnes(Array(all.prefix(count))) == Array(all.prefix(count)))
        }
    }

    // MARK: backup

    @Test func `a restored copy has to have every memory once, with its content`() {
        let memory = { (title: String, content: String) -> JSONValue in
            ["title": .string(title), "content": .string(content)]
        }
        let exported: JSONValue = [memory("a", "x"), memory("b", "y")]
        func isBroken(_ restored: JSONValue) -> Bool {
            BackupWorkload().judge([call(1, 0, "restore", exported, restored)], limits: LinearizabilityLimits())
                .contains { $0.name == "restore" && $0.result == .invalid }
        }
        #expect(!isBroken([memory("b", "y"), memory("a", "x")]))
        #expect(isBroken([memory("a", "x"), memory("b", "")]))
        #expect(isBroken([memory("a", "x"), memory("b", "y"), memory("b", "y")]))
    }

    // MARK: watch

    /// Violations when two writes were acknowledged, and of one between them nobody knows the end.
    private func watched(_ told: [[String]], until end: Int = 40) -> Int {
        var calls = [
            call(0, 0, "write", 1, "m1", index: 1), call(1, 1, "write", 2, .null, .unknown),
            call(2, 2, "write", 3, "m3", index: 3),
        ]
        for (number, memories) in told.enumerated() {
            for memory in memories {
                let delivery: JSONValue = [
                    "watcher": .string("w\(number + 1)"), "memory": .string(memory), "delivery": .string(memory),
                ]
                calls.append(call(3, -2 - number, "event", .null, delivery))
            }
        }
        calls.append(call(end, 0, "list", .null, 5))
        let judgements = WatchWorkload().judge(calls, limits: LinearizabilityLimits())
        return judgements.reduce(0) { $0 + $1.violationCount }
    }

    @Test func `what one receiver was told of a write without an answer, the other has to be told too`() {
        let (all, acknowledged) = (["m1", "m2", "m3"], ["m1", "m3"])
        #expect(watched([all, all]) == 0)
        #expect(watched([acknowledged, acknowledged]) == 0, "it never happened")
        #expect(watched([all, acknowledged]) == 1)
        #expect(watched([acknowledged, all]) == 1)
        #expect(watched([all, acknowledged], until: 20) == 0, "the other may still be told")
    }

    // MARK: governance

    private func proposal(_ status: String, _ agents: [String]) -> Answer {
        let votes = agents.map { agent -> JSONValue in ["agent_id": .string(agent)] }
        let action: JSONValue = [
            "id": "p", "status": .string(status), "approvals": .array(votes), "payload": ["title": "plan"],
        ]
        return .ok([action], version: nil, index: nil)
    }

    /// What is wrong when the second vote, which decides, was never answered.
    /// - Parameters:
    ///   - readings: of the proposals, in order.
    ///   - memories: there whenever they are read.
    private func problems(_ readings: [Answer], memories: JSONValue) async -> [String] {
        var next = 0
        let end = await GovernanceWorkload.outcome {
            next += 1
            return readings[min(next, readings.count) - 1]
        } memories: {
            .ok(memories, version: nil, index: nil)
        }
        guard case .ok(let entries, _, _) = end else { return ["\(end)"] }
        let calls = [
            call(0, 0, "propose", ["title": "plan"], ["pending": "p"]),
            call(1, 0, "approve", ["pending": "p", "agent": "ada"], ["status": "pending"]),
            call(2, 0, "approve", ["pending": "p", "agent": "bob"], .null, .unknown),
            call(3, 1, "final", .null, entries),
        ]
        return GovernanceWorkload().judge(calls, limits: LinearizabilityLimits()).flatMap { judgement in
            judgement.violations.map(\.text)
        }
    }

    @Test func `a proposal that is approved has to be carried out`() async {
        let approved = proposal("approved", ["ada", "bob"])
        let right = await problems([approved], memories: [["title": "plan"]])
        #expect(right.isEmpty)
        let wrong = await problems([approved], memories: [["title": "another"]])
        #expect(wrong.count == 1)
        #expect(wrong.first?.contains("is called executed, but had no effect") == true)
    }

    @Test func `a vote that takes effect while the end is read contradicts nothing`() async {
        let readings = [proposal("pending", ["ada"]), proposal("approved", ["ada", "bob"])]
        let found = await problems(readings, memories: [["title": "plan"]])
        #expect(found.isEmpty)
    }

    @Test func `proposals that never stay the same are no answer`() async {
        var count: Int64 = 0
        let end = await GovernanceWorkload.outcome {
            count += 1
            return .ok(.integer(count), version: nil, index: nil)
        } memories: {
            .ok([], version: nil, index: nil)
        }
        guard case .failed = end else {
            Issue.record("\(end)")
            return
        }
    }
}
