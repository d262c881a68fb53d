// The clients of a simulated fleet, and the checks of what they were told.

import JSON
import Operations
import SimulationCheckers

/// What the clients know.
struct Clients {
    /// A memory whose content is a number that no other write uses.
    struct Register {
        var id = ""
        var namespace: String

        var path: String { "/api/v1/memories/\(id)" }

        func body(content: String) -> JSONValue {
            ["title": "register", "namespace": .string(namespace), "content": .string(content), "tags": ["register"]]
        }
    }

    /// A copy of one shard, kept from its feed.
    struct Copy {
        var position: String?
        var memories: [String: JSONValue] = [:]
    }

    static let count = 4
    static let narrowSubtree = "east"

    var administratorKey: String?
    var narrowKey: String?
    var registers: [Register] = []
    /// The notes that were stored and not deleted.
    var notes = Set<String>()
    /// Every state of a register that a client has read.
    var seen: [Int: [(value: UInt32, version: Int)]] = [:]
    var copies: [String: Copy] = [:]
    var history = History()
    var lastNumber: UInt32 = 0
}

extension FleetRun {
    struct Answer {
        var status: Int
        var json: JSONValue
        var version: Int?

        func memories() -> [JSONValue] { json["memories"]?.arrayValue ?? [] }
    }

    @discardableResult
    func send(
        _ method: String, _ target: String, _ body: JSONValue? = nil, headers: [(String, String)] = [],
        key: String? = nil, through given: Node? = nil
    ) async -> Answer {
        let node = given ?? scheduler.pick(nodes)
        let credential = (key ?? clients.administratorKey).map { [("x-api-key", $0)] } ?? []
        let response = await node.api.respond(
            method, target, headers: [("content-type", "application/json")] + credential + headers,
            body: body?.encoded() ?? [])
        report.requests += 1
        let text = String(decoding: response.body.prefix(200), as: UTF8.self)
        trace?("\(scheduler.milliseconds) ms: \(node.shard.name) \(method) \(target): \(response.status) \(text)")
        // The status says enough about a body that is not JSON.
        let json = (try? JSONValue.parse(response.body)) ?? .null
        let version = response.header("etag").flatMap { Int($0.filter(\.isNumber)) }
        return Answer(status: response.status, json: json, version: version)
    }

    /// Sends a request through random nodes, with one idempotency key, until its outcome is known.
    private func insist(
        _ method: String, _ target: String, _ body: JSONValue? = nil, headers: [(String, String)] = []
    ) async -> Answer {
        let headers = headers + [("idempotency-key", "k\(nextNumber())")]
        while true {
            let answer = await send(method, target, body, headers: headers)
            if answer.status == 503, !hasTime { violate(.history, "\(method) \(target) is never accepted") }
            guard answer.status == 503, hasTime else { return answer }
            // A long pause lets a move and other writes happen before the next attempt.
            await scheduler.wait(upTo: scheduler.pick([20, 20, 200, 1_500]))
        }
    }

    private func nextNumber() -> UInt32 {
        clients.lastNumber += 1
        return clients.lastNumber
    }

    func prepareClients() async {
        func key(_ role: String, in pattern: String) async -> String {
            let grant: JSONValue = ["may": [.string(role)], "in": .string(pattern)]
            let body: JSONValue = ["agent_id": .string(role), "grants": [grant]]
            let answer = await send("POST", "/cluster/v1/keys", body, through: nodes[0])
            guard let secret = answer.json["secret"]?.stringValue else { fatalError("no key: \(answer)") }
            return secret
        }
        clients.administratorKey = await key("admin", in: "**")
        clients.narrowKey = await key("read", in: Clients.narrowSubtree + "/**")
        for namespace in Self.namespaces {
            var register = Clients.Register(namespace: namespace)
            let answer = await insist("POST", "/api/v1/memories", register.body(content: "0"))
            guard let id = answer.json["id"]?.stringValue else { fatalError("no register: \(answer)") }
            register.id = id
            clients.registers.append(register)
        }
    }

