import CSQLite
import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Testing

/// The command line with what people bring: clocks of their zone, files as their editors and machines saved them.
@Suite(.serialized) struct OrdinaryInputTests {
    private struct Desk {
        let node: SingleNode
        let directory: TemporaryDirectory

        /// - Parameter input: a file for its standard input.
        /// - Returns: exit and all that was printed.
        func mneme(
            _ arguments: [String], zone: String = "UTC0", input: String = "/dev/null"
        ) async throws -> (exit: ChildExit?, text: String) {
            let output = directory.path + "/\(UUID().uuidString).log"
            let child = try ChildProcess(
                executable: "/bin/sh",
                arguments: ["-c", "input=$1; shift; exec \"$0\" \"$@\" < \"$input\"", RealCluster.executable, input]
                    + arguments,
                outputPath: output,
                environment: ["TZ": zone, "MNEME_ENDPOINTS": "\(node.client.endpoints[0])"])
            let exit = await child.exited(within: .seconds(30))
            if exit == nil { child.send(SIGKILL) }
            return (exit, try String(contentsOfFile: output, encoding: .utf8))
        }

        func write(_ name: String, _ bytes: [UInt8]) throws -> String {
            let path = directory.path + "/" + name
            try Data(bytes).write(to: URL(filePath: path))
            return path
        }
    }

    private static func run(_ body: (Desk) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-ordinary-test")
        let node = try await SingleNode.start(
            data: directory.path + "/data", output: directory.path + "/node.log", ["--no-embeddings"])
        do {
            try await untilCounted(node)
            try await body(Desk(node: node, directory: directory))
        } catch {
            await node.stop()
            throw error
        }
        await node.stop()
        try directory.remove()
    }

    /// A group of one raises its feature level a moment after it serves; from then on imports are counted.
    private static func untilCounted(_ node: SingleNode) async throws {
        let deadline = ContinuousClock.now + .seconds(20)
        while ContinuousClock.now < deadline {
            let answer = try await node.client.send(
                ClientRequest(
                    method: "POST", target: "/cluster/v1/import", body: Array("{}".utf8),
                    idempotencyKey: UUID().uuidString))
            if try JSONValue.parse(answer.response.bodyBytes)["created"] != nil { return }
            try await Task.sleep(for: .milliseconds(50))
        }
        Issue.record("the node did not raise its feature level")
    }

    @Test func `a remote on the same machine gives a namespace that is accepted`() async throws {
        try await Yard.run { yard in
            try yard.serve(1)
            try await yard.store(through: 1)
            for (remote, name) in [("/srv/shop/.", "shop"), ("/srv/My Shop.git", "My-Shop"), ("..", "copy")] {
                let store = try yard.mneme(
                    "store -T t -c c --endpoints \(yard.http(1))",
                    before: "git init -q copy && cd copy && git config remote.origin.url '\(remote)' && exec")
                _ = await store.ended()
                #expect(store.text.contains("(ns=\(name))"), "\(store.text)")
            }
        }
    }

    /// What a clock in New York shows in winter, seconds from now; with its offset or without.
    private static func newYork(_ seconds: Int64, offset: String) -> String {
        let now = Int64(Date().timeIntervalSince1970)
        var wall = time_t(now + seconds - 5 * 3_600)
        var parts = tm()
        gmtime_r(&wall, &parts)
        func two(_ number: Int32) -> String { number < 10 ? "0\(number)" : "\(number)" }
        return "\(parts.tm_year + 1900)-\(two(parts.tm_mon + 1))-\(two(parts.tm_mday))T\(two(parts.tm_hour)):"
            + "\(two(parts.tm_min)):\(two(parts.tm_sec))\(offset)"
    }

