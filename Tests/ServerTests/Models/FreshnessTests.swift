import Client
import JSON
import MnemeStore
import Randomness
import Synchronization
import Testing

@testable import API
@testable import Drills
@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// Recall on one node immediately reflects writes on another, and the freshness drill detects when it does not.
///
/// These are the same rounds as in `mneme drill freshness`, which uses real processes and the real model.
@Suite("Freshness of recall", .serialized, .timeLimit(.minutes(2)))
struct FreshnessTests {
    @Test func `a write on one node is immediately visible to recall on another`() async throws {
        let found = Mutex(FreshnessReport())
        try await InProcessCluster.run { endpoints in
            let options = FreshnessRun.Options(rounds: 600, clients: 4, seed: 20_261_128)
            let report = try await FreshnessRun(endpoints: endpoints, options: options).run()
            found.withLock { $0 = report }
        }
        let report = found.withLock { $0 }
        #expect(report.passed, "\(report.summary)\n\(report.faults.joined(separator: "\n"))")
        #expect(report.embeds && report.rounds == 600)
        // Every kind of round ran, and a large share of the recalls used vector ranking.
        #expect(report.stores > 200 && report.updates > 60 && report.deletes > 80 && report.others > 20)
        #expect(report.vectorRecalls > 200 && report.recalls > 600)
    }

    @Test(arguments: FaultyNodes.Fault.allCases) func `the drill detects and classifies each fault`(
        fault: FaultyNodes.Fault
    ) async throws {
        let nodes = try FaultyNodes(fault)
        defer { nodes.stop() }
        let options = FreshnessRun.Options(rounds: 200, clients: 3, seed: 11)
        let seen = Mutex(0)
        let report = try await FreshnessRun(endpoints: nodes.endpoints, options: options).run { event in
            if case .fault = event { seen.withLock { $0 += 1 } }
        }
        #expect(report.rounds == 200 && !report.embeds && report.vectorRecalls == 0)
        #expect(report.passed == (fault == .none), "\(report.summary)\n\(report.faults.joined(separator: "\n"))")
        #expect((report.misses > 0) == [.findsNothing, .keepsOld, .losesRows].contains(fault), "\(report.summary)")
        #expect((report.ghosts > 0) == [.keepsDeleted, .keepsOld].contains(fault), "\(report.summary)")
        #expect((report.wrongs > 0) == (fault == .ignoresFilters), "\(report.summary)")
        #expect(report.isInconclusive == (fault == .hasNoLeader) && (report.unknown > 0) == report.isInconclusive)
        #expect(seen.withLock { $0 } == report.misses + report.ghosts + report.wrongs)
        for text in report.faults where fault != .losesRows {
            #expect(text.contains("/api/v1/recall?context=") && text.contains("response: 200"), "\(text)")
        }
    }

    @Test func `the same seed sends the same queries`() async throws {
        func contexts(seed: UInt64) async throws -> [String] {
            let nodes = try FaultyNodes(.none)
            defer { nodes.stop() }
            let options = FreshnessRun.Options(rounds: 60, clients: 2, seed: seed)
            _ = try await FreshnessRun(endpoints: nodes.endpoints, options: options).run()
            return nodes.requests.map(\.target).filter { $0.contains("/recall?") }.sorted()
        }
        let first = try await contexts(seed: 3)
        #expect(try await contexts(seed: 3) == first)
        #expect(try await contexts(seed: 4) != first)
    }

