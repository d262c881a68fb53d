import Client
import HistoryCheckers
import JSON

/// A sequence of changes that one client makes to one subject through one store.
///
/// Together the scenarios cover every kind of change that stores replicate. A scenario stops after a change with an
/// unknown outcome, because that change may still be in flight.
struct MeshScenario {
    /// Thrown when the scenario cannot continue.
    struct End: Error {}

    private static let pauseMilliseconds = 120.0

    var worker: Worker
    let mesh: StoreMesh
    /// The index in `StoreMesh.names` of the store that receives the requests.
    let storeIndex: Int
    /// The unique name of the scenario's subject, which is also used as its namespace.
    let subject: String

    init(_ worker: Worker, _ mesh: StoreMesh) {
        self.worker = worker
        self.mesh = mesh
        storeIndex = Int.random(in: 0..<StoreMesh.names.count, using: &self.worker.rng)
        subject = "t\(worker.bed.uniqueNumber())"
    }

    private var isLegacy: Bool { StoreMesh.legacyIndices.contains(storeIndex) }

    mutating func run() async {
        do throws(End) {
            switch Int.random(in: 0..<12, using: &worker.rng) {
            case 0..<5: try await changeMemory()
            case 5..<7: try await linkMemories()
            case 7..<9: try await decideRequest()
            case 9: try await setStandard()
            case 10 where !isLegacy: try await nameEntity()
            default: try await writeShared()
            }
        } catch {
            // Nothing to clean up: the next scenario uses a new subject.
        }
    }

    // MARK: Scenarios

    private mutating func changeMemory() async throws(End) {
        var (name, content) = (word("n"), word("c"))
        let id = try await store("memory", name, content)
        var isArchived = false
        for _ in 0..<Int.random(in: 1...6, using: &worker.rng) {
            if isArchived {
                let text = live(name, content)
                _ = try await change("restore", "memory", to: text, .post("/api/v1/archive/\(id)/restore", [:]))
                isArchived = false
                continue
            }
            switch Int.random(in: 0..<10, using: &worker.rng) {
            case 0..<4:
                content = word("c")
                let body: JSONValue = ["content": .string(content), "tags": [.string(content)]]
                _ = try await change("update", "memory", to: live(name, content), put(id, body))
            case 4..<6:
                name = word("n")
                let body: JSONValue = ["title": .string("\(subject) memory \(name)")]
                _ = try await change("rename", "memory", to: live(name, content), put(id, body))
            case 6..<9:
                let request = ClientRequest.post("/api/v1/archive", ["ids": [.string(id)]])
                _ = try await change("archive", "memory", to: StoreContents.archived, request)
                isArchived = true
            default:
                let request = ClientRequest(method: "DELETE", target: "/api/v1/memories/\(id)")
                _ = try await change("delete", "memory", to: nil, request)
                return
            }
        }
    }

    private mutating func linkMemories() async throws(End) {
        let source = try await store("memory", word("n"), word("c"))
        let target = try await store("target", word("n"), word("c"))
        worker.bed.record("link", .string(subject))
        let relation = worker.rng.pick(["related_to", "supersedes", "derived_from"])
        var body: JSONObject = JSONObject([
            ("source_id", .string(source)), ("target_id", .string(target)), ("relation", .string(relation)),
        ])
        _ = try await change("link", "link", to: relation, .post("/api/v1/links", .object(body)))
        // A v0.6.3 node does not replicate the removal of a link.
        guard !isLegacy else { return }
        switch Int.random(in: 0..<3, using: &worker.rng) {
        case 0: _ = try await change("unlink", "link", to: nil, .with("DELETE", "/api/v1/links", .object(body)))
        case 1:
            let end = "2031-01-01T00:00:00+00:00"
            body["valid_until"] = .string(end)
            let request = ClientRequest.post("/api/v1/kg/invalidate", .object(body))
            _ = try await change("end", "link", to: "\(relation) until \(end)", request)
        default: break
        }
    }