    func work(as client: Int) async {
        while hasFaults {
            await scheduler.wait(upTo: 120)
            let key = scheduler.next(below: clients.registers.count)
            switch scheduler.next(below: 20) {
            case 0..<5: await read(key, as: client)
            case 5..<11: await write(key, as: client)
            case 11..<13: await compareAndSet(key, as: client)
            case 13..<15: await storeAndDelete(in: clients.registers[key].namespace)
            case 15..<18: await list()
            case 18: await lookWithNarrowKey(at: clients.registers[key])
            default: await followFeed(of: scheduler.pick(nodes).shard.name)
            }
        }
    }

    // MARK: Registers

    private func invoke(_ action: Action, _ key: Int, as client: Int, value: UInt32 = 0, expected: UInt32 = 0) -> Int {
        let operation = Operation(
            client: UInt32(client), action: action, key: UInt32(key), value: value, expected: expected)
        return clients.history.invoke(operation, atNanoseconds: now)
    }

    private var now: UInt64 { UInt64(scheduler.milliseconds) * 1_000_000 }

    private func read(_ key: Int, as client: Int) async {
        let operation = invoke(.read, key, as: client)
        let least = clients.seen[key]?.map(\.version).max() ?? 0
        let answer = await send("GET", clients.registers[key].path)
        guard let value = answer.json["memory"]?["content"]?.stringValue.flatMap(UInt32.init),
            let version = answer.version
        else { return expect(answer, in: [], of: "a get by id", .coverage) }
        clients.history.succeed(operation, atNanoseconds: now, result: value)
        clients.seen[key, default: []].append((value, version))
        if version < least { violate(.history, "a register has the version \(version) after \(least)") }
    }

    /// Writes by id or by title, because the two are routed differently.
    private func write(_ key: Int, as client: Int) async {
        let (value, register) = (nextNumber(), clients.registers[key])
        let operation = invoke(.write, key, as: client, value: value)
        let answer =
            scheduler.chance(percent: 50)
            ? await insist("POST", "/api/v1/memories", register.body(content: "\(value)"))
            : await insist("PUT", register.path, ["content": .string("\(value)")])
        expect(answer, in: [200, 201], of: "a write", .history)
        if answer.status < 300 { clients.history.succeed(operation, atNanoseconds: now) }
    }

    /// Writes if the register has a state that was read, which may have been before a move.
    private func compareAndSet(_ key: Int, as client: Int) async {
        guard let seen = clients.seen[key] else { return }
        let (old, value) = (scheduler.pick(scheduler.chance(percent: 50) ? seen : seen.suffix(1)), nextNumber())
        let operation = invoke(.compareAndSet, key, as: client, value: value, expected: old.value)
        let answer = await insist(
            "PUT", clients.registers[key].path, ["content": .string("\(value)")],
            headers: [("if-match", "\"\(old.version)\"")])
        expect(answer, in: [200, 409], of: "a conditional write", .history)
        if answer.status == 200 { clients.history.succeed(operation, atNanoseconds: now) }
        if answer.status == 409 { clients.history.fail(operation, atNanoseconds: now) }
    }

    /// A repeated delete can be answered only from its kept outcome.
    private func storeAndDelete(in namespace: String) async {
        let note: JSONValue = [
            "title": .string("n\(nextNumber())"), "namespace": .string(namespace), "content": "note",
        ]
        let stored = await insist("POST", "/api/v1/memories", note)
        guard let id = stored.json["id"]?.stringValue else { return expect(stored, in: [], of: "a store", .history) }
        clients.notes.insert(id)
        guard scheduler.chance(percent: 85) else { return }
        await scheduler.wait(upTo: 200)
        expect(await insist("DELETE", "/api/v1/memories/\(id)"), in: [200], of: "a delete", .history)
        clients.notes.remove(id)
    }

