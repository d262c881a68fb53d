import Client
import ClusterTools
import JSON
import Posix

/// Measures the latency of each kind of API request on a store of a given size, with one client that sends one request
/// at a time to real nodes.
///
/// The request kinds and latency budgets are those that ai-memory v0.6.3 publishes for its in-process calls. Here each
/// call is an HTTP request, and each read is linearizable. The measurement writes its own data, so do not run it on a
/// cluster that is in use.
public struct APILatencyMeasurement: Sendable {
    /// The latency percentiles of one kind of request.
    public struct Row: Sendable {
        public var name: String
        public var p50Microseconds: UInt64
        public var p95Microseconds: UInt64
        public var p99Microseconds: UInt64
        /// The p95 and p99 budgets of v0.6.3 in milliseconds, or nil if it publishes none.
        public var budget: (p95: Int, p99: Int)?
    }
    private static let iterations = 200
    private static let warmups = 20
    private static let batch = 500
    private static let words = ["lantern", "harbour", "copper", "meadow", "signal", "orchard", "ledger", "glacier"]

    private let client: MemoryClient
    private let memories: Int

    /// - Parameter memories: The number of memories to store before measuring, from 1,000 to 1,000,000.
    public init(_ client: MemoryClient, memories: Int) throws(ToolError) {
        guard (1_000...1_000_000).contains(memories) else {
            throw ToolError("memories must be 1000 to 1000000 (got \(memories))")
        }
        self.client = client
        self.memories = memories
    }

    /// Fills the store and then measures each kind of request in turn.
    public func run(progress: (String) -> Void) async throws(ToolError) -> [Row] {
        try await fill(progress)
        var rows: [Row] = []
        for (name, budget, request) in requests {
            progress("measuring \(name)")
            rows.append(try await measure(name, budget, request))
        }
        rows.append(try await measureApprovals())
        return rows
    }

    /// Formats the results as a Markdown table.
    public static func table(_ rows: [Row], memories: Int) -> String {
        func milliseconds(_ value: UInt64) -> String {
            let hundredths = (value + 5) / 10
            return "\(hundredths / 100).\(hundredths % 100 < 10 ? "0" : "")\(hundredths % 100)"
        }
        var lines = [
            "| request, \(memories) memories | p50 ms | p95 ms | p99 ms | v0.6.3 allows p95 / p99 ms |",
            "|---|---:|---:|---:|---:|",
        ]
        for row in rows {
            let budget = row.budget.map { "\($0.p95) / \($0.p99)" } ?? "–"
            lines.append(
                "| \(row.name) | \(milliseconds(row.p50Microseconds)) | \(milliseconds(row.p95Microseconds)) "
                    + "| \(milliseconds(row.p99Microseconds)) | \(budget) |")
        }
        return lines.joined(separator: "\n")
    }

    // MARK: data

    /// Stores memories of about 80 bytes in 50 namespaces. The first ones are linked in stars of four links and chains
    /// of five links.
    private func fill(_ progress: (String) -> Void) async throws(ToolError) {
        for start in stride(from: 0, to: memories, by: Self.batch) {
            let rows = (start..<min(memories, start + Self.batch)).map(Self.memory)
            try await post("/api/v1/import", ["memories": .array(rows)])
            if start % 10_000 == 0 { progress("filling \(start) of \(memories)") }
        }
        var links: [JSONValue] = []
        for source in 0..<50 {
            for target in 0..<4 { links.append(Self.link(source, 50 + source * 4 + target, "related_to")) }
            for hop in 0..<5 { links.append(Self.link(250 + source * 6 + hop, 251 + source * 6 + hop, "derived_from")) }
        }
        try await post("/api/v1/import", ["memories": [], "links": .array(links)])
        try await post("/api/v1/namespaces/bench-governed/standard", ["governance": ["write": "approve"]])
    }

    private static func memory(_ number: Int) -> JSONValue {
        let time: JSONValue = "2026-01-01T00:00:00+00:00"
        let text =
            "memory \(number) about topic-\(number % 50) \(words[number % 8]) "
            + "\(words[number / 8 % 8]) of kind \(number % 10)"
        return [
            "access_count": 0, "confidence": 1.0, "content": .string(text), "created_at": time,
            "id": .string("bench-\(number)"), "metadata": [:], "namespace": .string("bench/n\(number % 50)"),
            "priority": .integer(Int64(number % 9 + 1)), "source": "api", "tags": ["bench"], "tier": "long",
            "title": .string("bench \(number)"), "updated_at": time,
        ]
    }

    private static func link(_ source: Int, _ target: Int, _ relation: String) -> JSONValue {
        [
            "created_at": "2026-01-01T00:00:00+00:00", "relation": .string(relation),
            "source_id": .string("bench-\(source)"), "target_id": .string("bench-\(target)"),
        ]
    }

    private func post(_ target: String, _ body: JSONValue) async throws(ToolError) {
        let response = try await send(ClientRequest(method: "POST", target: target, body: body.encoded()))
        guard (200..<300).contains(response.status) else {
            throw ToolError("\(target) returned \(response.status): \(response.bodyText)")
        }
    }

