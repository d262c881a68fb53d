import HistoryCheckers
import JSON
import Testing

@testable import Harness

/// Tests the final reads of workloads, and their checkers on histories in the format that their clients record.
@Suite struct WorkloadCheckersTests {
    private func call(
        _ second: Int, _ process: Int, _ function: String, _ input: JSONValue = .null, _ output: JSONValue = .null,
        _ outcome: Call.Outcome = .ok, index: UInt64? = nil
    ) -> Call {
        Call(
            process: process, function: function, input: input, output: output, outcome: outcome, invoked: 2 * second,
            completed: 2 * second + 1, invokedNanoseconds: Int64(second) * 1_000_000_000, node: "n1", index: index)
    }

    // MARK: final reads

    private func unknownReasonCount(_ calls: [Call]) -> Int {
        var result = CheckResult("harness")
        HarnessChecker.checkFinalReads(calls, &result)
        return result.unknownReasons.count
    }

    @Test func `a final read that fails on every node makes the result unknown`() {
        let answered = [
            call(1, 0, "search", ["query": "w"], ["m"]), call(1, 1, "recall", ["query": "w"], .null, .fail),
        ]
        #expect(unknownReasonCount(answered) == 0)
        let open = [call(2, 0, "get", "m", .null, .fail), call(2, 1, "get", "m", .null, .fail)]
        #expect(unknownReasonCount(answered + open) == 1)
        #expect(unknownReasonCount(answered + open + [call(3, 2, "get", "m", "c")]) == 0)
        #expect(
            unknownReasonCount([call(1, 0, "list", .null, .null, .fail), call(1, -2, "event")]) == 1,
            "nobody asked for events")
    }

    @Test func `the final searches sample memories from the whole run`() {
        let all = (0..<1_000).map { JSONValue.integer(Int64($0)) }
        let sampled = TestBed.sample(all).compactMap(\.integerValue)
        #expect(sampled.count <= 60)
        #expect(sampled.first == 0)
        #expect(Array(sampled.suffix(20)) == Array(980..<1_000))
        #expect(zip(sampled, sampled.dropFirst()).allSatisfy { (1...25).contains($1 - $0) })
        for count in [0, 7, 33] {
            #expect(TestBed.sample(Array(all.prefix(count))) == Array(all.prefix(count)))
        }
    }

    // MARK: backup

    @Test func `a restored backup must contain every memory once, with its content`() {
        let memory = { (title: String, content: String) -> JSONValue in
            ["title": .string(title), "content": .string(content)]
        }
        let exported: JSONValue = [memory("a", "x"), memory("b", "y")]
        func isBroken(_ restored: JSONValue) -> Bool {
            BackupWorkload().check([call(1, 0, "restore", exported, restored)], limits: LinearizabilityLimits())
                .contains { $0.name == "restore" && $0.validity == .invalid }
        }
        #expect(!isBroken([memory("b", "y"), memory("a", "x")]))
        #expect(isBroken([memory("a", "x"), memory("b", "")]))
        #expect(isBroken([memory("a", "x"), memory("b", "y"), memory("b", "y")]))
    }

    // MARK: watch

    /// Returns the number of violations for two acknowledged writes with an indeterminate one between them.
    private func watched(_ streams: [[String]], until end: Int = 40) -> Int {
        var calls = [
            call(0, 0, "write", 1, "m1", index: 1), call(1, 1, "write", 2, .null, .unknown),
            call(2, 2, "write", 3, "m3", index: 3),
        ]
        for (number, memories) in streams.enumerated() {
            for memory in memories {
                let delivery: JSONValue = [
                    "watcher": .string("w\(number + 1)"), "memory": .string(memory), "delivery": .string(memory),
                ]
                calls.append(call(3, -2 - number, "event", .null, delivery))
            }
        }
        calls.append(call(end, 0, "list", .null, 5))
        let results = WebhookWorkload().check(calls, limits: LinearizabilityLimits())
        return results.reduce(0) { $0 + $1.violationCount }
    }

    @Test func `an indeterminate write delivered to one watcher must be delivered to the other`() {
        let (all, acknowledged) = (["m1", "m2", "m3"], ["m1", "m3"])
        #expect(watched([all, all]) == 0)
        #expect(watched([acknowledged, acknowledged]) == 0, "it never happened")
        #expect(watched([all, acknowledged]) == 1)
        #expect(watched([acknowledged, all]) == 1)
        #expect(watched([all, acknowledged], until: 20) == 0, "the other may still be told")
    }

    // MARK: lists

    @Test func `a list is read until it stops changing, and fails if it never does`() async {
        var count = 0
        let settling = await MnemeDatabase.untilUnchanged {
            count += 1
            return .ok(.count(min(count, 3)), version: nil, index: nil)
        }
        if case .ok(3, _, _) = settling {} else { Issue.record("\(settling)") }
        let endless = await MnemeDatabase.untilUnchanged {
            count += 1
            return .ok(.count(count), version: nil, index: nil)
        }
        if case .failed = endless {} else { Issue.record("\(endless)") }
    }
}
