import Client
import ClusterTools
import JSON
import Posix

/// Brings a v0.6.3 database or export into a cluster, batch by batch.
///
/// Each batch is one command whose idempotency key names the run and its place in it, so a retry takes effect once.
/// A new run has new keys and therefore restores what was deleted since. The import stops at the first failed batch.
public struct Importer: Sendable {
    public struct Report: Sendable {
        /// Here now as the file has them.
        public var memories = 0
        public var links = 0
        /// nil from nodes that do not say.
        public var counts: Counts?
        /// What was replaced or skipped, a line each.
        public var notes: [String] = []
        public var warnings: [String] = []
        /// Rows sent, by table.
        public var sent: [(table: String, rows: Int)] = []
        public var errors: [String] = []
        public var leftOut: [String] = []
        /// Memories that went into one that was there under another id.
        public var merged = 0
    }
    /// What became of the memories.
    public struct Counts: Hashable, Sendable {
        public var created = 0
        public var replaced = 0
        public var unchanged = 0
        public var skipped = 0
        public init(created: Int = 0, replaced: Int = 0, unchanged: Int = 0, skipped: Int = 0) {
            self.created = created
            self.replaced = replaced
            self.unchanged = unchanged
            self.skipped = skipped
        }
    }
    /// Where a row names a memory.
    private static let references = ["source_id", "target_id", "entity_id", "standard_id", "memory_id"]
    /// As many as a node takes. Each batch is a transaction, which rewrites a page of every index for nearly each row of
    /// a small one.
    private static let rowsMax = 1_000
    private static let bytesMax = 1 << 20
    /// A full disk is answered with 429 too, and waiting does not help there.
    private static let waitsMax = 3
    private static let waitSecondsMax = 120
    fileprivate static let linesMax = 1_000

    private let client: MemoryClient
    /// `newer`, `replace` or `skip`: which of two memories stays; nil: as the node has it.
    private let onConflict: String?

    /// - Parameter options: also say who imports, for namespaces with a policy.
    public init(_ endpoints: [Endpoint], onConflict: String? = nil, options: ClientOptions = ClientOptions()) {
        client = MemoryClient(endpoints: endpoints, options: options)
        self.onConflict = onConflict
    }

    /// - Parameter progress: table, rows sent so far, rows in all.
    public func run(
        path: String, progress: (String, Int, Int) -> Void
    ) async throws(ToolError) -> Report {
        try await run(try ImportFile.open(path), progress: progress)
    }

    /// The same for an export that is at hand.
    public func run(export: JSONValue) async throws(ToolError) -> Report {
        try await run(try JSONImportSource(export, path: "the export")) { _, _, _ in }
    }

    private func run(_ source: any ImportSource, progress: (String, Int, Int) -> Void) async throws(ToolError) -> Report
    {
        var source = source
        var report = Report(leftOut: source.leftOut)
        report.warnings = source.warnings
        var merged: [[UInt8]: String] = [:]
        let run = String(UInt64.random(in: 0...UInt64.max), radix: 16)
        for (table, total) in source.counts {
            var sent = 0
            while true {
                let rows = try source.next(table, limit: Self.rowsMax)
                if rows.isEmpty { break }
                for batch in Self.batches(Self.renamed(rows, merged)) {
                    let key = "import-\(run)-\(table.rawValue)-\(sent)"
                    for (id, into) in try await send(table, batch, key: key, &report) { merged[Array(id.utf8)] = into }
                    sent += batch.rowCount
                    progress(table.rawValue, sent, total)
                }
            }
            report.sent.append((table.rawValue, sent))
        }
        report.merged = merged.count
        return report
    }

    /// Rows that name a memory which lives on under another id name that one instead.
    private static func renamed(_ rows: [JSONValue], _ merged: [[UInt8]: String]) -> [JSONValue] {
        guard !merged.isEmpty else { return rows }
        return rows.map { row in
            guard var object = row.objectValue else { return row }
            for key in references {
                if let id = object[key]?.stringValue, let into = merged[Array(id.utf8)] { object[key] = .string(into) }
            }
            return .object(object)
        }
    }

