import HistoryCheckers
import JSON
import Randomness
import Testing

/// Tests that the set checker accepts correct grow-only sets and detects lost, stale and phantom elements.
struct SetCheckerTests {
    private func history(seed: Int, operations: Int = 80) throws -> [Call] {
        var clients = RandomClients(seed: seed)
        clients.operations = operations
        var added = 0
        var elements: [JSONValue] = []
        let ends = [RandomClients.Request](repeating: .init(function: "read"), count: 3)
        return try clients.calls(last: ends) { random, _ in
            if random.happens(percent: 50) { return .init(function: "read") }
            added += 1
            return .init(function: "add", value: .integer(Int64(added)))
        } apply: { request, _ in
            if request.function == "read" { return .init(value: .array(elements)) }
            elements.append(request.value)
            return .init()
        }
    }

    @Test(arguments: 0..<20)
    func `histories of a correct set are valid`(seed: Int) throws {
        let result = SetChecker.check(try history(seed: seed))
        #expect(result.validity == .valid, "\(result.json.text)")
    }

    /// Returns an acknowledged element and the reads invoked after its acknowledgement.
    private func knownElement(_ calls: [Call]) throws -> (value: JSONValue, reads: [Int]) {
        let add = try #require(calls.first { $0.function == "add" && $0.outcome == .ok })
        let reads = calls.indices.filter {
            calls[$0].function == "read" && calls[$0].outcome == .ok && calls[$0].invoked > add.completed
        }
        return (add.input, reads)
    }

    private func remove(_ value: JSONValue, from read: inout Call) {
        read.output = .array((read.output.arrayValue ?? []).filter { $0 != value })
    }

    @Test(arguments: 0..<5)
    func `a lost element is detected`(seed: Int) throws {
        var calls = try history(seed: seed)
        let known = try knownElement(calls)
        for read in known.reads.suffix(2) { remove(known.value, from: &calls[read]) }
        let result = SetChecker.check(calls)
        #expect(result.hasViolation("element \(known.value.text) is lost"))
        let last = calls[try #require(known.reads.last)]
        #expect(result.violations[0].events.contains(last.invoked), "the read that lacks it is the evidence")
    }

    /// An indeterminate add need not take effect, but once a read contains its element, the element must stay.
    @Test func `an element that disappears after it was read is detected`() {
        let element: JSONValue = 7
        let add = Call(process: 0, function: "add", input: element, outcome: .unknown, invoked: 0, completed: .max)
        func check(_ reads: [JSONValue]) -> CheckResult {
            let calls = reads.enumerated().map { number, found in
                Call(
                    process: 1, function: "read", output: found, outcome: .ok, invoked: 2 * number + 1,
                    completed: 2 * number + 2)
            }
            return SetChecker.check([add] + calls)
        }
        #expect(check([[], [element], [element]]).violationCount == 0)
        #expect(check([[], []]).violationCount == 0)
        #expect(
            check([[], [element], []]).hasViolation("it was acknowledged or observed, but the final reads lack it"))
        #expect(check([[element], [], [element]]).hasViolation("a later read contains it"))
    }

    @Test(arguments: 0..<5)
    func `a stale read that lacks a known element is detected`(seed: Int) throws {
        var calls = try history(seed: seed)
        let known = try knownElement(calls)
        remove(known.value, from: &calls[known.reads[known.reads.count / 2]])
        let result = SetChecker.check(calls)
        #expect(result.hasViolation("a later read contains it"))
        #expect(result.violationCount == 1)
    }

    @Test(arguments: 0..<5)
    func `phantom, duplicate and failed elements are detected`(seed: Int) throws {
        let base = try history(seed: seed)
        let last = try #require(base.indices.last)
        let elements = try #require(base[last].output.arrayValue)

        var calls = base
        calls[last].output = .array(elements + [999_999])
        #expect(SetChecker.check(calls).hasViolation("was never added"))

        calls[last].output = .array(elements + [elements[0]])
        #expect(SetChecker.check(calls).hasViolation("appears twice in one read"))

        calls = base
        let add = try #require(calls.firstIndex { $0.function == "add" && $0.input == elements[0] })
        calls[add].outcome = .fail
        #expect(SetChecker.check(calls).hasViolation("adding it had failed"))
    }

    @Test func `reads that fit no single order of the adds are detected`() {
        func add(_ value: JSONValue, _ process: Int, _ span: (Int, Int)) -> Call {
            Call(
                process: process, function: "add", input: value, outcome: .ok, invoked: span.0, completed: span.1)
        }
        func read(_ values: [JSONValue], _ process: Int, _ span: (Int, Int)) -> Call {
            Call(
                process: process, function: "read", output: .array(values), outcome: .ok, invoked: span.0,
                completed: span.1)
        }
        let fork = SetChecker.check([
            add(1, 0, (0, 10)), add(2, 1, (1, 11)), read([1], 2, (2, 12)), read([2], 3, (3, 13)),
            read([1, 2], 4, (14, 15)),
        ])
        #expect(fork.hasViolation("in different orders"))
        // The first add completed before the second was invoked, so no read can contain only the second.
        let skipped = SetChecker.check([
            read([2], 2, (0, 12)), add(1, 0, (1, 2)), add(2, 1, (3, 4)), read([1, 2], 4, (14, 15)),
        ])
        #expect(skipped.hasViolation("no order explains the reads"))
    }

    @Test func `a history without reads or without adds is unknown`() throws {
        #expect(SetChecker.check([]).validity == .unknown)
        let calls = try history(seed: 1)
        #expect(SetChecker.check(calls.filter { $0.function == "add" }).validity == .unknown)
        #expect(
            SetChecker.check(calls.filter { $0.function == "read" && $0.output == .array([]) }).validity == .unknown)
    }

    @Test func `each key is checked as a separate set`() throws {
        var calls = try history(seed: 3)
        let others = try history(seed: 4).map { call in
            var call = call
            call.key = "other"
            call.process = call.process + 1_000
            return call
        }
        calls = (calls + others).sorted { $0.invoked < $1.invoked }
        #expect(SetChecker.check(calls).validity == .valid)
    }

    /// The checker is exact, so it must agree with the brute-force search on every history.
    @Test func `the checker agrees with brute force on small histories`() throws {
        var counts = (right: 0, wrong: 0)
        for seed in 0..<2_000 {
            var calls = try history(seed: seed, operations: 4 + seed % 4)
            calls.removeLast(2)
            var random = SplitMix64(seed: UInt64(seed))
            let added = calls.filter { $0.function == "add" && $0.outcome != .fail }.map(\.input)
            for number in calls.indices where calls[number].function == "read" && calls[number].outcome == .ok {
                guard random.happens(percent: 35) else { continue }
                // The order of the elements within a read must not matter.
                calls[number].output = .array(
                    added.filter { _ in random.happens(percent: 60) }.shuffled(using: &random))
            }
            let isRight = OrderSearch.exists(calls, from: Set<JSONValue>()) { state, call in
                if call.function == "add" { return state.union([call.input]) }
                return call.outcome == .unknown || Set(call.output.arrayValue ?? []) == state ? state : nil
            }
            let result = SetChecker.check(calls)
            #expect((result.violationCount == 0) == isRight, "seed \(seed): \(calls)")
            if isRight { counts.right += 1 } else { counts.wrong += 1 }
        }
        #expect(counts.right > 200 && counts.wrong > 200, "\(counts)")
    }
}
