import Client
import JSON

/// Sends random requests as three agents in private namespaces, and compares each response with `RulesModel`.
///
/// Only this scenario changes its namespaces, so many scenarios can run on one cluster at once. After each write, all
/// memories are compared with the model. The writes are in `RulesScenario+Writes.swift`.
public struct RulesStory {
    public typealias Reply = (status: Int, body: JSONValue)
    /// Sends a request, and returns nil if its outcome is unknown.
    public typealias Send = (ClientRequest) async -> Reply?
    typealias Note = RulesModel.Note

    /// The reason why a scenario stopped early.
    public enum End: Error {
        case noAnswer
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
    var dice: Dice
    var model = RulesModel()
    var who = RulesModel.Asker(name: "")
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
        dice = Dice(seed: seed, stream: tenant)
    }

    /// Performs the given number of random reads and writes, and throws at the first disagreement or missing response.
    public mutating func run(steps: Int) async throws(End) {
        for _ in 0..<steps {
            who = RulesModel.Asker(name: dice.pick(agents))
            if dice.chance(1, of: 3) {
                if dice.chance(2, of: 3) { who.position = dice.pick(namespaces) }
                try await read()
            } else {
                if dice.chance(1, of: 5) { who.position = dice.pick(namespaces) }
                try await write()
                try await compareMemories()
            }
        }
    }

    // MARK: Requests

    /// Sends a request as the current caller. All agents number their idempotency keys the same way, and one write in
    /// ten is sent twice.
    mutating func ask(_ method: String, _ path: String, _ body: JSONValue? = nil) async throws(End) -> Reply {
        let position = who.position.map { (path.contains("?") ? "&" : "?") + "as_agent=\($0)" } ?? ""
        var request = ClientRequest(
            method: method, target: "/api/v1/\(path)\(position)", headers: [.init("X-Agent-Id", who.name)],
            body: body?.encoded())
        if method != "GET" {
            keyCounts[who.name, default: 0] += 1
            request.idempotencyKey = "\(tenant)-\(keyCounts[who.name] ?? 0)"
            if dice.chance(1, of: 10), await send(request) == nil { throw .noAnswer }
        }
        guard let reply = await send(request) else { throw .noAnswer }
        requestCount += 1
        trail = trail.suffix(7) + ["\(who.name): \(method) \(request.target) \(body?.text ?? "") -> \(reply.status)"]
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
    mutating func someID(where fits: (Note) -> Bool = { $0.place == .live }) -> String {
        let fitting = ids.filter { model.notes[$0].map(fits) ?? false }
        return dice.pick(fitting.isEmpty || dice.chance(1, of: 6) ? ids + ["\(tenant)-none"] : fitting)
    }

    // MARK: Reads

    private mutating func read() async throws(End) {
        let (namespace, tag, id) = (dice.pick(namespaces), dice.pick([tenant, "\(tenant)-1", "\(tenant)-2"]), someID())
        let listed = model.listed(who)
        let tagged = listed.filter { $0.tags.contains(tag) }.map(\.id)
        let local = listed.filter { $0.namespace == namespace }
        switch Int.random(in: 0..<9, using: &dice) {
        case 0: try expect("list", await ask("GET", "memories?limit=99&tags=\(tag)"), "memories", tagged)
        case 1: try expect("search", await ask("GET", "search?limit=99&q=\(tenant)&tags=\(tag)"), "results", tagged)
        case 2:
            try expect("recall", await ask("GET", "recall?limit=50&context=\(tenant)&tags=\(tag)"), "memories", tagged)
        case 3: try expect("get", await ask("GET", "memories/\(id)"), status: model.reach(id, who) == nil ? 404 : 200)
        case 4: try await compareLinks(of: id)
        case 5:
            let reply = try await ask("POST", "session/start", ["namespace": .string(namespace)])
            try expect("session", reply, "memories", local.map(\.id)) { $0["tags"] != ["_namespace_standard"] }
        case 6:
            let reply = try await ask("GET", "contradictions?topic=\(tenant)-a")
            try expect("contradictions", reply, "memories", listed.filter { $0.title == "\(tenant)-a" }.map(\.id))
        case 7:
            let reply = try await ask("GET", "archive?limit=999&namespace=\(namespace)")
            try expect("archived", reply, "archived", model.archived(in: namespace, who).map(\.id))
        default:
            let wanted = messages.filter { $0.receiver == who.name }.map(\.text)
            try expect("inbox", await ask("GET", "inbox?unread_only=true"), "messages", by: ["from", "title"], wanted)
        }
    }

    mutating func compareLinks(of id: String) async throws(End) {
        let reached = model.links.filter { model.reaches($0.key, who) }
        let all = reached.keys.filter { $0.source == id || $0.target == id }
        try expect(
            "links", await ask("GET", "links/\(id)"), "links", by: ["source_id", "target_id", "relation"],
            all.map { "\($0.source) \($0.target) \($0.relation)" })
        let valid = all.filter { $0.source == id && reached[$0] == true }.map { "\($0.target) \($0.relation)" }
        let reply = try await ask("GET", "kg/timeline?source_id=\(id)")
        try expect("timeline", reply, "events", by: ["target_id", "relation"], valid) { $0["valid_until"] == .null }
    }

    private mutating func compareMemories() async throws(End) {
        who.position = nil
        let rows = try await ask("GET", "memories?limit=99&tags=\(tenant)").body["memories"]?.arrayValue ?? []
        let (found, wanted) = (Set(rows.map(note)), Set(model.listed(who)))
        try expect("memories", found.subtracting(wanted), wanted.subtracting(found))
    }

    private func note(_ row: JSONValue) -> Note {
        func text(_ key: String) -> String { (row[key] ?? row["metadata"]?[key])?.stringValue ?? "" }
        var life = RulesModel.Life.never
        // Explicit expiries are within an hour, whereas the default expiry is six hours away.
        if let end = UnixSeconds.value(row["expires_at"]).integerValue {
            life = end > startSeconds + 5 * 3_600 ? .usual : .set(Int64(end))
        }
        return Note(
            id: text("id"), namespace: text("namespace"), title: text("title"), content: text("content"),
            scope: text("scope"), author: text("agent_id"),
            tags: Set(row["tags"]?.arrayValue?.compactMap(\.stringValue) ?? []), isLong: text("tier") == "long",
            life: life, writer: row["metadata"]?["updated_by"]?.stringValue)
    }
}