    /// The query embeds the updated text, even if the node that accepted the update had an outdated copy of the memory.
    @Test(
        arguments: [#"{"content":"tomatoes ripen on the balcony"}"#, #"{"title":"Balcony garden"}"#], [false, true])
    func `vector recall finds a title-only or content-only update, even via a lagging node`(
        change: String, isBehind: Bool
    ) async throws {
        let embedding = EmbeddingService(HashingEmbedder())
        let (ahead, before) = (
            try LocalService(vectorModel: embedding.model), try LocalService(vectorModel: embedding.model)
        )
        let other = MemoryAPI(MemoryOperations(service: ahead, embedding: embedding))
        let id = try #require(
            await other.send("POST", "/api/v1/memories", #"{"title":"Garden","content":"seeds for the spring"}"#)
                .json["id"]?.stringValue)
        let behind = LaggingNode(ahead: ahead, before: isBehind ? before : ahead)
        let changed = await MemoryAPI(MemoryOperations(service: behind, embedding: embedding)).send(
            "PUT", "/api/v1/memories/\(id)", change)
        #expect(changed.status == 200, "\(changed.text)")
        let title = try #require(changed.json["title"]?.stringValue)
        let content = try #require(changed.json["content"]?.stringValue)

        var query = QueryString()
        query.add("context", EmbeddedText.of(title: title, content: content))
        query.add("ranking", "vector")
        let found = await other.send("GET", "/api/v1/recall" + query.text, "")
        let hits = found.json["memories"]?.arrayValue ?? []
        #expect(hits.compactMap { $0["id"]?.stringValue } == [id], "\(found.text)")
        #expect(hits.first?["score"]?.doubleValue == 1, "\(found.text)")
        try await embedding.stop()
    }
}

extension MemoryAPI {
    fileprivate func send(_ method: String, _ target: String, _ json: String) async -> APIResponse {
        let parts = target.split(separator: "?", maxSplits: 1)
        return await respond(
            to: APIRequest(
                method: method, path: String(parts[0]), rawQuery: parts.count > 1 ? String(parts[1]) : nil,
                headers: APIHeaders(json.isEmpty ? [] : [("Content-Type", "application/json")]),
                body: Array(json.utf8), bodyExceedsLimit: false))
    }
}

@Suite("Freshness checker") struct FreshnessCheckerTests {
    private let kept = FreshnessMemory(
        id: "kept", namespace: "a/b", tier: "mid", tags: ["red", "blue"],
        text: FreshnessText(title: "t", content: "new words k0x2", marker: "k0x2"))

    private func row(_ id: String, _ changes: [(String, JSONValue)] = []) throws -> MemoryRecord {
        var fields = JSONObject([
            ("id", .string(id)), ("title", "t"), ("content", "new words k0x2"), ("namespace", "a/b"), ("tier", "mid"),
            ("tags", ["blue", "red"]),
        ])
        for (key, value) in changes { fields[key] = value }
        return try #require(MemoryRecord(.object(fields)))
    }

    private func faults(
        _ hits: [MemoryRecord], wanted: Bool = true, _ change: (inout FreshnessQuery) -> Void = { _ in }
    ) -> [String] {
        var question = FreshnessQuery(context: "words", ranking: .default)
        change(&question)
        let checker = FreshnessChecker(
            query: question, wanted: wanted ? kept : nil, own: ["kept": kept], deletedIDs: ["gone"],
            isRemoved: { $0 == "old words k9x1" })
        return checker.faults(in: hits).map { "\($0.kind.rawValue) \($0.id)" }
    }

    @Test func `an unchanged memory passes, a missing one is a miss, and a duplicate is wrong`() throws {
        #expect(faults([try row("kept")]) == [])
        #expect(faults([try row("another")]) == ["MISS kept"])
        #expect(faults([], wanted: false) == [])
        #expect(faults([try row("kept"), try row("kept")]) == ["WRONG "])
    }

    @Test func `a deleted or outdated memory, or text that any client removed, is a ghost`() throws {
        #expect(faults([try row("kept"), try row("gone")]) == ["GHOST gone"])
        for change in [
            ("content", "old words k0x1"), ("title", "s"), ("namespace", "a"), ("tier", "long"), ("tags", ["red"]),
        ] as [(String, JSONValue)] {
            #expect(faults([try row("kept", [change])]) == ["GHOST kept"], "\(change.0)")
        }
        #expect(faults([try row("kept"), try row("x", [("content", "old words k9x1")])]) == ["GHOST x"])
    }

    @Test func `a row that the filter should exclude is a fault, regardless of its owner`() throws {
        let (own, other) = (try row("kept"), try row("x", [("namespace", "a"), ("tags", ["red"]), ("tier", "long")]))
        #expect(faults([own, other]) == [])
        #expect(faults([own, other]) { $0.namespace = "a/b" } == [], "recall includes ancestors")
        #expect(faults([own, other]) { ($0.namespace, $0.includesSubtree) = ("a", true) } == [])
        #expect(faults([own, other]) { ($0.namespace, $0.includesSubtree) = ("a/b", true) } == ["WRONG x"])
        #expect(faults([own, other]) { $0.tag = "blue" } == ["WRONG x"])
        #expect(faults([own, other]) { $0.tier = "mid" } == ["WRONG x"])
    }

    @Test func `content counts as removed only for later queries, and only until it is unmarked`() {
        let ledger = FreshnessLedger(FreshnessReport(), observe: { _ in })
        let before = ledger.removalCount
        ledger.markRemoved("a")
        #expect(!ledger.isRemoved("a", before: before) && ledger.isRemoved("a", before: ledger.removalCount))
        ledger.unmarkRemoved("a")
        #expect(!ledger.isRemoved("a", before: ledger.removalCount))
    }

    @Test func `the same seed generates the same texts, and every marker word is unique`() {
        var (first, again, third) = (SplitMix64(seed: 5), SplitMix64(seed: 5), SplitMix64(seed: 5))
        var (texts, same, others) = (FreshnessTexts(client: 1), FreshnessTexts(client: 1), FreshnessTexts(client: 2))
        var marks: Set<String> = []
        for _ in 0..<500 {
            let text = texts.next(&first)
            #expect(text == same.next(&again))
            #expect(text.words.contains(text.marker) && !text.title.contains(text.marker + " "))
            #expect(marks.insert(text.marker).inserted && marks.insert(others.next(&third).marker).inserted)
        }
    }

    @Test func `a run fails with too many unknown outcomes, missing rounds, or a ghost`() {
        var report = FreshnessReport()
        (report.roundsPlanned, report.rounds, report.recalls, report.unknown) = (100, 100, 100, 5)
        #expect(report.passed && report.summary.hasSuffix("PASSED"))
        report.unknown = 11
        #expect(!report.passed && report.summary.contains("BLIND"))
        report.unknown = 0
        report.rounds = 99
        #expect(!report.passed)
        report.rounds = 100
        report.ghosts = 1
        #expect(!report.passed && report.json["passed"]?.boolValue == false)
    }
}
