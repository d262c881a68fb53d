import Client
import JSON
import Randomness

/// Sends random requests as three agents in private namespaces, and compares each response with `RulesModel`.
///
/// Only this scenario changes its namespaces, so many scenarios can run on one cluster at once. After each write, all
/// memories are compared with the model. The writes are in `RulesScenario+Writes.swift`.
public struct RulesScenario {
    public typealias Reply = (status: Int, body: JSONValue)
    /// Sends a request, and returns nil if its outcome is unknown.
    public typealias Send = (ClientRequest) async -> Reply?
    typealias Memory = RulesModel.Memory

    /// The reason why a scenario stopped early.
    public enum End: Error {
        case noResponse
        /// The node and the model disagree. The text lists the latest requests and what was wrong with the last one.
        case disagreement(String)
    }

    public private(set) var requestCount = 0
    /// The combinations of request kind and status that have occurred.
    public private(set) var seen: Set<String> = []

    let tenant: String
    let agents: [String]
    let namespaces: [String]
    let startSeconds: Int64
    var rng: SplitMix64
    var model = RulesModel()
    var caller = RulesModel.Caller(name: "")
    /// Every memory id that has ever existed, oldest first.
    var ids: [String] = []
    var waiting: [(id: String, action: RulesModel.Action, requester: String, version: JSONValue?)] = []
    var messages: [(receiver: String, text: String)] = []
    private let send: Send
    private var keyCounts: [String: Int] = [:]
    private var trail: [String] = []

    /// - Parameters:
    ///   - number: A number that is unique among the scenarios on one store.
    ///   - nowSeconds: The nodes' current Unix time. The scenario must finish within half an hour of it.
    public init(number: Int, seed: UInt64, nowSeconds: Int64, send: @escaping Send) {
        let tenant = "s\(number)x"
        self.tenant = tenant
        self.send = send
        agents = ["ada", "bob", "eve"].map { "\(tenant)-\($0)" }
        namespaces = ["", "/u", "/u/t/a", "/u/t/b", "/u/T/a", "/u/tt"].map { tenant + $0 }
        startSeconds = nowSeconds
        rng = SplitMix64(seed: seed, stream: tenant)
    }

    /// Performs the given number of random reads and writes, and throws at the first disagreement or missing response.
    public mutating func run(steps: Int) async throws(End) {
        for _ in 0..<steps {
            caller = RulesModel.Caller(name: rng.pick(agents))
            if rng.chance(1, of: 3) {
                if rng.chance(2, of: 3) { caller.viewingNamespace = rng.pick(namespaces) }
                try await read()
            } else {
                if rng.chance(1, of: 5) { caller.viewingNamespace = rng.pick(namespaces) }
                try await write()
                try await compareMemories()
            }
        }
    }

    /// Whether the leader's garbage collection has archived a memory of this scenario, which the model cannot predict.
    /// Returns nil if no node responds.
    func wasCollected() async -> Bool? {
        let reply = await send(ClientRequest(method: "GET", target: "/api/v2/audit?limit=1000&namespace=\(tenant)"))
        return reply.map { reply in
            (reply.body["changes"]?.arrayValue ?? []).contains { $0["kind"] == "expired" && $0["agent_id"] == .null }
        }
    }

    // MARK: Requests

    /// Sends a request as the current caller. All agents number their idempotency keys the same way, and one write in
    /// ten is sent twice.
    mutating func call(_ method: String, _ path: String, _ body: JSONValue? = nil) async throws(End) -> Reply {
        let position = caller.viewingNamespace.map { (path.contains("?") ? "&" : "?") + "as_agent=\($0)" } ?? ""
        var request = ClientRequest(
            method: method, target: "/api/v1/\(path)\(position)", headers: [.init("X-Agent-Id", caller.name)],
            body: body?.encoded())
        if method != "GET" {
            keyCounts[caller.name, default: 0] += 1
            request.idempotencyKey = "\(tenant)-\(keyCounts[caller.name] ?? 0)"
            if rng.chance(1, of: 10), await send(request) == nil { throw .noResponse }
        }
        guard let reply = await send(request) else { throw .noResponse }
        requestCount += 1
        trail = trail.suffix(7) + ["\(caller.name): \(method) \(request.target) \(body?.text ?? "") -> \(reply.status)"]
        return reply
    }

    func expect<Value: Equatable>(_ what: String, _ found: Value, _ wanted: Value) throws(End) {
        guard found != wanted else { return }
        throw .disagreement((trail + ["\(what): the node has \(found), the model \(wanted)"]).joined(separator: "\n"))
    }

    mutating func expect(_ kind: String, _ reply: Reply, status: Int) throws(End) {
        seen.insert("\(kind) \(status)")
        if reply.status != status { try expect("\(kind) \(reply.body.text)", reply.status, status) }
    }