    private mutating func decideRequest() async throws(End) {
        worker.bed.record("standard", .string(subject))
        let policy: JSONValue = ["governance": ["write": "approve", "approver": "human"]]
        _ = try await change("govern", "standard", to: "set", .post("/api/v1/namespaces/\(subject)/standard", policy))
        let (name, content) = (word("n"), word("c"))
        let asked = memory("request", name, content)
        let result = try await change("ask", "request", to: "pending", .post("/api/v1/memories", asked))
        let id: String
        if let returnedID = result["pending_id"]?.stringValue { id = returnedID } else { id = try await pendingID() }
        let isApproval = worker.rng.chance(2, of: 3)
        if worker.rng.chance(1, of: 6) { return }
        var request = ClientRequest.post("/api/v1/pending/\(id)/\(isApproval ? "approve" : "reject")", [:])
        request.headers.append(.init("X-Agent-Id", "ada"))
        let end = isApproval ? "approved: \(live(name, content))" : "rejected"
        let decided = try await change(isApproval ? "approve" : "reject", "request", to: end, request)
        guard isApproval, worker.rng.chance(1, of: 2) else { return }
        // Update the newly created memory before the approval has reached every store.
        let made: String
        if let returnedID = decided["memory_id"]?.stringValue {
            made = returnedID
        } else {
            made = try await storedID("request", name)
        }
        let open: JSONValue = ["governance": ["write": "any", "delete": "any"]]
        _ = try await change("govern", "standard", to: "set", .post("/api/v1/namespaces/\(subject)/standard", open))
        let next = word("c")
        let body: JSONValue = ["content": .string(next), "tags": [.string(next)]]
        _ = try await change("update", "request", to: "approved: \(live(name, next))", put(made, body))
    }

    private mutating func setStandard() async throws(End) {
        worker.bed.record("standard", .string(subject))
        let target = "/api/v1/namespaces/\(subject)/standard"
        for _ in 0..<Int.random(in: 1...2, using: &worker.rng) {
            _ = try await change("govern", "standard", to: "set", .post(target, ["governance": ["write": "any"]]))
            guard worker.rng.chance(2, of: 3) else { return }
            _ = try await change("clear", "standard", to: nil, ClientRequest(method: "DELETE", target: target))
        }
    }

    private mutating func nameEntity() async throws(End) {
        worker.bed.record("names", .string(subject))
        var names: [String] = []
        for number in 0..<Int.random(in: 1...3, using: &worker.rng) {
            names.append("\(subject)-\(number)")
            let body: JSONValue = [
                "canonical_name": .string("\(subject) entity"), "namespace": .string(subject),
                "aliases": .array(names.map { .string($0) }),
            ]
            _ = try await change("name", "names", to: names.joined(separator: ","), .post("/api/v1/entities", body))
        }
    }

    /// Writes a memory with a fixed title, which clients of the other stores write too.
    private mutating func writeShared() async throws(End) {
        let shared = "s\(worker.bed.uniqueNumber() / 200)"
        let content = word("c")
        let body = memory("memory", "shared", content, of: shared)
        let text = StoreContents.text(name: "shared", content: content, tags: [content])
        _ = try await change("write", "memory", of: shared, to: text, .post("/api/v1/memories", body))
    }

    // MARK: Requests

    private func word(_ kind: String) -> String { "\(kind)\(worker.bed.uniqueNumber())" }
    private func live(_ name: String, _ content: String) -> String {
        StoreContents.text(name: name, content: content, tags: [content])
    }
    private func put(_ id: String, _ body: JSONValue) -> ClientRequest { .with("PUT", "/api/v1/memories/\(id)", body) }

    private func memory(_ kind: String, _ name: String, _ content: String, of subject: String? = nil) -> JSONValue {
        let subject = subject ?? self.subject
        return [
            "title": .string("\(subject) \(kind) \(name)"), "namespace": .string(subject), "content": .string(content),
            "tags": [.string(content)],
        ]
    }

