import Client
import ClusterTools
import JSON
import Posix

/// Imports a database or JSON export into a cluster in batches.
///
/// Each batch is one command whose idempotency key contains the run's id and the batch's offset, so a retry takes
/// effect once. A new run uses new keys and therefore restores rows that were deleted since. The import stops at the
/// first failed batch.
public struct Importer: Sendable {
    /// The totals and messages of one import.
    public struct Report: Sendable {
        /// The number of memories that the cluster now has as they are in the file.
        public var memories = 0
        public var links = 0
        /// The outcomes of the memories, or nil if there were none.
        public var counts: Counts?
        /// The outcomes of the records, or nil if there were none.
        public var records: Counts?
        /// One line for each row that was cleaned, replaced or skipped.
        public var notes: [String] = []
        public var warnings: [String] = []
        /// The ids of the memories that had been removed from the cluster, and are back.
        public var broughtBack: [String] = []
        /// Rows sent, by table.
        public var sent: [(table: String, rows: Int)] = []
        /// The first errors, of `errorCount` in all.
        public var errors: [String] = []
        public var errorCount = 0
        public var leftOut: [String] = []
        /// The number of memories that were merged into an existing memory with a different id.
        public var merged = 0

        package init(leftOut: [String] = []) { self.leftOut = leftOut }
    }
    /// The number of imported memories or records with each outcome.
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

