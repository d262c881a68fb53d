import Logging
import Synchronization
import Testing

@testable import API
@testable import Client
@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// A request with `traceparent` logs one line that links its trace to a Raft log index. Malformed trace headers neither
/// fail the request nor corrupt the line.
struct TraceTests {
    private static let traceID = "7d1c0a55e3b94f2c8a6e41d09b37f5c2"
    private static let parent = "00-\(traceID)-5be1f07a93c2d846-01"

    private final class Lines: Sendable {
        let all = Mutex<[[String: String]]>([])
        func take() -> [[String: String]] { all.withLock { exchange(&$0, with: []) } }
    }

    private struct Recorder: LogHandler {
        let lines: Lines
        var metadata = Logger.Metadata()
        var logLevel = Logger.Level.info
        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }
        func log(event: LogEvent) { lines.all.withLock { $0.append((event.metadata ?? [:]).mapValues { "\($0)" }) } }
    }

    private let lines = Lines()
    private let log: TraceLog
    private let api: MemoryAPI

    init() throws {
        log = TraceLog(logger: Logger(label: "test") { [lines] _ in Recorder(lines: lines) }) { (7, 2) }
        api = MemoryAPI(MemoryOperations(service: try LocalService()), traces: log)
    }

    private func send(_ method: String, _ path: String, _ body: String = "", parent: String?) async -> APIResponse {
        var headers = APIHeaders([("content-type", "application/json")])
        headers["TraceParent"] = parent
        return await api.respond(to: APIRequest(method: method, path: path, headers: headers, body: Array(body.utf8)))
    }

    @Test func `a traced write and a traced read log their index`() async throws {
        let stored = await send("POST", "/api/v1/memories", #"{"title":"t","content":"c"}"#, parent: Self.parent)
        let index = try #require(stored.headers["x-mneme-applied-index"])
        var line = try #require(lines.take().first)
        #expect(line.removeValue(forKey: "duration_us") != nil)
        let expected: [String: String] = [
            "trace_id": Self.traceID, "parent_id": "5be1f07a93c2d846", "route": #""POST /api/v1/memories""#,
            "status": "201", "index": index, "term": "7", "leader": "2",
        ]
        #expect(line == expected)
        _ = await send("GET", "/api/v1/memories/secret-name", parent: Self.parent)
        line = try #require(lines.take().first)
        #expect(line["read_index"] == index && line["status"] == "404")
        #expect(!line.values.joined().contains("secret-name"))
    }

    @Test func `a traced MCP write logs its index`() async throws {
        let call = #"""
            {"jsonrpc":"2.0","id":1,"method":"tools/call",
             "params":{"name":"memory_store","arguments":{"title":"t","content":"c"}}}
            """#
        _ = await send("POST", "/mcp", call, parent: Self.parent)
        #expect(lines.take().first?["index"] != nil)
        let inMeta = call.replacing(#""name""#, with: #""_meta":{"traceparent":"\#(Self.parent)"},"name""#)
        _ = await send("POST", "/mcp", inMeta, parent: nil)
        #expect(lines.take().first?.values.contains(Self.traceID) == true)
    }

    @Test(
        arguments: [
            nil, "", String(parent.dropLast()) + "0", parent.uppercased(), parent + "-more", "ff" + parent.dropFirst(2),
            "00-\(String(repeating: "0", count: 32))-5be1f07a93c2d846-01", "00-\(traceID)-0000000000000000-01",
        ] as [String?])
    func `an unsampled or invalid traceparent is served without a log line`(parent: String?) async {
        #expect(await send("GET", "/api/v1/stats", parent: parent).status == 200)
        #expect(lines.take().isEmpty)
    }

    @Test func `a later traceparent version is parsed by its known fields, and two are ignored`() {
        let later = "cc" + Self.parent.dropFirst(2)
        #expect(TracedRequest(APIHeaders([("traceparent", later + "-more")]))?.traceID == Self.traceID)
        #expect(TracedRequest(APIHeaders([("traceparent", later + "more")])) == nil)
        #expect(TracedRequest(APIHeaders([("traceparent", Self.parent), ("traceparent", later)])) == nil)
    }

    @Test func `mutated trace headers yield only printable text of bounded length`() {
        let (random, letters) = (SeededRandom(), Array("0af-,= \t\n\"é\u{1B}"))
        func pick(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }
        for _ in 0..<500 {
            var parent = Array(Self.parent)
            parent[pick(parent.count)] = letters[pick(letters.count)]
            let state = String((0..<pick(3_000)).map { _ in letters[pick(pick(8) == 0 ? letters.count : 7)] })
            let trace = TracedRequest(APIHeaders([("traceparent", String(parent)), ("tracestate", state)]))
            let isValid = String(parent).wholeMatch(of: /[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}/) != nil
            #expect((trace != nil) == isValid)
            let kept = Array((trace?.state ?? "").utf8)
            #expect(kept.count <= 512 && kept.allSatisfy { (0x20..<0x7f).contains($0) })
        }
    }

    @Test func `several tracestate headers are joined and logged in quotes`() throws {
        let headers = [("traceparent", Self.parent), ("tracestate", "a=1 , ,b=\" status=200"), ("tracestate", "c=3")]
        log.write(try #require(TracedRequest(APIHeaders(headers))), .unknownPath, 404)
        #expect(lines.take().first?["tracestate"] == #""a=1,b=\" status=200,c=3""#)
    }

    @Test func `lines over the per-second limit are skipped and counted in the next line`() throws {
        let (trace, now) = (
            try #require(TracedRequest(APIHeaders([("traceparent", Self.parent)]))), ContinuousClock.now
        )
        for _ in 0..<TraceLog.linesPerSecondMax + 5 { log.write(trace, .unknownPath, 404, at: now + .seconds(10)) }
        #expect(lines.take().count == TraceLog.linesPerSecondMax)
        log.write(trace, .unknownPath, 404, at: now + .seconds(11))
        #expect(lines.take().first?["lines_skipped"] == "5")
    }

    @Test func `a client sends its task's trace headers and omits values that cannot be sent`() async throws {
        let client = MemoryClient(endpoints: [.default])
        let bytes = try await TraceHeaders.$current.withValue(TraceHeaders(parent: Self.parent + "\r\n", state: "a=é"))
        {
            try await client.prepared(ClientRequest(method: "GET", target: "/"), for: .default).encoded
        }
        let head = String(decoding: bytes.readableBytesView, as: UTF8.self)
        #expect(head.contains("\r\ntraceparent: \(Self.parent)\r\n") && !head.contains("tracestate"))
    }
}
