import Client
import ClusterTools
import Foundation
import JSON

/// The steps of an evaluation: generate the set, load it into a node, and measure each mode.
///
/// Measuring one mode must not change the store on which the next mode is measured.
extension EvalCommand {
    struct GeneratedSet: Sendable {
        var set: LabelledSet
        var unanswerable: [Unanswerable]
        var fingerprint: String
        var summary: JSONObject
    }

    /// Generates the labelled set, prints its statistics and, with `--write`, saves it.
    func makeSet() throws -> GeneratedSet {
        guard let split = WordSplit(rawValue: split), let endDay = EvalCommand.day(until) else {
            throw EvalError("the arguments were not validated")
        }
        let sizes = SetGenerator.Sizes(
            memoriesMin: memories, queriesPerKind: questionsPerKind, conversations: conversations)
        let generator = SetGenerator(seed: seed, split: split, sizes: sizes, endDay: endDay)
        let product = try languages ? generator.multilingualSet() : generator.englishSet()
        var set = product.set
        if !languages {
            set.append(Corrections.labelled(endDay: endDay, Sampler(seed: seed ^ (1 << 63), split: split)))
        }
        // The fingerprint excludes the diary, which depends on the current date.
        let fingerprint = set.fingerprint
        let today = Int(Date().timeIntervalSince1970) / CalendarTime.secondsPerDay
        // The diary uses a different seed, because the same seed would repeat the ids of other memories.
        if !languages { set.append(Diary.labelled(today: today, Sampler(seed: ~seed, split: split))) }
        let asked = kindList
        set.queries.removeAll { !asked.contains($0.kind) }
        let namespaces = Set(set.memories.map(\.namespace)).count
        print(
            "set: seed \(seed), words \(split.rawValue), \(set.memories.count) memories in \(namespaces) namespaces, "
                + "\(set.queries.count) questions, fingerprint \(fingerprint)")
        var table = TextTable([
            ("kind", .left), ("questions", .right), ("sound", .right), ("whole store", .right), ("evidence", .right),
        ])
        var counts = JSONObject()
        for kind in QueryKind.allCases {
            let questions = set.queries(of: kind)
            if questions.isEmpty { continue }
            counts[kind.rawValue] = .integer(Int64(questions.count))
            let evidence = Double(questions.map(\.relevant.count).reduce(0, +)) / Double(max(1, questions.count))
            table.add([
                kind.rawValue, "\(questions.count)", "\(product.candidates[kind] ?? questions.count)",
                "\(questions.filter { $0.namespace == nil }.count)", String(format: "%.2f", evidence),
            ])
        }
        print(table.text)
        for (reason, count) in product.dropped.sorted(by: { $0.key < $1.key }) {
            print("left out: \(count) x \(reason)")
        }
        if let write { try Data(set.bytes).write(to: URL(fileURLWithPath: write)) }
        var summary = JSONObject()
        summary["seed"] = .string("\(seed)")
        summary["split"] = .string(split.rawValue)
        summary["until"] = .string(until)
        summary["memories"] = .integer(Int64(set.memories.count))
        summary["questions"] = .object(counts)
        let unanswerable = Unanswerable.questions(for: set, Sampler(seed: seed ^ (1 << 62), split: split))
        return GeneratedSet(set: set, unanswerable: unanswerable, fingerprint: fingerprint, summary: summary)
    }

    /// Evaluates the node at `--endpoint`, or nodes that it starts with `--serve`.
    func evaluate(_ made: GeneratedSet) async throws {
        var report: EvalReport
        if let endpoint {
            report = try await evaluate(made, at: Endpoint(parsing: endpoint))
        } else {
            report = try await withNodes(1) { try await evaluate(made, at: $0[0].endpoint, served: $0[0]) }
        }
        if shards > 1 {
            let fleet = try await withNodes(shards) { try await FleetComparison($0, made.set, against: report.before) }
            print("\n" + fleet.text)
            report.fleet = fleet
        }
        if let json {
            let document = JSONValue.object(report.json(set: made.summary)).encoded()
            try Data(document).write(to: URL(fileURLWithPath: json))
        }
        try report.fleet?.check()
    }

    /// Starts nodes, and stops them again even after an error.
    private func withNodes<Value>(_ count: Int, _ body: ([ServedNode]) async throws -> Value) async throws -> Value {
        guard let serve else { throw EvalError("the arguments were not validated") }
        var nodes: [ServedNode] = []
        let result: Result<Value, any Error>
        do {
            let flags = serveFlags.split(separator: " ").map(String.init)
            for _ in 0..<count { nodes.append(try await ServedNode.start(executable: serve, flags: flags)) }
            result = .success(try await body(nodes))
        } catch {
            result = .failure(error)
        }
        for node in nodes { try await node.stop() }
        return try result.get()
    }

    private func evaluate(
        _ made: GeneratedSet, at endpoint: Endpoint, served: ServedNode? = nil
    ) async throws -> EvalReport {
        let node = RecallNode(endpoint: endpoint, isPlain: plain, explains: explain)
        try await node.requireEmptyStore()
        if !plain, modeList.contains(where: \.reranks) { try await node.requireReranker() }
        try await node.load(made.set.memories)
        for (new, old) in made.set.corrections {
            try await node.client.link(from: new, to: old, relation: "supersedes")
        }
        try await node.waitForVectors()
        let measurement = Measurement(node: node, queries: made.set.queries, served: served)
        if let query = made.set.queries.first, let mode = modeList.first,
            try await !node.preservesAccessCounts(query, mode: mode)
        {
            print("\nnote: this node counts measuring as use; compare modes in runs of their own (--modes NAME)")
        }
        let machine = try served?.machine()
        print("\nprocessor: \(machine ?? "that of the node at \(endpoint)")")
        print("\nbefore use" + (modeList.contains(where: \.usesNodeSettings) ? "; settings is the node's default" : ""))
        let before = try await measureAll(measurement)
        var report = EvalReport(fingerprint: made.fingerprint, before: before, after: [], rounds: rounds)
        report.residentBytes = try await node.residentBytes()
        report.machine = machine
        if minScore > 0, !plain, !languages, let first = before.first, first.mode.ranking != "compat" {
            let result = try await measurement.measure(minScore: minScore, against: first, made.unanswerable)
            print("\n" + result.text)
            report.minScore = result
        }
        if languages { print("\n" + EvalReport.languages(before)) }
        if let first = before.first { print("\n" + EvalReport.worst(first, of: made.set)) }
        if let bytes = report.residentBytes {
            print("\nmemory of the node: \(bytes >> 20) MiB resident, models included")
        }
        if rounds > 0 {
            let mode = RecallMode(ranking: useMode)
            for _ in 0..<rounds { try await measurement.simulateUse(mode) }
            print("\nafter \(rounds) rounds of use (\(useMode))")
            report.after = try await measureAll(measurement)
            print("\n" + report.changes)
        }
        return report
    }

    private func measureAll(_ measurement: Measurement) async throws -> [ModeResult] {
        var results: [ModeResult] = []
        for mode in modeList {
            results.append(try await measurement.measure(mode))
        }
        print(EvalReport.summary(results) + "\n\n" + EvalReport.costs(results))
        if details || results.count == 1 {
            for result in results { print("\n" + EvalReport.details(result)) }
        }
        return results
    }
}