    /// Any request may also get 503.
    private func expect(_ answer: Answer, in statuses: [Int], of request: String, _ promise: FleetPromise) {
        guard answer.status != 503, !statuses.contains(answer.status) else { return }
        violate(promise, "\(request) got \(answer.status) \(answer.json["error"]?.stringValue ?? "")")
    }

    // MARK: Gathered reads

    private func list() async {
        let isPartial = scheduler.chance(percent: 30)
        let answer = await send("GET", "/api/v1/memories?tags=register" + (isPartial ? "&partial=true" : ""))
        guard answer.status == 200 else { return expect(answer, in: [], of: "a list", .coverage) }
        let found = answer.memories().compactMap { $0["namespace"]?.stringValue }.sorted()
        let isExcused = isPartial && answer.json["missing_shards"]?.arrayValue?.isEmpty == false
        guard found != (isExcused ? Set(found).sorted() : Self.namespaces.sorted()) else { return }
        violate(.coverage, "a list has the registers \(found)")
    }

    private func lookWithNarrowKey(at register: Clients.Register) async {
        let isGranted = { (namespace: String) in namespace.hasPrefix(Clients.narrowSubtree) }
        let target = scheduler.pick([register.path, "/api/v1/memories", "/api/v1/recall?touch=false&context=register"])
        let answer = await send("GET", target, key: clients.narrowKey)
        let memories = answer.memories() + [answer.json["memory"] ?? .null]
        for namespace in memories.compactMap({ $0["namespace"]?.stringValue }) where !isGranted(namespace) {
            violate(.grants, "\(target) shows a memory of \(namespace)")
        }
    }

    /// Applies one page of a shard's feed to its copy.
    /// - Returns: Whether more pages follow.
    @discardableResult
    private func followFeed(of shard: String) async -> Bool {
        var copy = clients.copies[shard] ?? Clients.Copy()
        let target = "/api/v2/feed?limit=8" + (copy.position.map { "&after=\($0)" } ?? "")
        let answer = await send("GET", target, headers: [("x-mneme-shard", shard)])
        expect(answer, in: [200], of: "a page of the feed", .feed)
        // Another client may have applied the same page meanwhile.
        guard answer.status == 200, clients.copies[shard]?.position == copy.position else { return false }
        for id in answer.json["gone"]?.arrayValue ?? [] { copy.memories[id.stringValue ?? ""] = nil }
        if let range = answer.json["range"], range != .null {
            let (after, through) = (range["after"]?.integerValue ?? .min, range["through"]?.integerValue ?? .max)
            copy.memories = copy.memories.filter { _, memory in
                memory["row"]?.integerValue.map { $0 <= after || $0 > through } ?? true
            }
        }
        for memory in answer.memories() { copy.memories[memory["id"]?.stringValue ?? ""] = memory }
        copy.position = answer.json["position"]?.stringValue
        clients.copies[shard] = copy
        return answer.json["more"] == true
    }

    // MARK: After the faults

    func checkFinalState() async {
        for key in clients.registers.indices { await read(key, as: 0) }
        let verdict = RegisterChecker.check(clients.history)
        if !verdict.isValid { violate(.history, verdict.description) }
        guard hasTime else { return }
        let memories = await send("GET", "/api/v1/memories?limit=200").memories()
        let ids = memories.compactMap { $0["id"]?.stringValue }
        let wanted = clients.notes.union(clients.registers.map(\.id))
        if ids.sorted() != wanted.sorted() {
            violate(.history, "the fleet has \(ids.count) memories, but its clients have kept \(wanted.count)")
        }
        for shard in Set(nodes.map(\.shard.name)).sorted() {
            while await followFeed(of: shard) {}
        }
        let texts = { (memories: [JSONValue]) in
            memories.map { "\($0["id"]?.stringValue ?? "") \($0["content"]?.stringValue ?? "")" }.sorted()
        }
        let (copied, stored) = (texts(clients.copies.values.flatMap(\.memories.values)), texts(memories))
        if copied != stored { violate(.feed, "the copies have \(copied), but the fleet has \(stored)") }
    }
}
