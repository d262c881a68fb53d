import Import
import JSON
import Mining
import Posix
import StoreAccess

import struct StateMachine.Change

/// Reads the live, archived and deleted parts of conversations from the files of a stopped node.
extension ClientText {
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
