import Foundation
import JSON

/// An error for a data file that cannot be read or written.
public struct PeerFileError: Error, CustomStringConvertible {
    public var description: String
}

/// Persists a node's rows so that they survive a kill. The file has one JSON line per change, and the last line for a
/// key wins.
///
/// The node must crash after a failed write. Otherwise a test would blame it for rows that the disk rejected.
final class PeerFile: Sendable {
    private let handle: FileHandle

    private init(handle: FileHandle) { self.handle = handle }

    /// Loads the file into an empty store, then rewrites it without the superseded lines.
    static func open(_ path: String, into store: inout PeerStore) throws(PeerFileError) {
        do {
            if let content = FileManager.default.contents(atPath: path) { try load(Array(content), into: &store) }
            let fresh = path + ".new"
            try Data(lines(of: store, onlyUnsaved: false)).write(to: URL(fileURLWithPath: fresh))
            guard rename(fresh, path) == 0 else { throw PeerFileError(description: "cannot replace \(path)") }
            let handle = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
            try handle.seekToEnd()
            store.file = PeerFile(handle: handle)
        } catch {
            throw PeerFileError(description: "cannot use \(path): \(error)")
        }
    }

    func append(_ lines: [UInt8]) {
        guard !lines.isEmpty else { return }
        do {
            try handle.write(contentsOf: Data(lines))
        } catch {
            fatalError("the rows of this node cannot be saved: \(error)")
        }
    }

    // MARK: lines

    static func lines(of store: PeerStore, onlyUnsaved: Bool) -> [UInt8] {
        guard !onlyUnsaved || store.hasUnsaved else { return [] }
        var writer = LineWriter(onlyUnsaved: onlyUnsaved)
        writer.add("memories", store.memories) { $0.json }
        writer.add("archive", store.archive) { row in
            ["memory": row.memory.json, "archived_at": .string(row.archivedAt), "reason": .string(row.reason)]
        }
        writer.add("links", store.links) { $0.json }
        writer.add("pendings", store.pendings) { $0.json }
        writer.add("standards", store.standards) { $0.json }
        writer.add("clock", store.clock) { row in
            ["agent": .string(row.agentID), "peer": .string(row.peerID), "seen": .string(row.lastSeenAt)]
        }
        return writer.bytes
    }

    private struct LineWriter {
        var onlyUnsaved: Bool
        var bytes: [UInt8] = []

        mutating func add<Row>(_ name: String, _ table: Table<Row>, _ json: (Row) -> JSONValue) {
            for key in onlyUnsaved ? table.unsaved : table.keys {
                let line: JSONValue = [
                    "table": .string(name), "key": .string(key.text), "row": table[key].map(json) ?? .null,
                ]
                bytes += line.encoded() + [UInt8(ascii: "\n")]
            }
        }
    }

    private static func load(_ content: [UInt8], into store: inout PeerStore) throws {
        for line in content.split(separator: UInt8(ascii: "\n")) {
            // A node that was killed during a write leaves a partial last line. That write was never acknowledged.
            if line.endIndex == content.endIndex { break }
            let fields = try Fields(try JSONValue.parse(Array(line)), at: "")
            try apply(
                table: try fields.required("table", Read.string), key: try fields.required("key", Read.string),
                row: try fields.optional("row", Read.any), to: &store)
        }
    }

    private static func apply(
        table: String, key text: String, row: JSONValue?, to store: inout PeerStore
    ) throws(ShapeError) {
        let key = RowKey(text)
        switch table {
        case "memories":
            if let row { store.put(try PeerMemory(row, table)) } else { store.remove(text) }
        case "archive":
            store.archive[key] = try row.map { (row) throws(ShapeError) in
                let fields = try Fields(row, at: table)
                return PeerArchived(
                    memory: try fields.required("memory", PeerMemory.read),
                    archivedAt: try fields.required("archived_at", Read.string),
                    reason: try fields.required("reason", Read.string))
            }
        case "links": store.load(link: try row.map { (row) throws(ShapeError) in try PeerLink.read(row, table) }, key)
        case "pendings":
            store.pendings[key] = try row.map { (row) throws(ShapeError) in try PeerPending.read(row, table) }
        case "standards":
            store.standards[key] = try row.map { (row) throws(ShapeError) in try PeerStandard.read(row, table) }
        case "clock":
            store.clock[key] = try row.map { (row) throws(ShapeError) in
                let fields = try Fields(row, at: table)
                return PeerClockRow(
                    agentID: try fields.required("agent", Read.string),
                    peerID: try fields.required("peer", Read.string),
                    lastSeenAt: try fields.required("seen", Read.string))
            }
        default: throw ShapeError(path: "table", reason: "unknown table `\(table)`")
        }
    }
}

extension PeerStore {
    /// Whether any table has unsaved changes. Most requests change nothing and need no write.
    fileprivate var hasUnsaved: Bool {
        !memories.unsaved.isEmpty || !archive.unsaved.isEmpty || !links.unsaved.isEmpty || !pendings.unsaved.isEmpty
            || !standards.unsaved.isEmpty || !clock.unsaved.isEmpty
    }
}
