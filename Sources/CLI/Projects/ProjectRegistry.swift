import Client
import JSON
import MCP
import StoreAccess

/// Reads and writes the records that give each project of one name its namespace.
///
/// A name's record is in the space of that name. A key that is limited to the project can therefore use it, and in a
/// fleet it is on the project's shard.
struct ProjectRegistry {
    struct Entry {
        let name: String
        /// False if the key may not read the record.
        var isReadable = true
        var version: JSONValue?
        /// The namespace of each address.
        var namespaces: [String: String] = [:]
        /// The Unix time of the first registration, if the namespace had memories of unknown projects by then.
        var adoptedAt: Double?
        /// The time of the first registration by the store's clock.
        var createdAt = ""
        /// The fingerprint of the checkout that wrote all of a namespace's memories, if one did.
        var soleWriters: [String: String] = [:]

        func namespace(of identity: ProjectIdentity) -> String? {
            namespaces[identity.address] ?? namespaces.filter { identity.matches($0.key) }.values.min()
        }
    }

    enum WriteResult: Equatable {
        case written, conflict
        case refused(status: Int)
    }

    static let key: JSONValue = "mneme.project"

    let store: StoreClient

    /// Calls a route, with POST if there is a body. The body of a refusal is returned as null, and a write for which no
    /// node has disk space gets the status 507.
    func request(_ target: String, _ body: JSONValue? = nil) async throws -> (status: Int, body: JSONValue) {
        var request = ClientRequest(
            method: body == nil ? "GET" : "POST", target: target, body: body?.encoded(),
            idempotencyKey: body.map { _ in IdempotencyKey.random() })
        request.givesUpOnFullDisk = target == "/api/v2/write"
        let answer: MemoryClient.Answer
        do { answer = try await store.answer(to: request) } catch let error as ClientError {
            guard request.givesUpOnFullDisk, error.isFullDisk else { throw error }
            return (507, .null)
        }
        let response = answer.response
        let status = response.status
        guard status < 500, status != 401, status != 429 else {
            throw ClientError.refused(
                endpoint: answer.endpoint, status: status, message: ErrorText.message(of: response))
        }
        return (status, status == 200 ? try JSONValue.parse(response.bodyBytes) : .null)
    }

    static func read(_ name: String) -> JSONValue { ["reads": [["key": key, "space": [.string(name)]]]] }

    static func record(in answer: JSONValue) -> JSONValue? {
        answer["results"]?.arrayValue?.first?["records"]?.arrayValue?.first
    }

    func entry(_ name: String) async throws -> Entry {
        let (status, body) = try await request("/api/v2/read", Self.read(name))
        // Without the record, two projects of one name would share their memories.
        guard status != 404 else { throw CallFailure("the server has no records, which projects need; upgrade it") }
        let record = Self.record(in: body)
        var entry = Entry(name: name, isReadable: status == 200, version: record?["version"])
        for member in record?["value"]?["namespaces"]?.objectValue?.members ?? [] {
            entry.namespaces[member.key] = member.value.stringValue
        }
        entry.adoptedAt = record?["value"]?["adopted_at"]?.doubleValue
        entry.createdAt = record?["created_at"]?.stringValue ?? ""
        for member in record?["value"]?["sole_writers"]?.objectValue?.members ?? [] {
            entry.soleWriters[member.key] = member.value.stringValue
        }
        return entry
    }

    /// Returns the entry that gave out a namespace. For a renamed project, that is not its own.
    func source(of namespace: String, listedIn own: Entry) async throws -> Entry {
        let name = String(namespace.prefix { $0 != "@" && $0 != "/" })
        return [name, namespace].contains(own.name) ? own : try await entry(name)
    }

    /// Writes an entry unless it has changed since it was read.
    @discardableResult
    func write(_ entry: Entry) async throws -> WriteResult {
        let object = { (texts: [String: String]) in
            JSONValue.object(JSONObject(texts.map { ($0.key, .string($0.value)) }))
        }
        let value: JSONValue = ["namespaces": object(entry.namespaces), "sole_writers": object(entry.soleWriters)]
        let put: JSONValue = [
            "key": Self.key, "op": "put", "space": [.string(entry.name)],
            "value": value.adding("adopted_at", entry.adoptedAt.map(JSONValue.double)),
        ]
        let step = put.adding(entry.version == nil ? "if_absent" : "if_version", entry.version ?? true)
        let status = try await request("/api/v2/write", ["steps": [step]]).status
        return status == 200 ? .written : status == 409 ? .conflict : .refused(status: status)
    }

    func hasMemories(_ project: String) async throws -> Bool {
        for namespace in [project, project + "/conversations"] {
            let page = try await request(
                "/api/v1/memories?limit=1&namespace=" + QueryString.percentEncoded(namespace))
            if page.body["memories"]?.arrayValue?.isEmpty == false { return true }
        }
        return false
    }

    /// Returns whether keys or a standard may depend on a namespace's name.
    func isGoverned(_ namespace: String) async throws -> Bool {
        let caller = try await request("/api/v2/whoami")
        guard caller.body["id"] == .null else { return true }
        let standard = try await request("/api/v1/namespaces?namespace=" + QueryString.percentEncoded(namespace))
        return standard.body["standard_id"] != .null
    }
}