    /// Compares a list in the response with the expected rows by the given fields, ignoring order.
    private mutating func expect(
        _ kind: String, _ reply: Reply, _ list: String, by fields: [String] = ["id"], _ wanted: [String],
        where counts: (JSONValue) -> Bool = { _ in true }
    ) throws(End) {
        try expect(kind, reply, status: 200)
        let found = (reply.body[list]?.arrayValue ?? []).filter(counts).map { row in
            fields.map { row[$0]?.stringValue ?? "" }.joined(separator: " ")
        }
        try expect(kind, found.sorted(), wanted.sorted())
    }

    /// Usually picks the id of a matching memory, and sometimes any id that has ever existed or an unknown one.
    mutating func randomID(where fits: (Memory) -> Bool = { $0.state == .live }) -> String {
        let fitting = ids.filter { model.memories[$0].map(fits) ?? false }
        return rng.pick(fitting.isEmpty || rng.chance(1, of: 6) ? ids + ["\(tenant)-none"] : fitting)
    }

    // MARK: Reads

    private mutating func read() async throws(End) {
        let (namespace, tag, id) = (rng.pick(namespaces), rng.pick([tenant, "\(tenant)-1", "\(tenant)-2"]), randomID())
        let listed = model.listed(caller)
        let tagged = listed.filter { $0.tags.contains(tag) }.map(\.id)
        let local = listed.filter { $0.namespace == namespace }
        switch Int.random(in: 0..<9, using: &rng) {
        case 0: try expect("list", await call("GET", "memories?limit=99&tags=\(tag)"), "memories", tagged)
        case 1: try expect("search", await call("GET", "search?limit=99&q=\(tenant)&tags=\(tag)"), "results", tagged)
        case 2:
            try expect("recall", await call("GET", "recall?limit=50&context=\(tenant)&tags=\(tag)"), "memories", tagged)
        case 3:
            try expect("get", await call("GET", "memories/\(id)"), status: model.lookUp(id, caller) == nil ? 404 : 200)
        case 4: try await compareLinks(of: id)
        case 5:
            let reply = try await call("POST", "session/start", ["namespace": .string(namespace)])
            try expect("session", reply, "memories", local.map(\.id)) { $0["tags"] != ["_namespace_standard"] }
        case 6:
            let reply = try await call("GET", "contradictions?topic=\(tenant)-a")
            try expect("contradictions", reply, "memories", listed.filter { $0.title == "\(tenant)-a" }.map(\.id))
        case 7:
            let reply = try await call("GET", "archive?limit=999&namespace=\(namespace)")
            try expect("archived", reply, "archived", model.archived(in: namespace, caller).map(\.id))
        default:
            let wanted = messages.filter { $0.receiver == caller.name }.map(\.text)
            try expect("inbox", await call("GET", "inbox?unread_only=true"), "messages", by: ["from", "title"], wanted)
        }
    }

    mutating func compareLinks(of id: String) async throws(End) {
        let reached = model.links.filter { model.canAccess($0.key, caller) }
        let all = reached.keys.filter { $0.source == id || $0.target == id }
        try expect(
            "links", await call("GET", "links/\(id)"), "links", by: ["source_id", "target_id", "relation"],
            all.map { "\($0.source) \($0.target) \($0.relation)" })
        let valid = all.filter { $0.source == id && reached[$0] == true }.map { "\($0.target) \($0.relation)" }
        let reply = try await call("GET", "kg/timeline?source_id=\(id)")
        try expect("timeline", reply, "events", by: ["target_id", "relation"], valid) { $0["valid_until"] == .null }
    }

    private mutating func compareMemories() async throws(End) {
        caller.viewingNamespace = nil
        let rows = try await call("GET", "memories?limit=99&tags=\(tenant)").body["memories"]?.arrayValue ?? []
        let (found, wanted) = (Set(rows.map(memory)), Set(model.listed(caller)))
        try expect("memories", found.subtracting(wanted), wanted.subtracting(found))
    }

    private func memory(_ row: JSONValue) -> Memory {
        func text(_ key: String) -> String { (row[key] ?? row["metadata"]?[key])?.stringValue ?? "" }
        var life = RulesModel.Expiry.never
        // Explicit expiries are within an hour, whereas the default expiry is six hours away.
        if let end = UnixSeconds.value(row["expires_at"]).integerValue {
            life = end > startSeconds + 5 * 3_600 ? .usual : .set(Int64(end))
        }
        return Memory(
            id: text("id"), namespace: text("namespace"), title: text("title"), content: text("content"),
            scope: text("scope"), author: text("agent_id"),
            tags: Set(row["tags"]?.arrayValue?.compactMap(\.stringValue) ?? []), isLong: text("tier") == "long",
            expiry: life, writer: row["metadata"]?["updated_by"]?.stringValue)
    }
}