    // MARK: requests

    private typealias Entry = (name: String, budget: (p95: Int, p99: Int)?, request: @Sendable (Int) -> ClientRequest)

    private var requests: [Entry] {
        func get(_ target: @escaping @Sendable (Int) -> String) -> @Sendable (Int) -> ClientRequest {
            { ClientRequest(method: "GET", target: target($0)) }
        }
        func walk(_ depth: Int, _ source: @escaping @Sendable (Int) -> Int) -> @Sendable (Int) -> ClientRequest {
            {
                let body: JSONValue = [
                    "max_depth": .integer(Int64(depth)), "source_id": .string("bench-\(source($0))"),
                ]
                return ClientRequest(method: "POST", target: "/api/v1/kg/query", body: body.encoded())
            }
        }
        let words = Self.words
        return [
            (
                "store", (20, 50),
                {
                    let body: JSONValue = [
                        "content": .string("a new memory about topic-\($0 % 50)"), "namespace": "bench/new",
                        "tier": "long", "title": .string("new \($0)"),
                    ]
                    return ClientRequest(method: "POST", target: "/api/v1/memories", body: body.encoded())
                }
            ),
            ("get", nil, get { "/api/v1/memories/bench-\($0)" }),
            ("search", (100, 250), get { "/api/v1/search?q=topic-\($0 % 50)&limit=10" }),
            (
                "recall, keyword", (50, 150),
                get { "/api/v1/recall?context=\(words[$0 % 8])+\(words[($0 + 3) % 8])+topic-\($0 % 50)+kind&limit=10" }
            ),
            ("kg_query, depth 1", (100, 250), walk(1) { $0 % 50 }),
            ("kg_query, depth 3", (100, 250), walk(3) { 250 + $0 % 50 * 6 }),
            ("kg_query, depth 5", (250, 500), walk(5) { 250 + $0 % 50 * 6 }),
            ("kg_timeline", (100, 250), get { "/api/v1/kg/timeline?source_id=bench-\($0 % 50)" }),
            ("taxonomy", (100, 250), get { _ in "/api/v1/taxonomy" }),
            ("list", nil, get { "/api/v1/memories?namespace=bench/n\($0 % 50)&limit=20" }),
        ]
    }

    private func measure(
        _ name: String, _ budget: (p95: Int, p99: Int)?, _ request: @Sendable (Int) -> ClientRequest
    ) async throws(ToolError) -> Row {
        var histogram = LatencyHistogram()
        for number in 0..<Self.warmups + Self.iterations {
            let took = try await timed(request(number))
            if number >= Self.warmups { histogram.add(microseconds: took) }
        }
        return Self.row(name, budget, histogram)
    }

    /// Measures approvals. Each approves a write that was queued just before; the time to queue it is not counted.
    private func measureApprovals() async throws(ToolError) -> Row {
        var histogram = LatencyHistogram()
        for number in 0..<Self.warmups + Self.iterations {
            let body: JSONValue = [
                "content": "c", "namespace": "bench-governed", "title": .string("queued \(number)"),
            ]
            let queued = try await send(ClientRequest(method: "POST", target: "/api/v1/memories", body: body.encoded()))
            let pending: String?
            do {
                pending = try JSONValue.parse(queued.bodyBytes)["pending_id"]?.stringValue
            } catch {
                pending = nil
            }
            guard let pending else {
                throw ToolError("a write that needs approval returned \(queued.status) without a pending id")
            }
            let took = try await timed(ClientRequest(method: "POST", target: "/api/v1/pending/\(pending)/approve"))
            if number >= Self.warmups { histogram.add(microseconds: took) }
        }
        return Self.row("approve a pending store", nil, histogram)
    }

    private static func row(_ name: String, _ budget: (p95: Int, p99: Int)?, _ histogram: LatencyHistogram) -> Row {
        Row(
            name: name, p50Microseconds: histogram.microseconds(at: 0.5),
            p95Microseconds: histogram.microseconds(at: 0.95), p99Microseconds: histogram.microseconds(at: 0.99),
            budget: budget)
    }

    private func timed(_ request: ClientRequest) async throws(ToolError) -> UInt64 {
        let began = ContinuousClock.now
        let response = try await send(request)
        let took = (ContinuousClock.now - began).components
        guard (200..<300).contains(response.status) else {
            throw ToolError("\(request.target) returned \(response.status): \(response.bodyText)")
        }
        return UInt64(took.seconds) * 1_000_000 + UInt64(took.attoseconds / 1_000_000_000_000)
    }

    private func send(_ request: ClientRequest) async throws(ToolError) -> HTTPResponse {
        do throws(ClientError) {
            return try await client.sendOnce(request, to: 0, timeoutMilliseconds: 60_000).response
        } catch {
            throw ToolError("\(request.method) \(request.target): \(error)")
        }
    }
}
