import JSON
import Testing

@testable import HistoryCheckers

/// Tests that the index-order checker accepts every valid history and detects wrong values and indexes.
@Suite struct IndexOrderTests {
    @Test("histories of a correct log are valid despite failed and indeterminate operations")
    func validHistories() throws {
        for seed in 0..<200 as Range<UInt64> {
            var run = RegisterRun(seed: seed, operationCount: 60)
            run.keyCount = 1 + Int(seed % 3)
            run.valueCount = [0, 3][Int(seed % 2)]
            run.run.workerCount = 2 + Int(seed % 6)
            run.run.unknownPerThousand = [0, 100, 300][Int(seed % 3)]
            let result = IndexOrderChecker.check(try Call.pair(run.events()))
            #expect(result.validity == .valid, "seed \(seed): \(result.json.text)")
        }
    }

    @Test("a linearizable history passes with the indexes of its linearization")
    func soundness() throws {
        var provenCount = 0
        for seed in 0..<10_000 as Range<UInt64> {
            var calls = try RegisterHistoryCheckerTests.smallHistory(seed: seed)
            guard let order = RegisterBruteForce.order(of: calls) else { continue }
            var random = HistoryRandom(seed: seed)
            var index: UInt64 = 0
            for number in order {
                // A log also contains unrelated entries.
                if random.below(3) == 0 { index += 1 }
                if calls[number].function != "read" { index += 1 }
                calls[number].index = calls[number].outcome == .ok ? index : nil
            }
            provenCount += 1
            let result = IndexOrderChecker.check(calls)
            #expect(result.violationCount == 0, "seed \(seed): \(result.json.text)\n\(calls)")
        }
        #expect(provenCount > 2_000)
    }

    @Test("without indeterminate writes the checker agrees exactly with the definition")
    func definition() throws {
        var counts = (right: 0, wrong: 0)
        for seed in 0..<4_000 as Range<UInt64> {
            var run = RegisterRun(seed: seed, operationCount: 8)
            run.valueCount = [0, 2][Int(seed % 2)]
            run.run.workerCount = 3
            var calls = try Call.pair(run.events())
            let completed = calls.indices.filter { calls[$0].outcome == .ok }
            if seed % 3 > 0, let number = completed.randomElement(using: &run.run.random) {
                if seed % 3 == 1 { calls[number].index = UInt64(run.run.random.below(8)) }
                if seed % 3 == 2, calls[number].function == "read" { calls[number].output = 1 }
            }
            let expected = IndexOrderTests.isInOrder(calls)
            let result = IndexOrderChecker.check(calls)
            #expect((result.violationCount == 0) == expected, "seed \(seed): \(result.json.text)\n\(calls)")
            if expected { counts.right += 1 } else { counts.wrong += 1 }
        }
        #expect(counts.right > 1_000 && counts.wrong > 1_000, "\(counts)")
    }

    /// A reference implementation that applies the definition to every pair of calls.
    private static func isInOrder(_ calls: [Call]) -> Bool {
        let done = calls.filter { $0.outcome == .ok }
        let changes = done.filter { $0.function != "read" }
        func value(upTo index: UInt64) -> JSONValue {
            guard let last = changes.filter({ ($0.index ?? 0) <= index }).max(by: { ($0.index ?? 0) < ($1.index ?? 0) })
            else { return .null }
            return last.function == "cas" ? last.input.arrayValue?[1] ?? .null : last.input
        }
        for call in done {
            let index = call.index ?? 0
            for other in done where other.completed < call.invoked {
                if call.function == "read" ? (other.index ?? 0) > index : (other.index ?? 0) >= index { return false }
            }
            if call.function == "read", call.output != value(upTo: index) { return false }
            if call.function == "cas" {
                guard call.input.arrayValue?[0] == (index == 0 ? .null : value(upTo: index - 1)) else { return false }
            }
        }
        return Set(changes.map(\.index)).count == changes.count
    }

    @Test("an unexplained value needs its own indeterminate write and an unused index")
    func explanations() {
        func call(
            _ function: String, _ value: JSONValue, _ span: Range<Int>, index: UInt64?, _ outcome: Call.Outcome = .ok
        ) -> Call {
            Call(
                process: span.lowerBound, function: function, input: function == "read" ? .null : value,
                output: function == "read" ? value : .null, outcome: outcome, invoked: span.lowerBound,
                completed: span.upperBound, index: index)
        }
        let open = call("write", 7, 0..<1, index: nil, .unknown)
        let written = call("write", 1, 1..<2, index: 1)
        let seen = call("read", 7, 3..<4, index: 2)
        #expect(IndexOrderChecker.check([open, written, seen]).validity == .valid)
        // Once the value is overwritten, the same write cannot explain it again.
        let overwritten = call("write", 2, 5..<6, index: 3)
        let again = call("read", 7, 7..<8, index: 4)
        #expect(IndexOrderChecker.check([open, written, seen, overwritten, again]).violationCount == 1)
        // Index 2 belongs to another key's write.
        var other = call("write", 5, 2..<3, index: 2)
        other.key = "other"
        #expect(IndexOrderChecker.check([open, written, other, seen]).violationCount == 1)
        // This write was invoked only after index 2 had been returned.
        let late = call("write", 7, 5..<6, index: nil, .unknown)
        #expect(IndexOrderChecker.check([written, seen, late]).violationCount == 1)
    }

    @Test("responses without an index make the result unknown")
    func missingIndexes() throws {
        var run = RegisterRun(seed: 1)
        var calls = try Call.pair(run.events())
        let read = calls.firstIndex { $0.outcome == .ok && $0.function == "read" }
        calls[try #require(read)].index = nil
        #expect(IndexOrderChecker.check(calls).validity == .unknown)
        #expect(IndexOrderChecker.check([]).validity == .unknown)
    }
}
