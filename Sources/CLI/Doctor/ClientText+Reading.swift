import Client
import Import
import JSON
import Mining
import Posix
import StoreAccess

import struct StateMachine.Change

/// Reads the live, archived and deleted parts of conversations from a store.
extension ClientText {
    init(in client: StoreClient) async throws {
        self.init()
        for source in Self.sources {
            let filter: JSONValue = ["mined_from": .string(source)]
            try await client.forEachRow("/api/v1/memories", "memories", [("filter", filter.text)]) { add($0) }
        }
        let archives = try await client.onEachShard { try await $0.get("/api/v1/archive/stats").rows("by_namespace") }
        let mined = namespaces
        for namespace in Set(archives.joined().map { $0.string("namespace") })
        where mined.contains(namespace) || namespace.hasSuffix("/conversations") || namespace.hasSuffix("-export") {
            try await client.forEachRow("/api/v1/archive", "archived", [("namespace", namespace)]) { add($0) }
        }
    }

    /// Needs permission to read the audit log, which alone has the ids of deleted memories.
    mutating func addDeleted(in namespace: String?, from client: StoreClient) async throws {
        var ids = Set<String>()
        var before: String?
        repeat {
            let query = [("namespace", namespace), ("limit", "1000"), ("before", before)]
            let page = try await client.get("/api/v2/audit", query)
            let removals = page.rows("changes").filter { ["deleted", "expired"].contains($0.string("kind")) }
            ids.formUnion(removals.map { $0.string("id") })
            before = page["next"]?.stringValue
        } while before != nil
        for id in ids {
            do {
                let path = "/api/v2/memories/\(QueryString.percentEncoded(id))/history"
                let history = try await client.get(path, [("limit", "1")])
                if history["state"] == "deleted", let last = history.rows("versions").first { add(deleted: last) }
            } catch let refused as ErrorResponse where refused.status == 404 {
                // The history no longer has its text.
                continue
            }
        }
    }

    /// Returns the namespaces of the parts so far, the default ones, and those with a `CaptureLedger`, which outlasts
    /// their memories.
    func likelyNamespaces(in client: StoreClient) async throws -> Set<String> {
        var names = Self.defaultNamespaces
        var cursor: String?
        repeat {
            let query = JSONValue.present(["suffix": ["conversations"], "cursor": .optional(cursor)])
            let page = try await client.send("POST", "/api/v2/spaces", query)
            names += page.rows("spaces").map { $0.rows("space").compactMap(\.stringValue).joined(separator: "/") }
            cursor = page["cursor"]?.stringValue
        } while cursor != nil
        return namespaces.union(names)
    }

    /// Reads the database itself, because a personal node is usually stopped, and `doctor` starts none.
    init(inStopped store: String) throws {
        self.init()
        guard Files.exists(store + "/CURRENT") else { return }
        let current = String(decoding: try Input.bytes(of: store + "/CURRENT"), as: UTF8.self)
        let database = try SQLiteFile(inspecting: "\(store)/generation-\(current.prefix(while: \.isNumber))/state.db")
        func forEachRow(_ sql: String, _ body: (SQLiteFile.Row) throws -> Void) throws {
            let results = try database.rows(sql, Self.sources.map { .text($0) }) { row in Result { try body(row) } }
            for result in results { try result.get() }
        }
        for (table, reason) in [("memories", "NULL"), ("archive", "archive_reason")] {
            let sql = """
                SELECT json_object('id', id, 'namespace', namespace, 'source', source, 'content', content,
                'metadata', json(metadata), 'archive_reason', \(reason)) FROM \(table) WHERE source IN (?1, ?2)
                """
            try forEachRow(sql) { add(try JSONValue.parse($0.text(0) ?? "")) }
        }
        let lastVersions = """
            SELECT before, max(number) FROM changes
            WHERE (instr(before, CAST(?1 AS BLOB)) OR instr(before, CAST(?2 AS BLOB)))
            AND id NOT IN (SELECT id FROM memories UNION ALL SELECT id FROM archive) GROUP BY id
            """
        try forEachRow(lastVersions) { add(deleted: .object(try Change.memory(before: $0.bytes(0)).jsonObject)) }
    }
}
