import CSQLite
import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Testing

/// The command line with everyday input: local times, and files in the encodings that editors and other systems
/// produce.
@Suite(.serialized) struct InputFormatTests {
    private struct CLIFixture {
        let node: SingleNode
        let directory: TemporaryDirectory

        /// - Parameter input: The file to use as standard input.
        /// - Returns: The exit status and all output.
        func mneme(
            _ arguments: [String], zone: String = "UTC0", input: String = "/dev/null"
        ) async throws -> MnemeProcess.Result {
            try await MnemeProcess.run(
                [input] + arguments, shell: #"input=$1; shift; exec "$0" "$@" < "$input""#,
                environment: ["TZ": zone, "MNEME_ENDPOINTS": "\(node.client.endpoints[0])"], seconds: 30)
        }

        func write(_ name: String, _ bytes: [UInt8]) throws -> String {
            let path = directory.path + "/" + name
            try Data(bytes).write(to: URL(filePath: path))
            return path
        }
    }

    private static func run(_ body: (CLIFixture) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-ordinary-test")
        let node = try await SingleNode.start(
            data: directory.path + "/data", output: directory.path + "/node.log", ["--no-embeddings"])
        do {
            try await body(CLIFixture(node: node, directory: directory))
        } catch {
            await node.stop()
            throw error
        }
        await node.stop()
        try directory.remove()
    }

    @Test func `a git remote that is a local path yields a valid namespace`() async throws {
        try await ProcessFixture.run { fixture in
            try fixture.serve(1)
            try await fixture.store(through: 1)
            for (remote, name) in [("/srv/shop/.", "shop"), ("/srv/My Shop.git", "My-Shop"), ("..", "copy")] {
                let store = try fixture.mneme(
                    "store -T t -c c --endpoints \(fixture.http(1))",
                    before: "git init -q copy && cd copy && git config remote.origin.url '\(remote)' && exec")
                _ = await store.ended()
                #expect(store.text.contains("(ns=\(name))"), "\(store.text)")
            }
        }
    }

    /// Formats the time `seconds` from now in US Eastern Standard Time and appends `offset`, which may be empty.
    private static func newYork(_ seconds: Int64, offset: String) -> String {
        let now = Int64(Date().timeIntervalSince1970)
        var wall = time_t(now + seconds - 5 * 3_600)
        var parts = tm()
        gmtime_r(&wall, &parts)
        func two(_ number: Int32) -> String { number < 10 ? "0\(number)" : "\(number)" }
        return "\(parts.tm_year + 1900)-\(two(parts.tm_mon + 1))-\(two(parts.tm_mday))T\(two(parts.tm_hour)):"
            + "\(two(parts.tm_min)):\(two(parts.tm_sec))\(offset)"
    }

    @Test func `times without an offset are read in the local time zone`() async throws {
        try await Self.run { cli in
            // The zone has no daylight saving time, so the test behaves the same all year.
            let zone = "EST5"
            for (title, offset) in [("with", "-05:00"), ("without", "")] {
                let end = Self.newYork(7_200, offset: offset)
                let stored = try await cli.mneme(
                    ["store", "-T", title, "-c", "word", "-n", "n", "--expires-at", end, "--json"], zone: zone)
                #expect(stored.exit == .code(0), "\(stored.text)")
                let expiry = try JSONValue.parse(stored.text.trimmingCharacters(in: .newlines))["expires_at"]?
                    .stringValue
                #expect(expiry?.hasSuffix("+00:00") == true, "\(stored.text)")
            }
            func count(_ flags: [String]) async throws -> Int? {
                let listed = try await cli.mneme(["list", "-n", "n", "--json"] + flags, zone: zone)
                #expect(listed.exit == .code(0), "\(listed.text)")
                return try JSONValue.parse(listed.text.trimmingCharacters(in: .newlines))["count"]?.integerValue
            }
            let today = String(Self.newYork(0, offset: "").prefix(10))
            #expect(try await count([]) == 2)
            #expect(try await count(["--until", today]) == 2)
            #expect(try await count(["--since", today]) == 2)
            #expect(try await count(["--since", Self.newYork(-3_600, offset: "")]) == 2)
            #expect(try await count(["--since", Self.newYork(3_600, offset: "-05:00")]) == 0)
            #expect(try await count(["--until", Self.newYork(-3_600, offset: "")]) == 0)
            #expect(try await count(["--since", "", "--until", " "]) == 2)
            let refused = try await cli.mneme(["list", "--since", "07/24/2025"])
            #expect(refused.exit == .code(2) && refused.text.contains("2026-12-21 15:59"), "\(refused.text)")
        }
    }

    @Test func `Windows text files in UTF-16 or with a byte order mark are decoded before storing`() async throws {
        try await Self.run { cli in
            let text = "Grüße\r\naus Köln\r\n"
            let wide = ("\u{FEFF}" + text).utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
            for (title, bytes) in [("wide", wide), ("marked", [0xEF, 0xBB, 0xBF] + Array(text.utf8))] {
                let stored = try await cli.mneme(
                    ["store", "-T", title, "-c", "-", "-n", "n"], input: try cli.write(title, bytes))
                #expect(stored.exit == .code(0), "\(stored.text)")
            }
            let old = try await cli.mneme(
                ["store", "-T", "old", "-c", "-"], input: try cli.write("old", [0x47, 0x72, 0xFC, 0xDF, 0x65]))
            #expect(old.exit == .code(1) && old.text.contains("save it as UTF-8"), "\(old.text)")
            let page = try await cli.node.client.list(MemoryFilter(namespace: "n"))
            #expect(page.memories.count == 2)
            for memory in page.memories {
                #expect(memory.fields["content"]?.stringValue?.utf8.elementsEqual(text.utf8) == true)
            }
        }
    }

