import HTTPServer
import JSON
import Synchronization
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A recall over five shards, of which a scripted index may choose one.
struct SharedIndexRecallTests {
    private final class Index: Sendable {
        /// Nil while the index is down.
        let answer = Mutex<JSONValue?>(nil)
        let questions = Mutex<[JSONValue]>([])

        func name(_ namespaces: [String], searching shards: [Int] = [1, 2, 3, 4, 5]) {
            let searched = shards.map { "000000000000000\($0)" }
            answer.withLock { $0 = ["namespaces": .strings(namespaces), "searched": .strings(searched)] }
        }
    }

    private let index = Index()
    private let fleet: TestFleet

    init() async throws {
        let placements = ["org/b": "s2", "org/c": "s3", "org/d": "s4", "org/e": "s5"]
        let start = ContinuousClock.now
        fleet = try await TestFleet(shards: 5, placing: placements) { [index] _, options in
            options.monotonicClock = { [clock = options.clockNanoseconds] in
                start + .nanoseconds(clock() - TestClock.start)
            }
            options.sharedIndex = SharedIndexClient(shardsMax: 1) { (body) throws(SharedIndexClient.Failure) in
                let question = APIResponse(status: 200, body: body).json
                index.questions.withLock { $0.append(question) }
                guard let answer = index.answer.withLock({ $0 }) else { throw .init("it is down") }
                return answer.encoded()
            }
        }
        for name in ["a", "b", "c", "d", "e"] {
            _ = try await fleet["s1"].create(#"{"title":"\#(name)","content":"lanterns","namespace":"org/\#(name)"}"#)
        }
    }

    /// Returns the sorted titles of the hits, and the number of skipped shards.
    private func recall(_ options: String = "") async -> String {
        let found = await fleet["s1"].send("GET", "/api/v1/recall?context=the+lanterns&touch=false" + options).json
        let titles = found["memories"]?.arrayValue?.compactMap { $0["title"]?.stringValue } ?? []
        return titles.sorted().joined() + (found["shards_skipped"]?.text ?? "")
    }

    @Test func `the best owners are asked, with the own shard and those that the index has not searched`() async throws
    {
        index.name(["org/c/x", "org/b"])
        fleet.stop("s2")
        #expect(await recall("&namespace=org&subtree=true") == "ac3")
        let question = try #require(index.questions.withLock { $0.first })
        #expect(question["namespaces"] == ["org/**"])
        let terms = try #require(question["terms"]?.arrayValue)
        #expect(terms.map { $0.arrayValue?.contains("lantern") } == [true])
        index.name(["org/c"], searching: [1, 2, 3, 4])
        #expect(await recall() == "ace2")
    }

    @Test func `a recall after a write asks its shard`() async throws {
        index.name(["org/c"])
        #expect(await recall("&after=s5:812,+s2:7") == "abce1")
        let body = #"{"context":"lanterns","touch":false,"after":"s4:1"}"#
        let found = await fleet["s1"].send("POST", "/api/v1/recall", headers: [("X-Consistency", "stale")], json: body)
        #expect(found.json["shards_skipped"] == 2 && found.headers["x-mneme-age-ms"] == nil)
        for (after, cause) in [("s9:1", "not a shard"), ("2026-01-01", "use since"), ("s2:", "s2:812")] {
            let refusal = await fleet["s1"].send("GET", "/api/v1/recall?context=x&after=\(after)")
            #expect(refusal.status == 400 && refusal.text.contains(cause), "\(after)")
        }
    }

    @Test func `the index searches the former owner of a subtree too`() async throws {
        try await fleet.place("org/c/x", on: "s4")
        try await fleet.place("org/c/y", on: "s5")
        index.name(["org/c/x"])
        #expect(await recall("&namespace=org/c&subtree=true") == "2")
        #expect(index.questions.withLock { $0.first?["clusters"]?.arrayValue?.count } == 5)
    }

    @Test func `a subtree that the index may not store is always asked`() async throws {
        var rule = SubtreeRule(prefix: "org/d")
        rule.regions = ["eu"]
        var rules = SubtreeRules()
        rules[rule.prefix] = rule
        let map = try #require(fleet["s1"].service.fleet()?.map)
        #expect(["eu", "us", nil].map { rules.shards(outside: $0, in: map) } == [[], ["s4"], ["s4"]])
    }

    @Test func `all shards are asked if the index cannot tell`() async throws {
        index.name([])
        #expect(await recall() == "abcde")
        index.name(["org/c"])
        for option in ["&all_shards=true", "&tier=mid", "&ranking=compat", "&since=2020-01-01"] {
            #expect(await recall(option) == "abcde", "\(option)")
        }
        #expect(await recall("&namespace=org/a") == "a")
        #expect(index.questions.withLock { $0.count } == 1)
    }

    @Test func `an index that is down is left alone for a while`() async throws {
        #expect(await recall() == "abcde")
        index.name(["org/c"])
        #expect(await recall() == "abcde")
        fleet.advance(seconds: 6)
        #expect(await recall() == "ac3")
    }
}
