import APICodec
import Client
import ClusterTools
import Foundation
import JSON
import MCP
import PersonalNode
import Posix
import StoreAccess

/// The `bench` command: times the seven operations for which v0.6.3 has latency budgets, on a temporary node.
///
/// Latencies are measured at the client, so they include the socket and, for writes, the sync of the log.
enum BenchCommand {
    static let command = Subcommand(
        "bench", "Check operation latencies against their budgets",
        [
            .option("iterations", nil, .unsigned, or: "200", help: "Number of timed calls per operation"),
            .option("warmup", nil, .unsigned, or: "20", help: "Number of untimed warm-up calls"),
            .option("baseline", nil, .path, help: "Output of an earlier --json run to compare with"),
            .option("regression-threshold", nil, .number, or: "10.0", help: "Allowed increase of p95, in percent"),
            .option("history", nil, .path, help: "Append the results to this file as a line of JSON"),
        ]
    ) { call in
        let iterations = call.count("iterations").clamped(1...100_000)
        let warmup = min(call.count("warmup"), 10_000)
        let earlier = try call["baseline"].map(baseline)
        let threshold = try call.number("regression-threshold") ?? 0
        let results = try await Scratch.run { directory in
            let node = call.host.personal.sibling(in: PersonalDirectory(path: directory))
            try NodeSettings.scratch.write(into: node.directory)
            let store = try await StoreClient(starting: node, options: ClientOptions(agentID: "bench", apiKey: nil))
            let results = try await Workload(store: store).results(iterations: iterations, warmup: warmup)
            try await node.stop(until: .now + StoreClient.startTimeout)
            return results
        }
        let compared = earlier.map { regressions(results, from: $0, percentMax: threshold.clamped(0...1_000)) }
        let run: JSONValue = ["iterations": .count(iterations), "results": .array(results), "warmup": .count(warmup)]
        call.print(
            block: call.wantsJSON
                ? run.adding("regressions", compared.map { .array($0) } ?? .null).pretty : text(results, compared))
        if let history = call["history"] {
            try Files.makeDirectories(Files.parent(history))
            try Files.append(run.adding("captured_at", .string(Now.text)).text + "\n", to: history)
            Console.error("bench: appended this run to \(history)")
        }
        if results.contains(where: { $0["status"] == "fail" }) {
            throw ToolError("bench: at least one operation exceeded its p95 budget by more than 10%")
        }
        if compared?.contains(where: { $0["regressed"] == true }) == true {
            throw ToolError("bench: at least one operation regressed by more than \(threshold)% against the baseline")
        }
    }

    private static func baseline(_ path: String) throws -> [JSONValue] {
        let bytes = try Input.bytes(of: path)
        // Invalid JSON and missing results need the same advice.
        guard let results = (try? JSONValue.parse(bytes))?["results"]?.arrayValue else {
            throw ToolError(
                "baseline \(path) has no results; make one with: ai-memory bench --json > \(path.shellWord)")
        }
        return results
    }

    private static func regressions(
        _ results: [JSONValue], from earlier: [JSONValue], percentMax: Double
    ) -> [JSONValue] {
        results.compactMap { result in
            guard
                let before = earlier.first(where: { $0["operation"] == result["operation"] })?["measured_p95_ms"]?
                    .doubleValue,
                let now = result["measured_p95_ms"]?.doubleValue
            else { return nil }
            let percent = before > 0 ? min((now - before) / before * 100, .greatestFiniteMagnitude) : 0
            return result.keeping("label", "measured_p95_ms", "operation").adding("baseline_p95_ms", .double(before))
                .adding("delta_pct", .double(percent)).adding("regressed", .bool(percent > percentMax))
                .adding("threshold_pct", .double(percentMax))
        }
    }

    private static func text(_ results: [JSONValue], _ compared: [JSONValue]?) -> String {
        func table(_ titles: [String], _ rows: [[String]]) -> String {
            var lines = Terminal.table(titles, rows, columns: Terminal.columns).split(separator: "\n").map(String.init)
            lines.insert(String(repeating: "─", count: lines.map(\.count).max() ?? 0), at: 1)
            return lines.joined(separator: "\n")
        }
        func cells(_ row: JSONValue, _ keys: [String], unit: String = " ms") -> [String] {
            keys.map { Console.fixed(row[$0]?.doubleValue ?? 0, decimals: 1) + unit }
        }
        let times = ["target_p95_ms", "measured_p95_ms", "measured_p50_ms", "measured_p99_ms"]
        let first = table(
            ["Operation", "Target (p95)", "Measured (p95)", "p50", "p99", "Status"],
            results.map { [$0.string("label")] + cells($0, times) + [$0.string("status").uppercased()] })
        guard let compared else { return first }
        let rows = compared.map { row -> [String] in
            let numbers = cells(row, ["baseline_p95_ms", "measured_p95_ms"]) + cells(row, ["delta_pct"], unit: "%")
            return [row.string("label")] + numbers + [row["regressed"] == true ? "REGRESSION" : "OK"]
        }
        return first + "\n\n" + table(["Operation", "Baseline (p95)", "Measured (p95)", "Delta", "Status"], rows)
    }
}