    private static func export(_ rows: [(id: String, title: String, content: String, time: String)]) -> String {
        let memories = rows.map { row in
            JSONValue.object(
                JSONObject([
                    ("id", .string(row.id)), ("tier", "long"), ("namespace", "faults"), ("title", .string(row.title)),
                    ("content", .string(row.content)), ("tags", .null), ("priority", .null), ("metadata", .null),
                    ("source", "import"), ("created_at", .string(row.time)), ("updated_at", .string(row.time)),
                ]))
        }
        return JSONObject([("memories", .array(memories)), ("links", [])]).text
    }

    @Test func `an export is imported in any common encoding, and the outcome is reported`() async throws {
        try await Self.run { cli in
            let text = Self.export([("m1", "Grüße", "first\r\nsecond", "2026-03-01 04:00:00-05:00")])
            let wide = ("\u{FEFF}" + text).utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
            let files: [(String, [UInt8], String)] = [
                ("mark.json", [0xEF, 0xBB, 0xBF] + Array(text.utf8), "created 1, replaced 0, unchanged 0, skipped 0"),
                ("wide.json", wide, "created 0, replaced 0, unchanged 1, skipped 0"),
                ("dos.json", Array((text + "\r\n").utf8), "created 0, replaced 0, unchanged 1, skipped 0"),
            ]
            for (name, bytes, words) in files {
                let imported = try await cli.mneme(["import", try cli.write(name, bytes)])
                #expect(imported.exit == .code(0) && imported.text.contains(words), "\(imported.text)")
            }
            let kept = try #require(try await cli.node.client.memory(id: "m1")).memory.fields
            #expect(kept["content"]?.stringValue?.utf8.elementsEqual("first\r\nsecond".utf8) == true)
            #expect(kept["created_at"] == "2026-03-01T09:00:00+00:00")
            _ = try await cli.node.client.delete(id: "m1")
            let again = try await cli.mneme(["import", cli.directory.path + "/mark.json"])
            #expect(again.text.contains("created 1, "), "\(again.text)")
            #expect(try await cli.node.client.memory(id: "m1") != nil)

            let two = Self.export([
                ("c1", "chat", "Monday", "2026-03-01T09:00:00Z"), ("c2", "chat", "Tuesday", "2026-03-02T09:00:00Z"),
            ])
            let twice = try await cli.mneme(["import", try cli.write("two.json", Array(two.utf8))])
            #expect(twice.text.contains("replaced 'chat' in faults (c1)"), "\(twice.text)")
            let old = try cli.write(
                "old.json", Array(Self.export([("c3", "chat", "Sunday", "2020-01-01T00:00:00Z")]).utf8))
            let older = try await cli.mneme(["import", old])
            #expect(older.text.contains("memory c1 already exists and is newer"), "\(older.text)")
            let forced = try await cli.mneme(["import", old, "--on-conflict", "replace"])
            #expect(forced.text.contains("created 0, replaced 1, "), "\(forced.text)")
            #expect(try await cli.mneme(["import", old, "--on-conflict", "ask"]).exit == .code(2))
        }
    }

    @Test func `import reads a database in a read-only directory, a later schema, and rows in the WAL`() async throws {
        try await Self.run { cli in
            func database(_ name: String, memories: Int, _ sql: String) throws -> String {
                let path = cli.directory.path + "/" + name
                try ImportTests.database(at: path, memories: memories)
                var opened: OpaquePointer?
                #expect(sqlite3_open(path, &opened) == SQLITE_OK)
                defer { sqlite3_close_v2(opened) }
                #expect(sqlite3_exec(opened, sql, nil, nil, nil) == SQLITE_OK)
                return path
            }
            // A directory in place of SQLite's shared-memory file simulates a read-only location. Permissions would not
            // work, because root can always write.
            let locked = try database(
                "locked.db", memories: 5, "UPDATE schema_version SET version = 20; PRAGMA journal_mode = WAL")
            try FileManager.default.createDirectory(atPath: locked + "-shm", withIntermediateDirectories: false)
            let alone = try await cli.mneme(["import", locked])
            #expect(alone.text.contains("created 5, "), "\(alone.text)")
            #expect(alone.text.contains("warning: \(locked)-wal does not exist"), "\(alone.text)")
            #expect(alone.text.contains("not imported: data that schema 20 adds to schema 16"), "\(alone.text)")

            // The newest row exists only in the write-ahead log, as in a copy of both files from a running server.
            let live = try database("live.db", memories: 5, "PRAGMA journal_mode = WAL")
            var writer: OpaquePointer?
            #expect(sqlite3_open(live, &writer) == SQLITE_OK)
            defer { sqlite3_close_v2(writer) }
            let sql = "UPDATE memories SET id = 'newest', title = 'newest', namespace = 'live' WHERE id = 'm4'"
            #expect(sqlite3_exec(writer, sql, nil, nil, nil) == SQLITE_OK)
            let copy = cli.directory.path + "/copy.db"
            for end in ["", "-wal"] { try FileManager.default.copyItem(atPath: live + end, toPath: copy + end) }
            try FileManager.default.createDirectory(atPath: copy + "-shm", withIntermediateDirectories: false)
            let whole = try await cli.mneme(["import", copy])
            #expect(whole.text.contains("created 1, ") && !whole.text.contains("warning"), "\(whole.text)")
            #expect(try await cli.node.client.memory(id: "newest") != nil)
        }
    }
}
