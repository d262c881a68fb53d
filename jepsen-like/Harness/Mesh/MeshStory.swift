import Client
import HistoryCheckers
import JSON

/// What one client does to one thing through one store, from its first memory to its last change.
///
/// It covers every kind of change that stores tell each other. It stops after a change of unknown outcome, which may
/// still be under way.
struct MeshStory {
    /// Nothing more can be done to this thing.
    struct End: Error {}

    private static let pauseMilliseconds = 120.0

    var worker: Worker
    let mesh: StoreMesh
    /// Of the store.
    let place: Int
    let thing: String

    init(_ worker: Worker, _ mesh: StoreMesh) {
        self.worker = worker
        self.mesh = mesh
        place = Int.random(in: 0..<StoreMesh.names.count, using: &self.worker.dice)
        thing = "t\(worker.bed.uniqueNumber())"
    }

    private var isFormer: Bool { StoreMesh.formerPlaces.contains(place) }

    mutating func play() async {
        do throws(End) {
            switch Int.random(in: 0..<12, using: &worker.dice) {
            case 0..<5: try await changeMemory()
            case 5..<7: try await linkMemories()
            case 7..<9: try await decideRequest()
            case 9: try await setStandard()
            case 10 where !isFormer: try await nameEntity()
            default: try await writeShared()
            }
        } catch {
            // The next story is about something else.
        }
    }

    // MARK: stories

