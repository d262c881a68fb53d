// Shared helpers of the store tests: temporary directories, commands with defaults, and dumps of replicated rows.

import CSQLite
import Foundation
import TestFiles
import Testing

@testable import MnemeStore
@testable import StateMachine

extension Database {
    /// Opens a database on the real file system.
    convenience init(path: String, mode: Mode, cacheBytes: Int) throws(StoreError) {
        try self.init(path: path, files: PosixStoreFiles(), mode: mode, cacheBytes: cacheBytes)
    }
}

/// A store under test that records the commands applied through it in `log`.
final class TestStore {
    let directory: TestDirectory
    var options: StoreOptions
    var store: MemoryStore
    private(set) var log: [LogCommand] = []

    init(options: StoreOptions = StoreOptions(), directory: TestDirectory? = nil) throws {
        self.directory = try directory ?? TestDirectory()
        self.options = options
        self.store = try MemoryStore.open(directory: self.directory.path, options: options)
    }

    /// Creates a store at the highest feature level, which its entry 1 sets.
    static func readable(options: StoreOptions = StoreOptions()) throws -> TestStore {
        let test = try TestStore(options: options)
        test.log = [LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])]
        _ = try test.store.apply(test.log)
        return test
    }

    func reopen() throws {
        store.close()
        store = try MemoryStore.open(directory: directory.path, options: options)
    }

    func raise(to level: UInt16) throws {
        let index = store.applied().index + 1
        _ = try store.apply([LogCommand(index: index, term: 1, kind: .configuration(featureLevel: level), command: [1])]
        )
    }

    /// Applies commands as one batch.
    @discardableResult
    func apply(_ commands: [CommandEnvelope], term: UInt64 = 1, mayStayOpen: Bool = false) throws -> [Outcome] {
        let first = store.applied().index + 1
        let batch = commands.enumerated().map { offset, envelope in
            LogCommand(index: first + UInt64(offset), term: term, command: CommandCodec.encode(envelope))
        }
        log += batch
        return try store.apply(batch, mayStayOpen: mayStayOpen).map { try OutcomeCodec.decode($0) }
    }

    @discardableResult
    func apply(_ command: Command, at seconds: Int64 = 0, key: String? = nil) throws -> Outcome {
        let outcomes = try apply([envelope(command, at: seconds, key: key)])
        return try #require(outcomes.first)
    }

    func read<R>(_ body: (StoreReader) throws(StoreError) -> R) throws -> R { try store.read(body) }

    /// Looks at the rows that apply wrote at any level. `body` must need neither a cache nor a table of a later level.
    func inspect<R>(_ body: (StoreReader) throws(StoreError) -> R) throws -> R { try store.readAtAnyLevel(body) }

    func memory(_ id: String) throws -> Memory? {
        try inspect { reader throws(StoreError) in try reader.memory(id: id) }
    }

    func dump() throws -> [String] { try replicatedRows(store.applied(), directory: directory.path) }
}

let baseNanoseconds: Int64 = 1_767_225_600_000_000_000  // 2026-01-01T00:00:00Z

func envelope(_ command: Command, at seconds: Int64 = 0, key: String? = nil, request: UInt8 = 0) -> CommandEnvelope {
    CommandEnvelope(
        timeNanoseconds: baseNanoseconds + seconds * 1_000_000_000,
        idempotency: key.map { Idempotency(key: $0, requestDigest: [UInt8](repeating: request, count: 32)) },
        command: command)
}

func time(_ seconds: Int64) -> String { Timestamp.text(nanoseconds: baseNanoseconds + seconds * 1_000_000_000) }

func storing(
    _ id: String, title: String? = nil, content: String = "content", namespace: String = "global", tier: Tier = .mid,
    tags: [String] = [], priority: Int = 5, confidence: Double = 1, source: String = "api", at seconds: Int64 = 0,
    expiresAt: String? = nil, metadata: String = "{}"
) -> StoreCommand {
    StoreCommand(
        id: id, tier: tier, namespace: namespace, title: title ?? "title \(id)", content: content, tags: tags,
        priority: priority, confidence: confidence, source: source, at: time(seconds), expiresAt: expiresAt,
        metadata: metadata)
}

/// Returns every row of every replicated table as text, read through a separate connection.
func replicatedRows(_ applied: AppliedState, directory: String) throws -> [String] {
    let names = try FileManager.default.contentsOfDirectory(atPath: directory).filter { $0.hasPrefix("generation-") }
    let name = try #require(names.count == 1 ? names.first : nil, "one generation, found \(names)")
    let database = try Database(path: "\(directory)/\(name)/state.db", mode: .readOnly, cacheBytes: 1 << 20)
    var lines: [String] = []
    let tables = try database.integer("SELECT schema_version FROM meta") >= BaselineSchema.version
    let selects =
        [
            "SELECT * FROM meta", "SELECT * FROM memories ORDER BY row", "SELECT * FROM registers ORDER BY key",
            "SELECT * FROM sessions ORDER BY number", "SELECT * FROM configuration",
        ] + (tables ? Table.ofBaseline.map { "SELECT * FROM \($0.name) ORDER BY \($0.key)" } : [])
    for select in selects {
        var statement: OpaquePointer?
        #expect(sqlite3_prepare_v2(database.handle, select, -1, &statement, nil) == SQLITE_OK)
        defer { sqlite3_finalize(statement) }
        while sqlite3_step(statement) == SQLITE_ROW {
            var fields: [String] = []
            for column in 0..<sqlite3_column_count(statement) {
                let kind = sqlite3_column_type(statement, column)
                let bytes = sqlite3_column_blob(statement, column).map {
                    Array(UnsafeRawBufferPointer(start: $0, count: Int(sqlite3_column_bytes(statement, column))))
                }
                fields.append("\(kind):" + (bytes ?? []).map { String($0, radix: 16) }.joined(separator: "."))
            }
            lines.append(select.prefix(20) + fields.joined(separator: "|"))
        }
    }
    return lines
}

/// Runs FTS5's integrity check, which compares the index with its source rows, and SQLite's own integrity check.
func checkFullText(directory: String) throws {
    let names = try FileManager.default.contentsOfDirectory(atPath: directory).filter { $0.hasPrefix("generation-") }
    for name in names {
        let database = try Database(path: "\(directory)/\(name)/state.db", mode: .readWrite, cacheBytes: 1 << 20)
        database.schemaVersion = try Meta.read(database).schemaVersion
        #expect(try database.rollingBack(database.textIndexProblems) == [])
        #expect(try database.text("PRAGMA integrity_check") == "ok")
    }
}

/// Returns the number of VM instructions that SQLite has run on this connection since the last call.
func takeSteps(_ database: Database) -> Int {
    var steps = 0
    var next: OpaquePointer? = sqlite3_next_stmt(database.handle, nil)
    while let statement = next {
        steps += Int(sqlite3_stmt_status(statement, SQLITE_STMTSTATUS_VM_STEP, 1))
        next = sqlite3_next_stmt(database.handle, statement)
    }
    return steps
}

/// Returns a different tag that the in-memory tag filter cannot distinguish from `tag`.
func collidingTag(_ tag: String) throws -> String {
    let bits = RowDirectory.tagBits(tag)
    return try #require((0..<2_000_000).lazy.map { "tag\($0)" }.first { RowDirectory.tagBits($0) & bits == bits })
}