        package mutating func add(_ other: Counts) {
            created += other.created
            replaced += other.replaced
            unchanged += other.unchanged
            skipped += other.skipped
        }
    }
    /// The most rows that a node accepts in one batch. Large batches are cheaper: each is one transaction, and a small
    /// one rewrites a page of every index for nearly every row.
    package static let rowsMax = 1_000
    private static let bytesMax = 1 << 20
    /// The number of retries after a 429. It is limited because a full disk also causes a 429, and waiting does not
    /// help then.
    private static let waitsMax = 3
    private static let waitSecondsMax = 120
    fileprivate static let linesMax = 1_000

    private let client: MemoryClient
    /// The conflict policy: `newer`, `replace` or `skip`. If nil, the node's default applies.
    private let onConflict: String?
    /// Whether to leave out what was deleted or archived in the cluster.
    public var skipsRemoved = false
    /// Whether to store the records that may have been erased in the cluster.
    public var takesAllRecords = false
    /// Whether the file is a backup of the same store. Only then are its subscriptions imported.
    public var restores = false
    /// Whether a row that wins also lowers priority and confidence.
    public var replacesRank = false
    /// The start of the node's note on a row that it left out, because it was removed.
    package static let skippedOnRequest = "skipped ("

    /// Creates an importer for the cluster at `endpoints`.
    /// - Parameters:
    ///   - onConflict: The policy for memories that already exist: `newer`, `replace` or `skip`.
    ///   - options: The client options. Namespace policies are checked against their agent id.
    public init(_ endpoints: [Endpoint], onConflict: String? = nil, options: ClientOptions = ClientOptions()) {
        client = MemoryClient(endpoints: endpoints, options: options)
        self.onConflict = onConflict
    }

    /// Imports the database or export at `path`.
    /// - Parameter progress: Called after each batch with the table, the rows sent so far and the table's total.
    public func run(
        path: String, progress: (String, Int, Int) -> Void
    ) async throws(ToolError) -> Report {
        guard case .tables(let source) = try ImportFile.open(path) else {
            throw ToolError("\(path) is neither a database nor a JSON export; `mneme import` takes JSON Lines")
        }
        return try await run(source, cleansRows: true, progress: progress)
    }

    /// Imports an export that is already parsed. Its rows are not cleaned, because the caller has chosen their names.
    public func run(export: JSONValue) async throws(ToolError) -> Report {
        try await run(try JSONImportSource(export, path: "the export"), cleansRows: false) { _, _, _ in }
    }

    package func run(
        _ source: any ImportSource, cleansRows: Bool, progress: (String, Int, Int) -> Void
    ) async throws(ToolError) -> Report {
        var source = source
        var report = Report(leftOut: source.leftOut)
        report.warnings = source.warnings
        var merged: [[UInt8]: String] = [:]
        var splitter = ImportSplitter(client)
        let run = String(UInt64.random(in: 0...UInt64.max), radix: 16)
        for (table, total) in source.counts {
            if table == .subscriptions, !restores {
                report.leftOut.append("\(total) subscriptions")
                continue
            }
            var sent = 0
            while true {
                var rows = try source.next(table, limit: Self.rowsMax)
                for index in rows.indices where cleansRows && source.mayBeUnvalidated(rows[index]) {
                    if let note = LegacyRow.clean(&rows[index]) { report.add(note: note) }
                }
                let version = Self.formatVersion(of: rows, in: table)
                if rows.isEmpty { break }
                let groups = try await splitter.split(Self.remapIDs(rows, merged), of: table, &report)
                for batch in groups.flatMap({ Self.batches($0.rows, for: $0.shard) }) {
                    let key = "import-\(run)-\(table.rawValue)-\(sent)"
                    for (id, into) in try await send(table, batch, version: version, key: key, &report) {
                        merged[Array(id.utf8)] = into
                        splitter.note(id, mergedInto: into)
                    }
                    sent += batch.rowCount
                    progress(table.rawValue, sent, total)
                }
            }
            report.sent.append((table.rawValue, sent))
        }
        report.merged = merged.count
        return report
    }

    /// Rewrites references to merged memories, so that they use the surviving id.
    private static func remapIDs(_ rows: [JSONValue], _ merged: [[UInt8]: String]) -> [JSONValue] {
        guard !merged.isEmpty else { return rows }
        return rows.map { row in
            guard var object = row.objectValue else { return row }
            for key in ImportSplitter.references {
                if let id = object[key]?.stringValue, let into = merged[Array(id.utf8)] { object[key] = .string(into) }
            }
            return .object(object)
        }
    }

    /// The encoded rows of one request.
    private struct Batch {
        var shard: String?
        var values: [JSONValue] = []
        /// The rows as JSON, separated by commas.
        var rows: [UInt8] = []

        var rowCount: Int { values.count }
    }

    /// Splits rows into batches of at most `bytesMax` bytes. A larger row gets a batch of its own.
    private static func batches(_ rows: [JSONValue], for shard: String?) -> [Batch] {
        var batches: [Batch] = []
        var current = Batch(shard: shard)
        for row in rows {
            let bytes = row.encoded()
            if current.rowCount > 0, current.rows.count + bytes.count > bytesMax {
                batches.append(current)
                current = Batch(shard: shard)
            }
            if current.rowCount > 0 { current.rows.append(UInt8(ascii: ",")) }
            current.rows += bytes
            current.values.append(row)
        }
        return current.rowCount == 0 ? batches : batches + [current]
    }

    /// Sends a request and honours `Retry-After`, because the API key's byte rate limit may be lower than the import's
    /// rate.
    private func sendWithinLimits(_ request: ClientRequest) async throws -> MemoryClient.Answer {
        var result = try await client.send(request)
        for _ in 0..<Self.waitsMax where result.response.status == 429 {
            guard let seconds = result.response.header("retry-after").flatMap({ Int($0) }),
                (0...Self.waitSecondsMax).contains(seconds)
            else { break }
            try await Task.sleep(for: .seconds(seconds))
            result = try await client.send(request)
        }
        return result
    }

    /// Returns the export format that makes an older node refuse the rows, if it would otherwise ignore or misread them.
    private static func formatVersion(of rows: [JSONValue], in table: ImportTable) -> Int? {
        if table == .subtreeRules { return 6 }
        guard table == .pending else { return table == .records ? 3 : nil }
        let waiting = rows.filter { $0["status"] == "pending" }.compactMap { $0["payload"] }
        return waiting.contains { $0["supersedes"] != nil || $0["archive_reason"] != nil } ? 5 : nil
    }

    /// Continues after a refused batch. One forbidden space refuses all records, so each space is then sent alone.
    private func sendAllowedRows(
        of batch: Batch, _ table: ImportTable, version: Int?, key: String, _ refusal: HTTPResponse,
        _ report: inout Report
    ) async throws(ToolError) {
        let spaces = Dictionary(grouping: table == .records ? batch.values : []) { $0["space"]?.text ?? "" }
        guard spaces.count > 1 else {
            return report.add(error: "\(batch.values.count) of \(table.rawValue): \(ErrorText.message(of: refusal))")
        }
        for (number, space) in spaces.sorted(by: { $0.key < $1.key }).enumerated() {
            for part in Self.batches(space.value, for: batch.shard) {
                _ = try await send(table, part, version: version, key: "\(key)-\(number)", &report)
            }
        }
    }

    /// Sends one batch and adds its result to `report`.
    /// - Returns: The id of each memory that was merged, with the id that it was merged into.
    private func send(
        _ table: ImportTable, _ batch: Batch, version: Int?, key: String, _ report: inout Report
    ) async throws(ToolError) -> [(String, String)] {
        var body = Array(#"{"\#(table.rawValue)":["#.utf8) + batch.rows + "]".utf8
        if let onConflict { body += Array(#","on_conflict":"#.utf8) + JSONValue.string(onConflict).encoded() }
        if replacesRank, table == .memories { body += #","replaces_rank":true"#.utf8 }
        if table == .subscriptions { body += #","restores":true"#.utf8 }
        if let version { body += #","format_version":\#(version)"#.utf8 }
        body += "}".utf8
        var query = QueryString()
        query.add("skip_removed", skipsRemoved ? "true" : nil)
        query.add("all_records", takesAllRecords ? "true" : nil)
        let request = ClientRequest(
            method: "POST", target: "/cluster/v1/import" + query.text,
            headers: batch.shard.map { [ClientRequest.Header("X-Mneme-Shard", $0)] } ?? [], body: body,
            idempotencyKey: key)
        let result: MemoryClient.Answer
        do {
            result = try await sendWithinLimits(request)
        } catch {
            throw ToolError("the import stopped at a batch of \(table.rawValue): \(error); run it again to continue")
        }
        // A key that may not write at all has been refused with the memories.
        if result.response.status == 403, table != .memories {
            try await sendAllowedRows(of: batch, table, version: version, key: key, result.response, &report)
            return []
        }
        guard result.response.status == 200 else {
            throw ToolError(
                """
                the import stopped: \(result.endpoint) returned status \(result.response.status) for a batch of \
                \(table.rawValue): \(result.response.bodyText)
                """
            )
        }
        let value: JSONValue
        do { value = try JSONValue.parse(result.response.bodyBytes) } catch {
            throw ToolError("\(result.endpoint) returned invalid JSON: \(error)")
        }
        report.add(value)
        let merged = value["merged"]?.objectValue?.members ?? []
        return merged.compactMap { member in member.value.stringValue.map { (member.key, $0) } }
    }
}

extension Importer.Report {
    package mutating func add(error: String) {
        errorCount += 1
        if errors.count < Importer.linesMax { errors.append(error) }
    }

    package mutating func add(note: String) { if notes.count < Importer.linesMax { notes.append(note) } }

    /// Each batch repeats the warnings about a place.
    package mutating func add(warning: String) {
        if warnings.count < Importer.linesMax, !warnings.contains(warning) { warnings.append(warning) }
    }

    /// Adds the counts and messages of one response.
    fileprivate mutating func add(_ result: JSONValue) {
        memories += result["imported"]?.integerValue ?? 0
        links += result["links"]?.integerValue ?? 0
        for error in result.texts("errors") { add(error: error) }
        for warning in result.texts("warnings") { add(warning: warning) }
        for row in result["brought_back"]?.arrayValue ?? [] {
            func text(_ key: String) -> String { row[key]?.stringValue ?? "" }
            broughtBack.append(text("id"))
            let removal = row["was"] == "archived" ? "forgotten or archived" : "deleted"
            let name = "'\(text("title"))' in \(text("namespace")) (\(text("id")))"
            add(warning: "brought back \(name), which was \(removal) here")
        }
        if let counted = result["records"] { records = Self.sum(records, counted) }
        guard result["created"] != nil else { return }
        counts = Self.sum(counts, result)
        for line in result["notes"]?.arrayValue?.compactMap(\.stringValue) ?? [] { add(note: line) }
    }

    private static func sum(_ earlier: Importer.Counts?, _ result: JSONValue) -> Importer.Counts {
        func count(_ key: String) -> Int { result[key]?.integerValue ?? 0 }
        var sum = Importer.Counts(
            created: count("created"), replaced: count("replaced"), unchanged: count("unchanged"),
            skipped: count("skipped"))
        if let earlier { sum.add(earlier) }
        return sum
    }
}