    @Test func `times mean what the clock on the wall shows`() async throws {
        try await Self.run { desk in
            // A zone without summer time, so that the test means the same all year.
            let zone = "EST5"
            for (title, offset) in [("with", "-05:00"), ("without", "")] {
                let end = Self.newYork(7_200, offset: offset)
                let stored = try await desk.mneme(
                    ["store", "-T", title, "-c", "word", "-n", "n", "--expires-at", end, "--json"], zone: zone)
                #expect(stored.exit == .code(0), "\(stored.text)")
                let expiry = try JSONValue.parse(stored.text.trimmingCharacters(in: .newlines))["expires_at"]?
                    .stringValue
                #expect(expiry?.hasSuffix("+00:00") == true, "\(stored.text)")
            }
            func count(_ flags: [String]) async throws -> Int? {
                let listed = try await desk.mneme(["list", "-n", "n", "--json"] + flags, zone: zone)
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
            let refused = try await desk.mneme(["list", "--since", "07/24/2025"])
            #expect(refused.exit == .code(2) && refused.text.contains("2026-12-21 15:59"), "\(refused.text)")
        }
    }

    @Test func `a file of Windows is stored as the text that it is`() async throws {
        try await Self.run { desk in
            let text = "Grüße\r\naus Köln\r\n"
            let wide = ("\u{FEFF}" + text).utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
            for (title, bytes) in [("wide", wide), ("marked", [0xEF, 0xBB, 0xBF] + Array(text.utf8))] {
                let stored = try await desk.mneme(
                    ["store", "-T", title, "-c", "-", "-n", "n"], input: try desk.write(title, bytes))
                #expect(stored.exit == .code(0), "\(stored.text)")
            }
            let old = try await desk.mneme(
                ["store", "-T", "old", "-c", "-"], input: try desk.write("old", [0x47, 0x72, 0xFC, 0xDF, 0x65]))
            #expect(old.exit == .code(1) && old.text.contains("save it as UTF-8"), "\(old.text)")
            let page = try await desk.node.client.list(MemoryFilter(namespace: "n"))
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

    @Test func `an export is read however it was saved, and what became of it is said`() async throws {
        try await Self.run { desk in
            let text = Self.export([("m1", "Grüße", "first\r\nsecond", "2026-03-01 04:00:00-05:00")])
            let wide = ("\u{FEFF}" + text).utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
            let files: [(String, [UInt8], String)] = [
                ("mark.json", [0xEF, 0xBB, 0xBF] + Array(text.utf8), "created 1, replaced 0, unchanged 0, skipped 0"),
                ("wide.json", wide, "created 0, replaced 0, unchanged 1, skipped 0"),
                ("dos.json", Array((text + "\r\n").utf8), "created 0, replaced 0, unchanged 1, skipped 0"),
            ]
            for (name, bytes, words) in files {
                let imported = try await desk.mneme(["import", try desk.write(name, bytes)])
                #expect(imported.exit == .code(0) && imported.text.contains(words), "\(imported.text)")
            }
            let kept = try #require(try await desk.node.client.memory(id: "m1")).memory.fields
            #expect(kept["content"]?.stringValue?.utf8.elementsEqual("first\r\nsecond".utf8) == true)
            #expect(kept["created_at"] == "2026-03-01T09:00:00+00:00")
            _ = try await desk.node.client.delete(id: "m1")
            let again = try await desk.mneme(["import", desk.directory.path + "/mark.json"])
            #expect(again.text.contains("created 1, "), "\(again.text)")
            #expect(try await desk.node.client.memory(id: "m1") != nil)

            let two = Self.export([
                ("c1", "chat", "Monday", "2026-03-01T09:00:00Z"), ("c2", "chat", "Tuesday", "2026-03-02T09:00:00Z"),
            ])
            let twice = try await desk.mneme(["import", try desk.write("two.json", Array(two.utf8))])
            #expect(twice.text.contains("replaced 'chat' in faults (c1)"), "\(twice.text)")
            let old = try desk.write(
                "old.json", Array(Self.export([("c3", "chat", "Sunday", "2020-01-01T00:00:00Z")]).utf8))
            let older = try await desk.mneme(["import", old])
            #expect(older.text.contains("memory c1 already exists and is newer"), "\(older.text)")
            let forced = try await desk.mneme(["import", old, "--on-conflict", "replace"])
            #expect(forced.text.contains("created 0, replaced 1, "), "\(forced.text)")
            #expect(try await desk.mneme(["import", old, "--on-conflict", "ask"]).exit == .code(2))
        }
    }

    @Test func `a database is read where nothing can be written, of later releases too, and with its newest rows`()
        async throws
    {
        try await Self.run { desk in
            func database(_ name: String, memories: Int, _ sql: String) throws -> String {
                let path = desk.directory.path + "/" + name
                try ImportTests.database(at: path, memories: memories)
                var opened: OpaquePointer?
                #expect(sqlite3_open(path, &opened) == SQLITE_OK)
                defer { sqlite3_close_v2(opened) }
                #expect(sqlite3_exec(opened, sql, nil, nil, nil) == SQLITE_OK)
                return path
            }
            // A directory in the place of SQLite's shared memory stands for one that cannot be written, which root
            // always can.
            let locked = try database(
                "locked.db", memories: 5, "UPDATE schema_version SET version = 20; PRAGMA journal_mode = WAL")
            try FileManager.default.createDirectory(atPath: locked + "-shm", withIntermediateDirectories: false)
            let alone = try await desk.mneme(["import", locked])
            #expect(alone.text.contains("created 5, "), "\(alone.text)")
            #expect(alone.text.contains("warning: there is no \(locked)-wal"), "\(alone.text)")
            #expect(alone.text.contains("not taken over: what schema 20 has beyond 16"), "\(alone.text)")

            // The newest row is in the write-ahead file alone, as in a copy of both files of a running server.
            let live = try database("live.db", memories: 5, "PRAGMA journal_mode = WAL")
            var writer: OpaquePointer?
            #expect(sqlite3_open(live, &writer) == SQLITE_OK)
            defer { sqlite3_close_v2(writer) }
            let sql = "UPDATE memories SET id = 'newest', title = 'newest', namespace = 'live' WHERE id = 'm4'"
            #expect(sqlite3_exec(writer, sql, nil, nil, nil) == SQLITE_OK)
            let copy = desk.directory.path + "/copy.db"
            for end in ["", "-wal"] { try FileManager.default.copyItem(atPath: live + end, toPath: copy + end) }
            try FileManager.default.createDirectory(atPath: copy + "-shm", withIntermediateDirectories: false)
            let whole = try await desk.mneme(["import", copy])
            #expect(whole.text.contains("created 1, ") && !whole.text.contains("warning"), "\(whole.text)")
            #expect(try await desk.node.client.memory(id: "newest") != nil)
        }
    }
}
