import HistoryCheckers
import JSON
import Randomness
import Testing

/// Tests that the session checker accepts lagging nodes and detects each broken session guarantee.
struct SessionHistoryCheckerTests {
    /// Registers on lagging nodes, where a read is never older than the index that its client has observed.
    private struct Registers {
        var latest: UInt64 = 0
        var written: [String: [(index: UInt64, value: JSONValue)]] = [:]
        /// For each process, the highest index that it has read or written.
        var known: [Int: UInt64] = [:]

        mutating func apply(_ request: RandomClients.Request, _ process: Int) -> RandomClients.Response {
            let key = request.key ?? ""
            var random = SplitMix64(seed: latest &* 31 &+ UInt64(process))
            defer { known[process] = max(known[process] ?? 0, latest) }
            guard request.function == "read" else {
                latest += 1
                written[key, default: []].append((latest, request.value))
                return .init(index: latest)
            }
            let index = UInt64.random(in: (known[process] ?? 0)...latest, using: &random)
            known[process] = index
            return .init(value: written[key]?.last { $0.index <= index }?.value ?? .null, index: index)
        }
    }

    private func history(seed: Int) throws -> [Call] {
        var clients = RandomClients(seed: seed)
        clients.operations = 150
        clients.unknownPercent = 4
        var registers = Registers()
        var next: Int64 = 0
        return try clients.calls { random, _ in
            let key = "k\(random.below(3))"
            if random.happens(percent: 50) { return .init(function: "read", key: key) }
            next += 1
            return .init(function: "write", key: key, value: .integer(next))
        } apply: {
            registers.apply($0, $1)
        }
    }

    @Test(arguments: 0..<15)
    func `lagging nodes that keep the session guarantees are valid`(seed: Int) throws {
        let result = SessionHistoryChecker.check(try history(seed: seed))
        #expect(result.validity == .valid, "\(result.json.text)")
    }

    private func call(
        _ position: Int, _ function: String, _ value: JSONValue, _ index: UInt64?, process: Int = 1,
        _ outcome: Call.Outcome = .ok
    ) -> Call {
        let isRead = function == "read"
        return Call(
            process: process, function: function, key: "k", input: isRead ? .null : value,
            output: isRead ? value : .null,
            outcome: outcome, invoked: 2 * position, completed: 2 * position + 1, index: index)
    }

    @Test func `each broken guarantee is detected by index and named`() {
        // The two calls use different registers, so only the check by index applies.
        func check(_ first: (String, UInt64), _ second: (String, UInt64)) -> CheckResult {
            var calls = [call(0, first.0, 1, first.1), call(1, second.0, 2, second.1)]
            calls[1].key = "other"
            return SessionHistoryChecker.check(calls)
        }
        #expect(check(("read", 7), ("read", 6)).hasViolation("monotonic reads"))
        #expect(check(("write", 7), ("read", 6)).hasViolation("read your writes"))
        #expect(check(("write", 7), ("write", 7)).hasViolation("monotonic writes"))
        #expect(check(("read", 7), ("write", 7)).hasViolation("writes follow reads"))
        for (first, second) in [("read", "read"), ("write", "read")] {
            #expect(check((first, 7), (second, 7)).violationCount == 0)
        }
        for (first, second) in [("write", "write"), ("read", "write")] {
            #expect(check((first, 7), (second, 8)).violationCount == 0)
        }
    }

    /// The node reports the latest index but returns an older value.
    @Test func `a stale value with a current index is detected`() {
        let writes = [call(0, "write", "old", 3, process: 2), call(1, "write", "new", 4, process: 1)]
        #expect(SessionHistoryChecker.check(writes + [call(2, "read", "new", 9)]).violationCount == 0)
        #expect(
            SessionHistoryChecker.check(writes + [call(2, "read", "old", 9)]).hasViolation(
                "read your writes: the values of register"))
        #expect(
            SessionHistoryChecker.check(writes + [call(2, "read", .null, 9)]).hasViolation(
                "read your writes: the values of register"))
        let reads = writes + [call(2, "read", "new", 9, process: 3)]
        #expect(
            SessionHistoryChecker.check(reads + [call(3, "read", "old", 9, process: 3)]).hasViolation(
                "monotonic reads: the values of register"))
        #expect(SessionHistoryChecker.check(reads + [call(3, "read", "old", 9, process: 4)]).violationCount == 0)
    }

    @Test func `a register with a duplicate written value is not checked by value`() {
        let writes = [
            call(0, "write", "old", 3, process: 2), call(1, "write", "new", 4),
            call(2, "write", "old", nil, process: 5, .unknown),
        ]
        #expect(SessionHistoryChecker.check(writes + [call(3, "read", "old", 9)]).violationCount == 0)
    }

    @Test(arguments: 0..<10)
    func `a read that misses the client's own write is detected`(seed: Int) throws {
        var calls = try history(seed: seed)
        // Find the last read by a client that had written earlier.
        let number = try #require(
            calls.lastIndex { read in
                read.function == "read" && read.outcome == .ok
                    && calls.contains {
                        $0.function == "write" && $0.outcome == .ok && $0.process == read.process
                            && $0.invoked < read.invoked
                    }
            })
        calls[number].index = 0
        #expect(SessionHistoryChecker.check(calls).hasViolation("read your writes"))
    }

    @Test func `a history without writes or without indexes is unknown`() throws {
        #expect(SessionHistoryChecker.check([]).validity == .unknown)
        let calls = try history(seed: 1)
        #expect(SessionHistoryChecker.check(calls.filter { $0.function == "read" }).validity == .unknown)
        let unmarked = calls.map { call in
            var call = call
            call.index = nil
            return call
        }
        #expect(SessionHistoryChecker.check(unmarked).validity == .unknown)
    }
}
