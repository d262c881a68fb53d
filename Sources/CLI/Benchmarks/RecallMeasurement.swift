import Foundation
import MnemeStore

/// Measures recall latency in a store of a given size, and the time to open that store.
///
/// It excludes HTTP, consensus and query embedding, which are measured elsewhere and do not grow with the store. It
/// also reports how often the expected memory was found, because a fast query that finds nothing is worthless.
public struct RecallMeasurement: Sendable {
    /// The latency and hit rate of one kind of recall.
    public struct Row: Sendable {
        public var name: String
        /// The 50th, 95th and 99th percentile latencies in milliseconds.
        public var p50: Double
        public var p95: Double
        public var p99: Double
        /// The fraction of queries whose source memory was among the top ten results.
        public var foundShare: Double
    }

    /// The timings of filling the store.
    public struct FillResult: Sendable {
        public var applySeconds: Double
        /// The time from the first apply until the last vector was linked into the HNSW graph.
        public var linkedSeconds: Double
    }

    /// The timings, vector counts and memory use after opening the store.
    public struct OpenResult: Sendable {
        public var openSeconds: Double
        /// The duration of the first recall after the store was opened.
        public var firstRecallMilliseconds: Double
        public var vectors: Int
        /// The number of vectors that are not yet linked into the HNSW graph.
        public var unlinked: Int
        /// The process's resident anonymous memory and resident file-backed memory, in bytes.
        public var anonymousBytes: Int
        public var fileBytes: Int
    }

    /// `compat` ranking, which uses the formulas of ai-memory v0.6.3, visits every row that contains any query word.
    /// That is slow in a large store, so fewer queries are run with it.
    private static let compatQueriesMax = 50

    private let directory: String
    private let memories: SyntheticMemories
    private var options: StoreOptions

    /// - Parameter directory: The directory that holds the store.
    public init(directory: String, memories: Int) {
        self.directory = directory
        self.memories = SyntheticMemories(count: memories)
        options = StoreOptions()
        options.loadsTextsInBackground = true
        options.vectorModel = SyntheticMemories.model
    }

    /// Creates and fills the store. The directory must not exist yet.
    public func fill(progress: (String) -> Void) throws -> FillResult {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
        let store = try MemoryStore.open(directory: directory, options: options)
        defer { store.close() }
        let began = ContinuousClock.now
        _ = try store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        for start in stride(from: 0, to: memories.count, by: 256) {
            let batch = (start..<min(memories.count, start + 256)).map { number in
                LogCommand(index: UInt64(number) + 2, term: 1, command: CommandCodec.encode(memories.envelope(number)))
            }
            _ = try store.apply(batch)
            if start / 256 % 200 == 0 { progress("\(start + batch.count) of \(memories.count) memories applied") }
        }
        _ = try store.checkpoint()
        let applied = Self.seconds(since: began)
        // The graph is built only once a search wants it.
        _ = try recall(store, memories.query(-1)) { _ in }
        _ = try recall(store, memories.query(-1)) { $0.ranking = .vector }
        var lastReported = Int.max
        store.waitForVectors { report in
            if lastReported - report.unlinked > 50_000 {
                lastReported = report.unlinked
                progress("\(lastReported) vectors are still to be linked")
            }
            return report.unlinked == 0
        }
        return FillResult(applySeconds: applied, linkedSeconds: Self.seconds(since: began))
    }

    /// Opens the store and runs one recall. For accurate memory figures, the process should have done nothing else
    /// before.
    public func open() throws -> (store: MemoryStore, opening: OpenResult) {
        let began = ContinuousClock.now
        let store = try MemoryStore.open(directory: directory, options: options)
        let opened = Self.seconds(since: began)
        let recallBegan = ContinuousClock.now
        _ = try recall(store, memories.query(-1)) { _ in }
        let first = Self.seconds(since: recallBegan)
        let report = store.vectorReport()
        return (
            store,
            OpenResult(
                openSeconds: opened, firstRecallMilliseconds: first * 1_000, vectors: report.vectors,
                unlinked: report.unlinked, anonymousBytes: try Self.residentBytes("RssAnon"),
                fileBytes: try Self.residentBytes("RssFile"))
        )
    }

    /// Runs the same `count` queries sequentially with each kind of ranking.
    public func measureQueries(_ store: MemoryStore, count: Int) throws -> [Row] {
        let questions = (0..<count).map { memories.query($0) }
        func measure(
            _ name: String, countMax: Int = .max, _ set: (inout RecallQuery, SyntheticMemories.Query) -> Void
        ) throws -> Row {
            let questions = questions.prefix(countMax)
            var times: [Double] = []
            var found = 0
            for question in questions {
                let began = ContinuousClock.now
                let ids = try recall(store, question) { set(&$0, question) }
                times.append(Self.seconds(since: began) * 1_000)
                if ids.contains(question.id) { found += 1 }
            }
            times.sort()
            func at(_ share: Double) -> Double { times[min(times.count - 1, Int(Double(times.count) * share))] }
            return Row(
                name: name, p50: at(0.5), p95: at(0.95), p99: at(0.99), foundShare: Double(found) / Double(times.count))
        }
        return [
            try measure("default (words and meaning)") { _, _ in },
            try measure("default, one namespace of a hundred") { query, question in
                query.namespace = question.namespace
            },
            try measure("vector") { query, _ in query.ranking = .vector },
            try measure("keyword") { query, _ in query.ranking = .keyword },
            try measure("compat", countMax: Self.compatQueriesMax) { query, _ in query.ranking = .compat },
        ]
    }

    private func recall(
        _ store: MemoryStore, _ question: SyntheticMemories.Query, _ set: (inout RecallQuery) -> Void
    ) throws -> [String] {
        var query = RecallQuery(context: question.text, limit: 10)
        query.vector = question.vector
        set(&query)
        return try store.read { [query] (reader) throws(StoreError) in
            try reader.recall(query, now: SyntheticMemories.time).hits.map(\.memory.id)
        }
    }

    private static func seconds(since began: ContinuousClock.Instant) -> Double {
        let took = (ContinuousClock.now - began).components
        return Double(took.seconds) + Double(took.attoseconds) * 1e-18
    }

    /// Reads a memory size from Linux's /proc/self/status. Returns 0 if the file or the field is missing.
    private static func residentBytes(_ name: String) throws -> Int {
        let path = "/proc/self/status"
        guard FileManager.default.fileExists(atPath: path) else { return 0 }
        let text = try String(contentsOfFile: path, encoding: .utf8)
        for line in text.split(separator: "\n") where line.hasPrefix(name + ":") {
            return (line.split(whereSeparator: { " \t".contains($0) }).dropFirst().first.flatMap { Int($0) } ?? 0)
                * 1_024
        }
        return 0
    }
}
