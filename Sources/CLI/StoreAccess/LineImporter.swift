import APICodec
import ClusterTools
import Foundation
import Import
import JSON
import Posix

/// Imports JSON Lines one batch at a time, and prints each new problem with its line as soon as it is known.
package struct LineImporter {
    private static let batchBytesMax = 4 << 20
    private static let otherNamesMax = 100

    private let store: StoreClient
    private let onConflict: String?
    private var importer: Importer
    private let progress: ProgressLine
    private var batch: [(row: JSONValue, line: Int, isNamed: Bool)] = []
    private var batchBytes = 0
    private var sentCount = 0
    private var counts = Importer.Counts()
    private var report = Importer.Report()
    private var errors = RepeatedMessages()
    /// The fields that went into the metadata of some row.
    private var otherNames = Set<String>()

    /// - Parameter onConflict: By default no memory is replaced, since a row without a date always looks newer.
    package init(_ store: StoreClient, onConflict: String?, skipsRemoved: Bool, progress: ProgressLine) {
        self.store = store
        self.onConflict = onConflict
        self.progress = progress
        importer = Importer(store.endpoints, onConflict: onConflict ?? "skip", options: store.options)
        importer.skipsRemoved = skipsRemoved
        importer.replacesRank = true
    }

    /// - Parameter defaultNamespace: Called at most once, for the first row that has no namespace.
    package mutating func run(
        _ lines: RecordReader, author: String, position: () -> (done: Int, total: Int),
        defaultNamespace: () async throws -> String
    ) async throws -> Importer.Report {
        var lines = lines
        var namespace: String?
        let now = Now.text
        while let value = nextValue(of: &lines) {
            let line = ImportedLine(value, author: author, now: now)
            guard accepts(line, number: lines.recordLine) else { continue }
            var row = line.row
            if row["namespace"] == nil, namespace == nil { namespace = try await defaultNamespace() }
            row["namespace"] = row["namespace"] ?? .optional(namespace)
            if row["id"] == nil {
                row["id"] = .string(UUID().uuidString.lowercased())
                row["has_generated_id"] = true
            }
            if row["created_at"] == .string(now) { row["has_generated_date"] = true }
            batch.append((.object(row), lines.recordLine, line.isNamed))
            batchBytes += value.string("content").utf8.count
            guard batch.count == Importer.rowsMax || batchBytes > Self.batchBytesMax else { continue }
            try await sendBatch()
            let (done, total) = position()
            progress.show(total > 0 ? "importing" : "\(sentCount) rows imported", done: done, of: total)
        }
        try await sendBatch()
        for line in errors.summary { progress.note("error: " + line) }
        report.counts = counts
        report.sent = [(ImportTable.memories.rawValue, sentCount)]
        return report
    }

    /// Reports the problems of a line, or else its fields that are new in the metadata.
    private mutating func accepts(_ line: ImportedLine, number: Int) -> Bool {
        let newNames = line.otherNames.filter { !otherNames.contains($0) }
        // Such a row would be shown to the readers of another namespace.
        let misspelled = newNames.filter { Spelling.nearest(to: $0.lowercased(), in: ["namespace"]) != nil }
        let problems = line.problems + misspelled.map { "unknown field '\($0)': did you mean namespace?" }
        guard problems.isEmpty else {
            fail(problems.joined(separator: "; "), line: number)
            return false
        }
        for name in newNames where otherNames.count < Self.otherNamesMax {
            otherNames.insert(name)
            let note = "the field '\(name.prefix(80))' goes into metadata"
            progress.note("note: " + note)
            report.add(note: note)
        }
        return true
    }

    private mutating func nextValue(of lines: inout RecordReader) -> JSONValue? {
        while true {
            do { return try lines.next() } catch { fail(error.description) }
        }
    }

    private mutating func sendBatch() async throws(ToolError) {
        let result = try await importer.run(export: ["memories": .array(batch.map(\.row))])
        report.memories += result.memories
        counts.add(result.counts ?? Importer.Counts())
        sentCount += batch.count
        report.broughtBack += result.broughtBack
        for warning in result.warnings { report.add(warning: warning) }
        // The node names a row by its id: at the start of an error, and in parentheses in a note.
        let rows = Dictionary(batch.map { ($0.row.string("id")[...], $0) }) { $1 }
        for error in result.errors {
            let id = error.prefix { $0 != ":" }
            if let row = rows[id] { fail(String(error.dropFirst(id.count + 2)), line: row.line) } else { fail(error) }
        }
        for note in result.notes {
            let row = note.split { "()".contains($0) }.compactMap { rows[$0] }.last
            let message = row.map { "line \($0.line): \(note)" } ?? note
            // A derived title shows that the store has had the row's text.
            if row?.isNamed == true, onConflict == nil, !note.hasPrefix(Importer.skippedOnRequest) {
                fail(message + ", with the same title or id. To keep both, change or remove the row's own")
            } else {
                progress.note(message)
                report.add(note: message)
            }
        }
        batch = []
        batchBytes = 0
    }

    private mutating func fail(_ problem: String, line: Int) {
        if errors.add(problem, line: line) { progress.note("error: line \(line): \(problem)") }
        report.add(error: "line \(line): \(problem)")
    }

    private mutating func fail(_ message: String) {
        progress.note("error: " + message)
        report.add(error: message)
    }
}
