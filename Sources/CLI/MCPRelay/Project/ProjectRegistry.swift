import Client
import JSON
import MCP

/// Reads and writes the records that give each project of one name its namespace.
///
/// A name's record is in the space of that name. A key that is limited to the project can therefore use it, and in a
/// fleet it is on the project's shard.
struct ProjectRegistry {
    struct Entry {
        let name: String
        /// False if the key may not read the record, or the store has no records.
        var isReadable = true
        var version: JSONValue?
        /// The namespace of each address.
        var namespaces: [String: String] = [:]
        /// The Unix time of the first registration, if the namespace had memories of unknown projects by then.
        var adoptedAt: Double?

        func namespace(of identity: ProjectIdentity) -> String? {
            namespaces[identity.address] ?? namespaces.filter { identity.matches($0.key) }.values.min()
        }
    }

    enum WriteResult { case written, conflict, refused }

    private static let key: JSONValue = "mneme.project"

    let link: NodeLink

    func entry(_ name: String) async throws -> Entry {
        let read: JSONValue = ["key": Self.key, "space": [.string(name)]]
        let (status, body) = try await link.request("/api/v2/read", ["reads": [read]])
        let record = body["results"]?.arrayValue?.first?["records"]?.arrayValue?.first
        var entry = Entry(name: name, isReadable: status == 200, version: record?["version"])
        for member in record?["value"]?["namespaces"]?.objectValue?.members ?? [] {
            entry.namespaces[member.key] = member.value.stringValue
        }
        entry.adoptedAt = record?["value"]?["adopted_at"]?.doubleValue
        return entry
    }

    /// Writes an entry unless it has changed since it was read.
    @discardableResult
    func write(_ entry: Entry) async throws -> WriteResult {
        let value: JSONValue = ["namespaces": .object(JSONObject(entry.namespaces.map { ($0.key, .string($0.value)) }))]
        let put: JSONValue = [
            "key": Self.key, "op": "put", "space": [.string(entry.name)],
            "value": value.adding("adopted_at", entry.adoptedAt.map(JSONValue.double)),
        ]
        let step = put.adding(entry.version == nil ? "if_absent" : "if_version", entry.version ?? true)
        let status = try await link.request("/api/v2/write", ["steps": [step]]).status
        return status == 200 ? .written : status == 409 ? .conflict : .refused
    }

    func hasMemories(_ project: String) async throws -> Bool {
        for namespace in [project, project + "/conversations"] {
            let page = try await link.request(
                "/api/v1/memories?limit=1&namespace=" + QueryString.percentEncoded(namespace))
            if page.body["memories"]?.arrayValue?.isEmpty == false { return true }
        }
        return false
    }

    /// Returns whether keys or a standard may depend on a namespace's name.
    func isGoverned(_ namespace: String) async throws -> Bool {
        guard try await link.request("/api/v2/whoami").body["id"] == .null else { return true }
        let standard = try await link.request("/api/v1/namespaces?namespace=" + QueryString.percentEncoded(namespace))
        return standard.body["standard_id"] != .null
    }
}