    /// Stores a memory and returns its id.
    private mutating func store(_ kind: String, _ name: String, _ content: String) async throws(End) -> String {
        let request = ClientRequest.post("/api/v1/memories", memory(kind, name, content))
        let result = try await change("store", kind, to: live(name, content), request)
        // A `quorum_not_met` response has no id, so it must be looked up.
        if let id = result["id"]?.stringValue { return id }
        return try await storedID(kind, name)
    }

    private mutating func storedID(_ kind: String, _ name: String) async throws(End) -> String {
        let rows = try await fetchRows("/api/v1/memories?limit=50&namespace=\(subject)", "memories")
        let title = JSONValue.string("\(subject) \(kind) \(name)")
        guard let id = rows.first(where: { $0["title"] == title })?["id"]?.stringValue else { throw End() }
        return id
    }

    private mutating func pendingID() async throws(End) -> String {
        let rows = try await fetchRows("/api/v1/pending?limit=1000", "pending")
        guard let row = rows.first(where: { $0["namespace"]?.stringValue == subject }), let id = row["id"]?.stringValue
        else { throw End() }
        return id
    }

    private mutating func fetchRows(_ target: String, _ field: String) async throws(End) -> [JSONValue] {
        let request = ClientRequest(method: "GET", target: target)
        guard case .ok(let body, _, _) = await MnemeDatabase.read(request, on: connection()),
            let rows = body[field]?.arrayValue
        else { throw End() }
        return rows
    }

    private mutating func connection() -> NodeConnection {
        guard storeIndex != 0 else { return worker.connection(to: worker.nextNode()) }
        return NodeConnection(mesh.endpoint(of: storeIndex, worker.bed.database))
    }

    /// Sends a change and records it in the history.
    /// - Parameter value: The value that the stores must hold once the change has taken effect.
    /// - Returns: The response body, or null if too few stores acknowledged the change in time.
    private mutating func change(
        _ how: String, _ kind: String, of subject: String? = nil, to value: String?, _ request: ClientRequest
    ) async throws(End) -> JSONValue {
        await pause(worker.rng.exponentialDelay(meanMilliseconds: Self.pauseMilliseconds))
        guard !worker.bed.isStoppingClients else { throw End() }
        let connection = connection()
        let result = await worker.perform(
            MeshChecker.changeFunction, key: "\(kind) \(subject ?? self.subject)",
            [.string(how), value.map { .string($0) } ?? .null], named: StoreMesh.names[storeIndex],
            summarize: { $0["told"] ?? .null }
        ) { await Self.send(request, on: connection) }
        guard case .ok(let body, _, _) = result else { throw End() }
        return body["answer"] ?? .null
    }

    /// Sends a write to a store. A 503 `quorum_not_met` counts as success, because the store has still applied the
    /// change locally.
    static func send(_ request: ClientRequest, on connection: NodeConnection) async -> OperationResult {
        let response: HTTPResponse
        do throws(ExchangeError) {
            response = try await connection.send(request, within: MnemeDatabase.requestTimeout)
        } catch {
            return error.mayHaveTakenEffect ? .unknown(error.description) : .failed(error.description)
        }
        let text = "\(response.status) \(response.bodyText.prefix(200))"
        let body = JSONValue(bytes: response.bodyBytes) ?? .null
        switch response.status {
        case 200..<300: return .ok(["told": true, "answer": body], version: nil, index: nil)
        case 400..<500: return .failed("refused: \(text)")
        case 503:
            if body["error"]?.stringValue == "quorum_not_met" {
                return .ok(["told": false, "answer": .null], version: nil, index: nil)
            }
            return body["outcome"]?.stringValue == "unknown" ? .unknown(text) : .failed(text)
        default: return .unknown(text)
        }
    }
}
