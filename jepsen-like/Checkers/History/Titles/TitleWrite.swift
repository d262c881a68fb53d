import JSON

/// The fields of a live memory that the title workload compares.
public struct TitleRow: Hashable, Sendable, CustomStringConvertible {
    public var namespace: String
    public var id: String
    public var title: String
    public var text: String

    public var description: String { "\(id.prefix(8)) \(title)=\(text)" }
}

extension TitleRow {
    /// Extracts the compared fields from a memory as the HTTP API returns it.
    public init(_ memory: JSONValue) {
        func field(_ name: String) -> String { memory[name]?.stringValue ?? "" }
        self.init(namespace: field("namespace"), id: field("id"), title: field("title"), text: field("content"))
    }

    public var json: JSONValue {
        ["content": .string(text), "id": .string(id), "namespace": .string(namespace), "title": .string(title)]
    }
}

/// One request of the title workload and its outcome.
public struct TitleWrite: Sendable {
    /// The operation that a request performs.
    public enum Kind: String, Sendable {
        case store, edit, rename, delete, archive, restore, `import`
        /// Reads a row for a later import.
        case export
        /// Lists the namespace at another store, where the client continues if that store has caught up.
        case move
    }

    /// How far a write is known to have been applied.
    public enum Outcome: String, Sendable {
        /// The store has the write, and so have the peers that it waits for.
        case replicated
        /// The store has the write, but a peer that it waits for did not confirm it.
        case committed
        case refused
        case unknown
    }

    /// Sends an HTTP request to a store and returns the outcome and the response body.
    public typealias Send = (_ method: String, _ target: String, _ body: JSONValue?) async -> (Outcome, JSONValue)

    public var kind: Kind
    public var store: String
    /// The memory after the write. For a `store` request, the id is filled in from the response.
    public var row: TitleRow
    public var outcome = Outcome.unknown
    /// The exported row to import, replaced by the response body once the request is sent.
    var document = JSONValue.null

    public var json: JSONValue { ["kind": .string(kind.rawValue), "row": row.json] }

    /// Sends the request and fills in its outcome.
    public mutating func perform(_ send: Send) async {
        let path = "/api/v1/memories/\(row.id)"
        let list = "/api/v1/memories?limit=100&namespace=\(row.namespace)"
        let response: (Outcome, JSONValue)
        switch kind {
        case .store:
            let body: JSONValue = [
                "title": .string(row.title), "namespace": .string(row.namespace), "content": .string(row.text),
            ]
            response = await send("POST", "/api/v1/memories", body)
        case .edit: response = await send("PUT", path, ["content": .string(row.text)])
        case .rename: response = await send("PUT", path, ["title": .string(row.title)])
        case .delete: response = await send("DELETE", path, nil)
        case .archive: response = await send("POST", "/api/v1/archive", ["ids": [.string(row.id)]])
        case .restore: response = await send("POST", "/api/v1/archive/\(row.id)/restore", [:])
        case .import: response = await send("POST", "/api/v1/import", ["memories": [document]])
        case .export: response = await send("GET", path, nil)
        case .move: response = await send("GET", list, nil)
        }
        (outcome, document) = response
        guard kind == .store, outcome == .replicated || outcome == .committed else { return }
        var id = document["id"]?.stringValue
        if id == nil {
            // The response for a missed quorum has no id, so look the memory up by its text.
            let rows = await send("GET", list, nil).1["memories"]?.arrayValue ?? []
            id = rows.map(TitleRow.init).first { $0.text == row.text }?.id
        }
        if let id { row.id = id } else { outcome = .unknown }
    }
}

/// The expected live and archived memories of one namespace after a sequence of writes.
struct TitleLedger {
    private(set) var live: [TitleRow] = []
    private(set) var archived: [TitleRow] = []

    mutating func apply(_ write: TitleWrite) {
        guard write.outcome == .replicated || write.outcome == .committed, write.kind != .export, write.kind != .move
        else { return }
        let row = write.row
        let isLive = write.kind != .delete && write.kind != .archive
        live.removeAll { $0.id == row.id || isLive && $0.title == row.title }
        archived.removeAll { $0.id == row.id }
        if isLive { live.append(row) }
        if write.kind == .archive { archived.append(row) }
    }
}
