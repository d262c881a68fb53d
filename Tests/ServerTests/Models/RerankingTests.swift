import Dispatch
import Foundation
import JSON
import Logging
import Synchronization
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import Server
@testable import StateMachine
@testable import TestSupport

/// A reranker whose logit for a text is the number in that text.
private final class NumberReranker: TextReranking {
    let name = "numbers"
    let isMultilingual: Bool
    let seen = Mutex<[String]>([])
    /// The start of the text at which `logit` blocks until the test signals `gate`.
    let holdsAt: String?
    let gate = DispatchSemaphore(value: 0)
    let (held, onHold) = AsyncStream<Void>.makeStream()

    init(holdsAt: String? = nil, isMultilingual: Bool = false) {
        self.holdsAt = holdsAt
        self.isMultilingual = isMultilingual
    }

    func logit(of text: String, for question: String) -> Float {
        if let holdsAt, text.hasPrefix(holdsAt) {
            onHold.yield()
            _ = gate.wait(timeout: .now() + 60)
        }
        seen.withLock { $0.append(text) }
        return Float(text.filter { $0.isNumber || $0 == "-" }) ?? .nan
    }
}

/// The effects of a reranker on recall, and the behaviour that it must not change.
@Suite struct RerankingTests {
    /// A longer title has a lower keyword rank and a higher number.
    private static let titles = (1...6).map { "sea \($0)" + String(repeating: " x", count: $0 - 1) }
    private static let recall = "GET recall?context=sea&namespace=ops"

    private static func run(
        _ reranker: NumberReranker = NumberReranker(), multilingual: NumberReranker? = nil,
        _ change: (inout RerankingService.Options) -> Void = { _ in },
        body: (KeyedNode) async throws -> Void
    ) async throws {
        var options = RerankingService.Options()
        options.budgetMilliseconds = 60_000
        options.isOptional = false
        change(&options)
        let reranking = RerankingService(reranker, multilingual: multilingual, options: options)
        var node = try KeyedNode()
        node.api = MemoryAPI(MemoryOperations(service: node.service, reranking: reranking))
        await node.expect(201, "POST " + KeyedNode.keys, KeyedNode.body("root", "admin:**"), by: nil)
        await node.grant("a", "read:ops")
        for title in titles { await node.store(201, title, in: "ops", by: "root") }
        await node.store(201, "sea 9", in: "vault", by: "root")
        // Add filler rows, because a word that occurs in half of all rows has no weight in the keyword rank.
        for number in 0..<12 { await node.store(201, "hill \(number)", in: "other", by: "root") }
        try await body(node)
        reranker.gate.signal()
        try await reranking.stop()
    }

    /// Starts a recall with the key `a`.
    private static func start(_ query: String, on node: KeyedNode) -> Task<APIResponse, Never> {
        var request = APIRequest(
            method: "GET", path: "/api/v1/recall", rawQuery: query, headers: APIHeaders(node.headers))
        request.headers["x-api-key"] = "mneme_a"
        request.source = node.source
        return Task { [api = node.api, request] in await api.respond(to: request) }
    }

    private static func numbers(_ response: JSONValue) -> [Int] {
        response["memories"]?.arrayValue?.compactMap { Int($0["title"]?.stringValue?.filter(\.isNumber) ?? "") } ?? []
    }