private struct Workload {
    private typealias Step = (
        name: String, label: String, budgetMilliseconds: Double, run: (Int) async throws -> JSONValue
    )
    private static let sources = 50

    let store: StoreClient

    func results(iterations: Int, warmup: Int) async throws -> [JSONValue] {
        try await fill()
        var results: [JSONValue] = []
        for step in steps {
            var times: [Double] = []
            for number in 0..<(warmup + iterations) {
                let start = ContinuousClock.now
                let response = try await step.run(number)
                if number >= warmup { times.append((.now - start) / .milliseconds(1)) }
                guard response["count"] != 0 else { throw ToolError("bench: \(step.name) found nothing") }
            }
            times.sort()
            results.append([
                "label": .string(step.label), "measured_p50_ms": .double(Self.percentile(0.5, times)),
                "measured_p95_ms": .double(Self.percentile(0.95, times)),
                "measured_p99_ms": .double(Self.percentile(0.99, times)), "operation": .string(step.name),
                "samples": .count(times.count), "target_p95_ms": .double(step.budgetMilliseconds),
                "status": Self.percentile(0.95, times) <= step.budgetMilliseconds * 1.1 ? "pass" : "fail",
            ])
        }
        return results
    }

    private static func percentile(_ share: Double, _ sorted: [Double]) -> Double {
        let rank = share * Double(sorted.count - 1)
        let low = sorted[Int(rank)]
        let high = sorted[Int(rank.rounded(.up))]
        return low + (high - low) * (rank - rank.rounded(.down))
    }

    private var steps: [Step] {
        func walk(_ kind: String, depth: Int, _ budget: Double) -> Step {
            (
                "kg_query_depth\(depth)", "memory_kg_query (depth=\(depth))", budget,
                { number in
                    try await store.send(
                        "POST", "/api/v1/kg/query",
                        ["max_depth": .count(depth), "source_id": .string("\(kind)-\(number % Self.sources)-0")])
                }
            )
        }
        return [
            (
                "store_no_embedding", "memory_store (no embedding)", 20,
                { try await store.send("POST", "/api/v1/memories", Self.note("new-\($0)", $0)) }
            ),
            (
                "search_fts", "memory_search (FTS5)", 100,
                { try await store.get("/api/v1/search", [("q", "topic\($0 % Self.sources)"), ("limit", "10")]) }
            ),
            (
                "recall_hot", "memory_recall (hot, depth=1)", 50,
                { try await store.get("/api/v1/recall", [("context", "note topic\($0 % Self.sources) group work")]) }
            ),
            walk("star", depth: 1, 100), walk("chain", depth: 3, 100), walk("chain", depth: 5, 250),
            (
                "kg_timeline", "memory_kg_timeline", 100,
                { try await store.get("/api/v1/kg/timeline", [("source_id", "star-\($0 % Self.sources)-0")]) }
            ),
        ]
    }

    private static func note(_ title: String, _ number: Int) -> JSONValue {
        [
            "title": .string(title), "tier": "long", "namespace": "bench", "priority": .count(number % 9 + 1),
            "content": .string(
                "note \(number) about topic\(number % sources) in group \(number % 10), kept for later work"),
        ]
    }

    /// Loads a test graph of stars with four links and chains with five.
    private func fill() async throws {
        var memories = [JSONValue]()
        var links = [JSONValue]()
        let now = JSONValue.string(Now.text)
        for source in 0..<Self.sources {
            for (kind, count) in [("star", 4), ("chain", 5)] {
                for index in 0...count {
                    let id = "\(kind)-\(source)-\(index)"
                    memories.append(
                        Self.note(id, source).adding("id", .string(id)).adding("created_at", now).adding(
                            "updated_at", now))
                    guard index > 0 else { continue }
                    let from = "\(kind)-\(source)-\(kind == "star" ? 0 : index - 1)"
                    links.append(["relation": "related_to", "source_id": .string(from), "target_id": .string(id)])
                }
            }
        }
        _ = try await store.importRows(["links": .array(links), "memories": .array(memories)])
    }
}