    /// Rows as the body of one request.
    private struct Batch {
        var rowCount = 0
        /// Separated by commas.
        var rows: [UInt8] = []
    }

    /// No batch is larger than a request may be.
    private static func batches(_ rows: [JSONValue]) -> [Batch] {
        var batches: [Batch] = []
        var current = Batch()
        for row in rows {
            let bytes = row.encoded()
            if current.rowCount > 0, current.rows.count + bytes.count > bytesMax {
                batches.append(current)
                current = Batch()
            }
            if current.rowCount > 0 { current.rows.append(UInt8(ascii: ",")) }
            current.rows += bytes
            current.rowCount += 1
        }
        return current.rowCount == 0 ? batches : batches + [current]
    }

    /// A key may be limited to fewer bytes a second than an import sends. The node then says when to come back.
    private func sendWithinLimits(_ request: ClientRequest) async throws -> MemoryClient.Answer {
        var answer = try await client.send(request)
        for _ in 0..<Self.waitsMax where answer.response.status == 429 {
            guard let seconds = answer.response.header("retry-after").flatMap({ Int($0) }),
                (0...Self.waitSecondsMax).contains(seconds)
            else { break }
            try await Task.sleep(for: .seconds(seconds))
            answer = try await client.send(request)
        }
        return answer
    }

    /// - Returns: ids that live on under others.
    private func send(
        _ table: ImportTable, _ batch: Batch, key: String, _ report: inout Report
    ) async throws(ToolError) -> [(String, String)] {
        var body = Array(#"{"\#(table.rawValue)":["#.utf8) + batch.rows + "]".utf8
        if let onConflict { body += Array(#","on_conflict":"#.utf8) + JSONValue.string(onConflict).encoded() }
        body += "}".utf8
        let request = ClientRequest(method: "POST", target: "/cluster/v1/import", body: body, idempotencyKey: key)
        let answer: MemoryClient.Answer
        do {
            answer = try await sendWithinLimits(request)
        } catch {
            throw ToolError("the import stopped at a batch of \(table.rawValue): \(error); run it again to go on")
        }
        guard answer.response.status == 200 else {
            throw ToolError(
                "the import stopped: \(answer.endpoint) answers \(answer.response.status) to a batch of "
                    + "\(table.rawValue): \(answer.response.bodyText)")
        }
        do {
            let value = try JSONValue.parse(answer.response.bodyBytes)
            report.memories += value["imported"]?.integerValue ?? 0
            report.links += value["links"]?.integerValue ?? 0
            report.add(value)
            let errors = value["errors"]?.arrayValue?.compactMap(\.stringValue) ?? []
            report.errors += errors.prefix(max(0, Self.linesMax - report.errors.count))
            let merged = value["merged"]?.objectValue?.members ?? []
            return merged.compactMap { member in member.value.stringValue.map { (member.key, $0) } }
        } catch {
            throw ToolError("\(answer.endpoint) answers what is no JSON: \(error)")
        }
    }
}

extension Importer.Report {
    /// The counts and notes of one answer.
    fileprivate mutating func add(_ answer: JSONValue) {
        guard let created = answer["created"]?.integerValue else { return }
        var sum = counts ?? Importer.Counts()
        sum.created += created
        sum.replaced += answer["replaced"]?.integerValue ?? 0
        sum.unchanged += answer["unchanged"]?.integerValue ?? 0
        sum.skipped += answer["skipped"]?.integerValue ?? 0
        counts = sum
        let lines = answer["notes"]?.arrayValue?.compactMap(\.stringValue) ?? []
        notes += lines.prefix(max(0, Importer.linesMax - notes.count))
    }
}