    @Test func `reranking looks past the limit, touches only returned rows, and explains scores`() async throws {
        try await Self.run { node in
            await node.store(201, "sea 99 x x x x x x x", in: "ops", by: "root")
            let plain = await node.expect(
                200, Self.recall + "&limit=2&rerank=false&touch=false&explain=true", by: "root")
            #expect(Self.numbers(plain) == [1, 2] && plain["mode"] == "keyword")
            #expect(!plain.text.contains("rerank"))
            let response = await node.expect(200, Self.recall + "&limit=2&explain=true", by: "root")
            #expect(
                Self.numbers(response) == [99, 1] && response["mode"] == "keyword+rerank" && response["reranked"] == 7)
            let rows = try #require(response["memories"]?.arrayValue)
            #expect(node.service.touched == [rows.compactMap { $0["id"]?.stringValue }])
            let parts = try #require(rows[0]["explain"])
            #expect(parts["place_before"] == 7 && parts["logit"]?.doubleValue == 99)
            let sum = ["words", "meaning", "neighbours", "reranker"].reduce(0) { $0 + (parts[$1]?.doubleValue ?? 9) }
            #expect(abs(sum - (rows[0]["score"]?.doubleValue ?? 0)) < 0.001)
        }
    }

    @Test func `a correction takes the reranked place of the memory that it supersedes`() async throws {
        try await Self.run { node in
            let before = await node.expect(200, Self.recall + "&touch=false", by: "root")
            let old = before["memories"]?.arrayValue?.first?["id"]
            let line = "POST /api/v2/memories/\(old?.stringValue ?? "")/correct"
            let new = await node.expect(201, line, "{'content':'lake 0'}", by: "root")["id"]
            let rows = try #require(await node.expect(200, Self.recall, by: "root")["memories"]?.arrayValue)
            #expect(rows[0]["id"] == new && rows[0]["supersedes"] == old)
            #expect(rows.first { $0["id"] == old }?["superseded_by"] == new)
            #expect(node.service.touched.joined().contains(old?.stringValue ?? "") == false)
        }
    }

    @Test func `the token budget applies to the reranked order and counts tokens as before`() async throws {
        try await Self.run { node in
            await node.store(201, "sea 99 x x x x x x x", in: "ops", by: "root")
            let cut = await node.expect(200, Self.recall + "&budget_tokens=5", by: "root")
            #expect(Self.numbers(cut) == [99] && cut["tokens_used"] == 5)
            let rest = Self.numbers(await node.expect(200, Self.recall + "&budget_tokens=4", by: "root"))
            #expect(!rest.isEmpty && !rest.contains(99))
            let plain = await node.expect(200, Self.recall + "&rerank=false", by: "root")
            #expect(await node.expect(200, Self.recall, by: "root")["tokens_used"] == plain["tokens_used"])
        }
    }

    @Test func `the reranker reads only the top candidates that the key may see`() async throws {
        let reranker = NumberReranker()
        try await Self.run(reranker, { $0.candidates = 2 }) { node in
            let response = await node.expect(200, "GET recall?context=sea&explain=true", by: "a")
            #expect(Self.numbers(response).suffix(4) == [3, 4, 5, 6] && response["count"] == 6)
            #expect(reranker.seen.withLock { $0 } == ["sea 1 c", "sea 2 x c"])
            #expect(response["memories"]?.arrayValue?.last?["explain"]?["logit"] == JSONValue.null)
        }
    }

    @Test func `an unread candidate overtakes one that the reranker rejects, but not one that it prefers`() async throws
    {
        try await Self.run(NumberReranker(), { $0.candidates = 3 }) { node in
            for title in ["bay -9", "bay 5 x", "bay 4 x x", "bay 7 x x x"] {
                await node.store(201, title, in: "ops", by: "root")
            }
            #expect(Self.numbers(await node.expect(200, "GET recall?context=bay", by: "a")) == [5, 4, 7, 9])
        }
    }

    @Test(.timeLimit(.minutes(1)))
    func `a helper thread reads the other candidates while one is being read`() async throws {
        let reranker = NumberReranker(holdsAt: "sea 1")
        try await Self.run(reranker, { $0.helperThreads = 1 }) { node in
            let opener = Task {
                while reranker.seen.withLock({ $0.count }) < 5 { try await Task.sleep(for: .milliseconds(1)) }
                reranker.gate.signal()
            }
            defer { opener.cancel() }
            let response = await node.expect(200, Self.recall + "&explain=true", by: "a")
            let logits = response["memories"]?.arrayValue?.compactMap { $0["explain"]?["logit"]?.doubleValue }
            #expect(logits == Self.numbers(response).map(Double.init) && logits?.count == 6)
            #expect(reranker.seen.withLock { $0.last } == "sea 1 c")
        }
    }

    @Test(.timeLimit(.minutes(1)), arguments: [(499, "bay 1 c"), (500, "the bay 1 c")])
    func `a short budget reads condensed texts, and a long one whole texts`(budget: Int, text: String) async throws {
        let reranker = NumberReranker()
        try await Self.run(reranker, { $0.budgetMilliseconds = budget }) { node in
            await node.store(201, "the bay 1", in: "ops", by: "root")
            while reranker.seen.withLock({ $0.isEmpty }), !Task.isCancelled {
                await node.expect(200, "GET recall?context=bay", by: "a")
            }
            #expect(reranker.seen.withLock { $0.first } == text)
        }
    }

    @Test func `min_score gives the same hits and relevance with and without the reranker`() async throws {
        let reranker = NumberReranker()
        try await Self.run(reranker) { node in
            await node.store(201, "sea wall gate 0", in: "ops", by: "root")
            for reranks in [true, false] {
                let line = "GET recall?context=sea+wall+gate&min_score=0.33&rerank=\(reranks)"
                let rows = await node.expect(200, line, by: "a")["memories"]?.arrayValue
                #expect(rows?.map { $0["relevance"]?.doubleValue } == [0.9])
            }
            #expect(reranker.seen.withLock { $0.count } == 1)
        }
    }

    /// Stores conversation turns in `ops`, and returns the reranker's boost for each of them.
    private static func shares(_ turns: [(title: String, content: String)], _ question: String) async throws -> [Double]
    {
        var shares: [Double] = []
        try await run { node in
            for (title, content) in turns {
                let body = "{'title':'\(title)','content':'\(content)','namespace':'ops'}"
                await node.expect(201, "POST memories", body, by: "root")
            }
            let response = await node.expect(200, "POST recall", "{'context':'\(question)','explain':true}", by: "a")
            shares = turns.map { turn in
                let row = response["memories"]?.arrayValue?.first { $0["title"]?.stringValue == turn.title }
                return row?["explain"]?["reranker"]?.doubleValue ?? -1
            }
        }
        return shares
    }

    @Test func `a turn by the speaker named in the query is boosted, in the title or the content`() async throws {
        let inContent = [("a", "[May] Ana: boat Ben 0"), ("b", "[May] Ben: boat Ana 0")]
        let inTitle = [("Ana", "boat Ben 0"), ("Ben", "boat Ana 0")]
        for (turns, question) in [(inContent, "which boat has ben"), (inTitle, "Which boat has Ben?")] {
            let shares = try await Self.shares(turns, question)
            #expect(abs(shares[1] - shares[0] - 0.15) < 0.001, "\(question)")
        }
    }

    @Test func `a reranked hit keeps its conversation bonus`() async throws {
        try await Self.run { node in
            await node.expect(201, "POST memories", "{'title':'t','content':'Ana: boat 0'}", by: "root")
            for reranks in [true, false] {
                let line = "GET recall?context=Ana+boat&explain=true&rerank=\(reranks)"
                let parts = await node.expect(200, line, by: "root")["memories"]?.arrayValue?.first?["explain"]
                #expect(parts?["neighbours"]?.doubleValue == 0.15)
            }
        }
    }

    @Test func `speakers and questions are recognized in other scripts`() throws {
        func turn(_ content: String) -> Memory {
            Memory(
                id: content, tier: .long, namespace: "n", title: "t", content: content, tags: [], priority: 5,
                confidence: 1, source: "api", accessCount: 0, createdAt: "2026-01-01T00:00:00+00:00",
                updatedAt: "2026-01-01T00:00:00+00:00", lastAccessedAt: nil, expiresAt: nil, metadata: "{}", version: 1)
        }
        let turns = ["小明：你周末去了哪个城市？", "小红：杭州。", "İpek: Evet.", "Işıl: أين؟"].map(turn)
        let speakers = turns.map { ConversationTurns.soleSpeaker(of: $0.content) }
        for (question, speaker) in [("小红周末去了哪个城市？", 1), ("ipek ne dedi", 2), ("ışıl ne dedi", 3)] {
            #expect(
                ConversationTurns.areLikelyByNamedSpeaker(turns, speakers: speakers, in: question)
                    == turns.indices.map { $0 == speaker },
                "\(question)")
        }
        #expect(turns.map { ConversationTurns.isLikelyReply(turns[1], to: $0) } == [true, false, false, true])
    }

    @Test func `a default recall is reranked only if its order is in doubt`() async throws {
        try await Self.run(NumberReranker(), { $0.isOptional = true }) { node in
            for title in ["bay wall 1", "bay gate 9"] { await node.store(201, title, in: "ops", by: "root") }
            let line = "GET recall?touch=false&limit=1&context=bay"
            #expect(await node.expect(200, line, by: "a")["mode"] == "keyword+rerank")
            let plain = await node.expect(200, line + "+wall&rerank=false", by: "a")
            #expect(await node.expect(200, line + "+wall", by: "a") == plain)
            #expect(await node.expect(200, line + "+wall&explain=true", by: "a")["reranked"] == 0)
            #expect(await node.expect(200, line + "+wall&rerank=true", by: "a")["mode"] == "keyword+rerank")
        }
    }

    /// With one core, the second recall ends the reranking of the first, unless that has asked for it.
    @Test(.timeLimit(.minutes(1)), arguments: [(1, "", 2), (2, "", 7), (1, "&rerank=true", 7)])
    func `a default recall does not wait for a busy reranker`(cores: Int, option: String, read: Int) async throws {
        let reranker = NumberReranker(holdsAt: "sea 2")
        func configure(_ options: inout RerankingService.Options) {
            options.isOptional = true
            options.cores = cores
        }
        try await Self.run(reranker, configure) { node in
            await node.store(201, "sea 0", in: "ops", by: "root")
            let plain = await node.expect(200, Self.recall + "&touch=false&rerank=false", by: "a")
            let first = Self.start("context=sea&touch=false&explain=true" + option, on: node)
            for await _ in reranker.held { break }
            #expect(await node.expect(200, Self.recall + "&touch=false", by: "a") == plain)
            // The thread is still busy after the recall whose reranking was ended has returned.
            if read < 7 { _ = await first.value }
            #expect(await node.expect(200, Self.recall + "&touch=false", by: "a") == plain)
            reranker.gate.signal()
            let response = try await JSONValue.parse(first.value.body)
            #expect(response["reranked"] == .count(read))
        }
    }

    @Test(arguments: [nil, false] as [Bool?])
    func `the tier autonomous reranks unless the operator has said otherwise`(isDefault: Bool?) async throws {
        try await Self.run(NumberReranker(), { $0.isDefault = isDefault }) { node in
            for tier in ["semantic", "autonomous"] {
                let call = "'name':'memory_recall','arguments':{'context':'sea'}"
                let response = await node.rpc("tools/call", call, profile: "all&tier=\(tier)", by: "a")
                let isExpected = tier == "autonomous" && isDefault == nil
                #expect(response.text.contains("+rerank") == isExpected)
            }
        }
    }

    @Test func `the rerank parameter overrides the node's default in GET, POST and MCP`() async throws {
        try await Self.run(NumberReranker(), { $0.isDefault = false }) { node in
            #expect(await node.expect(200, Self.recall, by: "a")["mode"] == "keyword")
            #expect(await node.expect(200, Self.recall + "&rerank=true", by: "a")["mode"] == "keyword+rerank")
            #expect(
                await node.expect(200, "POST recall", "{'context':'sea','rerank':true}", by: "a")["mode"]
                    == "keyword+rerank")
            for reranks in [true, false] {
                let call = "'name':'memory_recall','arguments':{'context':'sea','rerank':\(reranks)}"
                #expect(await node.rpc("tools/call", call, by: "a").text.contains("keyword+rerank") == reranks)
            }
            await node.expect(400, Self.recall + "&rerank=perhaps", by: "a")
            await node.expect(400, Self.recall + "&rerank=true&ranking=compat", by: "a")
            let capabilities = await node.expect(200, "GET capabilities", by: "a")
            #expect(capabilities["features"]?["cross_encoder_reranking"] == true)
            #expect(capabilities["models"]?["cross_encoder"] == "numbers")
        }
    }

    @Test func `other rankings and unsupported scripts are not reranked by default`() async throws {
        try await Self.run { node in
            for more in [
                "'context':'sea','ranking':'compat'", "'context':'sea','ranking':'keyword'", "'context':'где это sea'",
            ] {
                #expect(await node.expect(200, "POST recall", "{\(more)}", by: "a")["mode"] == "keyword", "\(more)")
            }
        }
    }

    @Test func `a query in another script goes to the multilingual reranker`() async throws {
        let (english, multilingual) = (NumberReranker(), NumberReranker(isMultilingual: true))
        try await Self.run(english, multilingual: multilingual) { node in
            for (context, counts) in [("где это sea", [0, 6]), ("where is the sea", [6, 6])] {
                let response = await node.expect(200, "POST recall", "{'context':'\(context)'}", by: "a")
                #expect(response["mode"] == "keyword+rerank")
                #expect([english, multilingual].map { $0.seen.withLock { $0.count } } == counts)
            }
        }
    }

    @Test func `the MCP recall tool includes a snippet only on request`() async throws {
        try await Self.run { node in
            for quotes in [true, false] {
                let call = "'name':'memory_recall','arguments':{'context':'sea','snippet':\(quotes)}"
                #expect(await node.rpc("tools/call", call, by: "a").text.contains("snippet") == quotes)
            }
        }
    }

    @Test func `without a reranker, the rerank parameter changes nothing`() async throws {
        let node = try KeyedNode()
        await node.store(201, "sea", in: "ops", by: nil)
        let plain = await node.expect(200, Self.recall + "&explain=true", by: nil)
        #expect(await node.expect(200, Self.recall + "&explain=true&rerank=true", by: nil) == plain)
    }

    @Test func `recall returns at the time budget if the reranker hangs, and scoring stops`() async throws {
        let reranker = NumberReranker(holdsAt: "sea 1")
        try await Self.run(reranker, { $0.budgetMilliseconds = 20 }) { node in
            let plain = await node.expect(200, Self.recall + "&limit=3&rerank=false", by: "a")
            for _ in 0..<2 { #expect(await node.expect(200, Self.recall + "&limit=3", by: "a") == plain) }
        }
        #expect(reranker.seen.withLock { $0.count } <= 1)
    }

    @Test(.timeLimit(.minutes(1)))
    func `reranking does not block other recalls, and a key revoked meanwhile gets 401`() async throws {
        let reranker = NumberReranker(holdsAt: "sea 3")
        try await Self.run(reranker, { $0.waitingMax = 1 }) { node in
            let waiting = Self.start("context=sea", on: node)
            for await _ in reranker.held { break }
            #expect(await node.expect(200, Self.recall + "&touch=false", by: "root")["mode"] == "keyword")
            await node.expect(200, "DELETE " + KeyedNode.path("a"), by: "root")
            reranker.gate.signal()
            #expect(await waiting.value.status == 401 && node.service.touched.isEmpty)
        }
    }

    @Test func `a node starts without a reranker unless one is requested`() throws {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        func problem(_ open: ([String: String]) throws -> Any?, _ more: [String: String]) -> String {
            do {
                return try open(more.merging(["HOME": "/nowhere"]) { $1 }) == nil ? "none" : "opened"
            } catch {
                return "\(error)"
            }
        }
        let reranker = { try RerankerChoice().open(hasEmbedder: false, logger: logger, environment: $0) as Any? }
        #expect(problem(reranker, [:]) == "none" && problem(reranker, ["MNEME_RERANK": " OFF"]) == "none")
        #expect(problem(reranker, ["MNEME_RERANK": "request"]).contains("mneme model fetch ms-marco-MiniLM-L6-v2"))
        #expect(problem(reranker, ["MNEME_RERANK": "maybe"]).contains("on, request or off"))
        var named = RerankerChoice()
        named.directory = "mmarco-mMiniLMv2-L12-H384-v1"
        let byName = { try named.open(hasEmbedder: true, logger: logger, environment: $0) as Any? }
        #expect(problem(byName, [:]).contains("mneme model fetch mmarco-mMiniLMv2-L12-H384-v1"))
        let embedder = { try ModelChoice.automatic.open(logger: logger, environment: $0) as Any? }
        #expect(problem(embedder, ["MNEME_MODEL": "E5-small-v2"]).contains("mneme model fetch e5-small-v2"))
        #expect(
            problem(embedder, ["MNEME_MODEL": "ms-marco-MiniLM-L6-v2"]).contains(
                "the known models are all-MiniLM-L6-v2"))
    }
}