    private mutating func changeMemory() async throws(End) {
        var (name, content) = (word("n"), word("c"))
        let id = try await store("memory", name, content)
        var isArchived = false
        for _ in 0..<Int.random(in: 1...6, using: &worker.dice) {
            if isArchived {
                let text = live(name, content)
                _ = try await change("restore", "memory", to: text, .post("/api/v1/archive/\(id)/restore", [:]))
                isArchived = false
                continue
            }
            switch Int.random(in: 0..<10, using: &worker.dice) {
            case 0..<4:
                content = word("c")
                let body: JSONValue = ["content": .string(content), "tags": [.string(content)]]
                _ = try await change("update", "memory", to: live(name, content), put(id, body))
            case 4..<6:
                name = word("n")
                let body: JSONValue = ["title": .string("\(thing) memory \(name)")]
                _ = try await change("rename", "memory", to: live(name, content), put(id, body))
            case 6..<9:
                let request = ClientRequest.post("/api/v1/archive", ["ids": [.string(id)]])
                _ = try await change("archive", "memory", to: StoreFacts.archived, request)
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
        worker.bed.remember("link", .string(thing))
        let relation = worker.dice.pick(["related_to", "supersedes", "derived_from"])
        var body: JSONObject = JSONObject([
            ("source_id", .string(source)), ("target_id", .string(target)), ("relation", .string(relation)),
        ])
        _ = try await change("link", "link", to: relation, .post("/api/v1/links", .object(body)))
        // A node of v0.6.3 tells nobody that a link went.
        guard !isFormer else { return }
        switch Int.random(in: 0..<3, using: &worker.dice) {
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
        worker.bed.remember("standard", .string(thing))
        let policy: JSONValue = ["governance": ["write": "approve", "approver": "human"]]
        _ = try await change("govern", "standard", to: "set", .post("/api/v1/namespaces/\(thing)/standard", policy))
        let (name, content) = (word("n"), word("c"))
        let asked = memory("request", name, content)
        let answer = try await change("ask", "request", to: "pending", .post("/api/v1/memories", asked))
        let id: String
        if let told = answer["pending_id"]?.stringValue { id = told } else { id = try await pendingID() }
        let isApproval = worker.dice.chance(2, of: 3)
        if worker.dice.chance(1, of: 6) { return }
        var request = ClientRequest.post("/api/v1/pending/\(id)/\(isApproval ? "approve" : "reject")", [:])
        request.headers.append(.init("X-Agent-Id", "ada"))
        let end = isApproval ? "approved: \(live(name, content))" : "rejected"
        let decided = try await change(isApproval ? "approve" : "reject", "request", to: end, request)
        guard isApproval, worker.dice.chance(1, of: 2) else { return }
        // What was made is changed before everybody has heard of the approval.
        let made: String
        if let told = decided["memory_id"]?.stringValue {
            made = told
        } else {
            made = try await storedID("request", name)
        }
        let open: JSONValue = ["governance": ["write": "any", "delete": "any"]]
        _ = try await change("govern", "standard", to: "set", .post("/api/v1/namespaces/\(thing)/standard", open))
        let next = word("c")
        let body: JSONValue = ["content": .string(next), "tags": [.string(next)]]
        _ = try await change("update", "request", to: "approved: \(live(name, next))", put(made, body))
    }

    private mutating func setStandard() async throws(End) {
        worker.bed.remember("standard", .string(thing))
        let target = "/api/v1/namespaces/\(thing)/standard"
        for _ in 0..<Int.random(in: 1...2, using: &worker.dice) {
            _ = try await change("govern", "standard", to: "set", .post(target, ["governance": ["write": "any"]]))
            guard worker.dice.chance(2, of: 3) else { return }
            _ = try await change("clear", "standard", to: nil, ClientRequest(method: "DELETE", target: target))
        }
    }

    private mutating func nameEntity() async throws(End) {
        worker.bed.remember("names", .string(thing))
        var names: [String] = []
        for number in 0..<Int.random(in: 1...3, using: &worker.dice) {
            names.append("\(thing)-\(number)")
            let body: JSONValue = [
                "canonical_name": .string("\(thing) entity"), "namespace": .string(thing),
                "aliases": .array(names.map { .string($0) }),
            ]
            _ = try await change("name", "names", to: names.joined(separator: ","), .post("/api/v1/entities", body))
        }
    }

    /// A memory that clients of every store write, under a title that is always the same.
    private mutating func writeShared() async throws(End) {
        let shared = "s\(worker.bed.uniqueNumber() / 200)"
        let content = word("c")
        let body = memory("memory", "shared", content, of: shared)
        let text = StoreFacts.text(name: "shared", content: content, tags: [content])
        _ = try await change("write", "memory", of: shared, to: text, .post("/api/v1/memories", body))
    }

    // MARK: requests

    private func word(_ kind: String) -> String { "\(kind)\(worker.bed.uniqueNumber())" }
    private func live(_ name: String, _ content: String) -> String {
        StoreFacts.text(name: name, content: content, tags: [content])
    }
    private func put(_ id: String, _ body: JSONValue) -> ClientRequest { .with("PUT", "/api/v1/memories/\(id)", body) }

    private func memory(_ kind: String, _ name: String, _ content: String, of thing: String? = nil) -> JSONValue {
        let thing = thing ?? self.thing
        return [
            "title": .string("\(thing) \(kind) \(name)"), "namespace": .string(thing), "content": .string(content),
            "tags": [.string(content)],
        ]
    }

    /// - Returns: its id.
    private mutating func store(_ kind: String, _ name: String, _ content: String) async throws(End) -> String {
        let request = ClientRequest.post("/api/v1/memories", memory(kind, name, content))
        let answer = try await change("store", kind, to: live(name, content), request)
        // An answer that too few stores have it does not name it.
        if let id = answer["id"]?.stringValue { return id }
        return try await storedID(kind, name)
    }

    private mutating func storedID(_ kind: String, _ name: String) async throws(End) -> String {
        let rows = try await ask("/api/v1/memories?limit=50&namespace=\(thing)", "memories")
        let title = JSONValue.string("\(thing) \(kind) \(name)")
        guard let id = rows.first(where: { $0["title"] == title })?["id"]?.stringValue else { throw End() }
        return id
    }

    private mutating func pendingID() async throws(End) -> String {
        let rows = try await ask("/api/v1/pending?limit=1000", "pending")
        guard let row = rows.first(where: { $0["namespace"]?.stringValue == thing }), let id = row["id"]?.stringValue
        else { throw End() }
        return id
    }

    private mutating func ask(_ target: String, _ field: String) async throws(End) -> [JSONValue] {
        let request = ClientRequest(method: "GET", target: target)
        guard case .ok(let body, _, _) = await MnemeDatabase.read(request, on: connection()),
            let rows = body[field]?.arrayValue
        else { throw End() }
        return rows
    }

    private mutating func connection() -> NodeConnection {
        guard place != 0 else { return worker.connection(to: worker.nextPlace()) }
        return NodeConnection(mesh.endpoint(of: place, worker.bed.database))
    }

    /// - Parameter value: what the fact is once the change happened.
    /// - Returns: the answer, which says nothing when too few stores took the change in time.
    private mutating func change(
        _ how: String, _ kind: String, of thing: String? = nil, to value: String?, _ request: ClientRequest
    ) async throws(End) -> JSONValue {
        await pause(worker.dice.wait(meanMilliseconds: Self.pauseMilliseconds))
        guard !worker.bed.isCalm else { throw End() }
        let connection = connection()
        let answer = await worker.perform(
            MeshJudge.changeFunction, key: "\(kind) \(thing ?? self.thing)",
            [.string(how), value.map { .string($0) } ?? .null], named: StoreMesh.names[place],
            shown: { $0["told"] ?? .null }
        ) { await Self.send(request, on: connection) }
        guard case .ok(let body, _, _) = answer else { throw End() }
        return body["answer"] ?? .null
    }

    /// A store that too few others answered says so with 503, and has the change all the same.
    static func send(_ request: ClientRequest, on connection: NodeConnection) async -> Answer {
        let response: HTTPResponse
        do throws(ExchangeError) {
            response = try await connection.send(request, within: MnemeDatabase.requestLimit)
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
