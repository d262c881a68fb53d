import Client
import HistoryCheckers
import JSON

/// The contents of one store, normalized to key-value entries that the mesh checker compares.
///
/// Mneme and v0.6.3 yield the same text for the same entry. Every row in the mesh's namespaces is included, because a
/// row that no client created is a violation.
struct StoreContents {
    /// Formats a live memory as the last word of its title, its content and its tags.
    static func text(name: String, content: String, tags: [String]) -> String {
        "\(name) = \(content) [\(tags.joined(separator: ","))]"
    }
    static let archived = "archived"

    private(set) var entries: [String: String] = [:]
    /// The titles of the live memories, keyed by id.
    private var titles: [String: Title] = [:]
    private var ids: [Title: String] = [:]

    /// A parsed title. For example, `t17 memory blue` in the namespace `t17` consists of the subject, the kind of entry
    /// and a name.
    private struct Title: Hashable {
        var subject: String
        var kind: String
        var name: String

        /// - Returns: Nil for a row that the workload did not create, such as a namespace standard.
        init?(_ row: JSONValue) {
            let words = (row["title"]?.stringValue ?? "").split(separator: " ").map(String.init)
            guard words.count == 3, row["namespace"]?.stringValue == words[0] else { return nil }
            subject = words[0]
            kind = words[1]
            name = words[2]
        }
    }

    // MARK: Reading

    /// Reads the entries of a v0.6.3 node, or returns nil if it does not respond.
    static func readLegacy(_ storeIndex: Int, _ mesh: StoreMesh) async -> [String: String]? {
        guard let state = await mesh.query(storeIndex, ClientRequest(method: "GET", target: "/_test/state")) else {
            return nil
        }
        func rows(_ name: String) -> [JSONValue] { state[name]?.arrayValue ?? [] }
        var view = StoreContents()
        view.add(memories: rows("memories"), withRows: false)
        view.add(archive: rows("archive"))
        for link in rows("links") {
            guard let source = link["source_id"]?.stringValue, let title = view.titles[source] else { continue }
            view.entries["link \(title.subject)"] = link["relation"]?.stringValue
        }
        view.add(requests: rows("pendings"))
        for standard in rows("standards") {
            view.entries["standard \(standard["namespace"]?.stringValue ?? "")"] = "set"
        }
        return view.entries
    }

    /// Reads the entries of a Mneme store, or returns nil if it does not respond.
    /// - Parameter known: Returns the subjects of the given kind, which must be queried one by one.
    static func readMneme(_ endpoint: Endpoint, known: (String) -> [String]) async -> [String: String]? {
        let connection = NodeConnection(endpoint)
        func get(_ target: String) async -> JSONValue? {
            let request = ClientRequest(method: "GET", target: target)
            guard case .ok(let body, _, _) = await MnemeDatabase.read(request, on: connection) else { return nil }
            return body
        }
        func all(_ target: String, _ field: String) async -> [JSONValue]? {
            guard case .ok(let rows, _, _) = await MnemeDatabase.readAll(target, field, on: connection) else {
                return nil
            }
            return rows.arrayValue
        }
        guard let memories = await get("/api/v1/sync/since?limit=10000")?["memories"]?.arrayValue,
            let archive = await all("/api/v1/archive?limit=1000", "archived"),
            let requests = await all("/api/v1/pending?limit=1000", "pending")
        else { return nil }
        var view = StoreContents()
        view.add(memories: memories, withRows: true)
        view.add(archive: archive)
        view.add(requests: requests)
        for subject in known("link") {
            guard let id = view.ids.first(where: { $0.key.subject == subject && $0.key.kind == "memory" })?.value else {
                continue
            }
            guard let events = await get("/api/v1/kg/timeline?source_id=\(id)")?["events"]?.arrayValue else {
                return nil
            }
            for event in events {
                let end = event["valid_until"]?.stringValue.map { " until \($0)" } ?? ""
                view.entries["link \(subject)"] = (event["relation"]?.stringValue ?? "") + end
            }
        }
        for subject in known("standard") {
            guard let standard = await get("/api/v1/namespaces/\(subject)/standard") else { return nil }
            if standard["standard_id"]?.stringValue != nil { view.entries["standard \(subject)"] = "set" }
        }
        for subject in known("names") {
            guard let entity = await get("/api/v1/entities/by_alias?alias=\(subject)-0&namespace=\(subject)") else {
                return nil
            }
            let names = (entity["aliases"]?.arrayValue ?? []).compactMap(\.stringValue).sorted()
            if !names.isEmpty { view.entries["names \(subject)"] = names.joined(separator: ",") }
        }
        return view.entries
    }

    // MARK: Rows

    private mutating func add(memories: [JSONValue], withRows: Bool) {
        for row in memories {
            guard let title = Title(row), let id = row["id"]?.stringValue else { continue }
            titles[id] = title
            ids[title] = id
            let tags = (row["tags"]?.arrayValue ?? []).compactMap(\.stringValue)
            let text = Self.text(name: title.name, content: row["content"]?.stringValue ?? "", tags: tags)
            let fact = "\(title.kind) \(title.subject)"
            // Two rows for one subject are a violation, so both are kept in the entry.
            entries[fact] = entries[fact].map { [$0, text].sorted().joined(separator: " and ") } ?? text
            if withRows { entries["\(MeshChecker.rowKind) \(fact)"] = Self.columns(row, title) }
        }
    }

    /// Returns the other columns on which two Mneme stores must agree. A memory that was created on two stores keeps
    /// two ids, so its id, creation time and metadata are left out.
    private static func columns(_ row: JSONValue, _ title: Title) -> String {
        var names = ["priority", "confidence", "tier", "source", "updated_at"]
        if title.kind != "request", !title.subject.hasPrefix("s") { names += ["id", "created_at", "metadata"] }
        return names.map { "\($0) \(row[$0]?.text ?? "-")" }.joined(separator: ", ")
    }

    private mutating func add(archive: [JSONValue]) {
        for row in archive {
            guard let title = Title(row) else { continue }
            let fact = "\(title.kind) \(title.subject)"
            entries[fact] = entries[fact].map { "\($0) and \(Self.archived)" } ?? Self.archived
        }
    }

    /// Adds approval requests. An approved request and the memory that it created form one entry.
    private mutating func add(requests: [JSONValue]) {
        for row in requests {
            guard let title = row["payload"].flatMap(Title.init) else { continue }
            let fact = "request \(title.subject)"
            entries[fact] = (row["status"]?.stringValue ?? "") + (entries[fact].map { ": \($0)" } ?? "")
        }
    }
}
