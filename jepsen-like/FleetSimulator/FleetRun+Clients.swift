// The clients of the workload `faults`, and the checks of what they were told.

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
        var isInNarrowSubtree: Bool { namespace.hasPrefix(Clients.narrowSubtree) }

        func body(content: String) -> JSONValue {
            ["title": "register", "namespace": .string(namespace), "content": .string(content), "tags": ["register"]]
        }
    }

    /// A write with an idempotency key, and the answer that every repetition must get.
    struct Write {
        var method: String
        var target: String
        var body: JSONValue?
        var headers: [(String, String)]
        var answer: FleetRun.Answer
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
    var writes: [Write] = []
    /// Every state of a register that a client has read.
    var seen: [Int: [(value: UInt32, version: Int)]] = [:]
    var copies: [String: Copy] = [:]
    var history = History()
    var lastNumber: UInt32 = 0
}

extension FleetRun {
    private static let listTarget = "/api/v1/memories?tags=register"
    /// A recall touches nothing, because a node does that on other threads.
    private static let recallTarget = "/api/v1/recall?touch=false&context=register"

    private func nextNumber() -> UInt32 {
        clients.lastNumber += 1
        return clients.lastNumber
    }

    /// Sends a write with one idempotency key until its outcome is known.
    private func writeOnce(
        _ method: String, _ target: String, _ body: JSONValue? = nil, headers: [(String, String)] = []
    ) async -> Answer {
        let headers = headers + [("idempotency-key", "k\(nextNumber())")]
        let answer = await insist(method, target, body, headers: headers)
        clients.writes.append(.init(method: method, target: target, body: body, headers: headers, answer: answer))
        return answer
    }

    private func createKey(_ role: String, in pattern: String) async -> JSONValue {
        let grant: JSONValue = ["may": [.string(role)], "in": .string(pattern)]
        return await send(
            "POST", "/cluster/v1/keys", ["agent_id": .string(role), "grants": [grant]], through: nodes[0]
        )
        .json
    }

    func prepareClients() async {
        clients.administratorKey = await createKey("admin", in: "**")["secret"]?.stringValue
        clients.narrowKey = await createKey("read", in: Clients.narrowSubtree + "/**")["secret"]?.stringValue
        precondition(clients.administratorKey != nil && clients.narrowKey != nil, "the root has refused a key")
        for namespace in Self.namespaces {
            var register = Clients.Register(namespace: namespace)
            let answer = await writeOnce("POST", "/api/v1/memories", register.body(content: "0"))
            guard let id = answer.json["id"]?.stringValue else { fatalError("no register: \(answer)") }
            register.id = id
            clients.registers.append(register)
        }
    }

    func work(as client: Int) async {
        while isWorking {
            await scheduler.wait(upTo: 120)
            let key = scheduler.next(below: clients.registers.count)
            switch scheduler.next(below: 100) {
            case 0..<20: await read(key, as: client)
            case 20..<45: await write(key, as: client)
            case 45..<55: await compareAndSet(key, as: client)
            case 55..<65: await storeAndDelete(in: clients.registers[key].namespace)
            case 65..<72: await repeatWrite()
            case 72..<90: await gather(as: client)
            case 90..<93: await getWithNarrowKey(clients.registers[key])
            case 93..<95: await revokeKey()
            default: await followFeed(of: scheduler.pick(Self.shardNames))
            }
        }
    }

    /// While there are faults, any request may also get 503.
    private func expect(_ answer: Answer, in statuses: [Int], of request: String, _ promise: FleetPromise) {
        guard answer.status != 503, !statuses.contains(answer.status) else { return }
        violate(promise, "\(request) got \(answer.status) \(answer.json["error"]?.stringValue ?? "")")
    }

    // MARK: Single memories

    private func invoke(_ action: Action, _ key: Int, as client: Int, value: UInt32 = 0, expected: UInt32 = 0) -> Int {
        let operation = Operation(
            client: UInt32(client), action: action, key: UInt32(key), value: value, expected: expected)
        return clients.history.invoke(operation, atNanoseconds: now)
    }

    private var now: UInt64 { UInt64(scheduler.milliseconds) * 1_000_000 }

    /// Ends a read with the value of the register that it has returned, if any.
    @discardableResult
    private func complete(read operation: Int, with memory: JSONValue?) -> UInt32? {
        guard let value = memory?["content"]?.stringValue.flatMap(UInt32.init) else {
            clients.history.fail(operation, atNanoseconds: now)
            return nil
        }
        clients.history.succeed(operation, atNanoseconds: now, result: value)
        return value
    }

    private func read(_ key: Int, as client: Int) async {
        let operation = invoke(.read, key, as: client)
        let least = clients.seen[key]?.map(\.version).max() ?? 0
        let answer = await send("GET", clients.registers[key].path)
        guard let value = complete(read: operation, with: answer.json["memory"]), let version = answer.version else {
            return expect(answer, in: [], of: "a get by id", .coverage)
        }
        clients.seen[key, default: []].append((value, version))
        if version < least { violate(.history, "a register has the version \(version) after \(least)") }
    }

    /// Writes by id or by title, because the two are routed differently. A write without an idempotency key is sent
    /// once, and must have no effect if it is refused.
    private func write(_ key: Int, as client: Int) async {
        let (value, register) = (nextNumber(), clients.registers[key])
        let operation = invoke(.write, key, as: client, value: value)
        let (method, target, body): (String, String, JSONValue) =
            scheduler.chance(percent: 50)
            ? ("POST", "/api/v1/memories", register.body(content: "\(value)"))
            : ("PUT", register.path, ["content": .string("\(value)")])
        let answer =
            scheduler.chance(percent: 25) ? await send(method, target, body) : await writeOnce(method, target, body)
        expect(answer, in: [200, 201], of: "a write", .history)
        if answer.status < 300 {
            clients.history.succeed(operation, atNanoseconds: now)
        } else if answer.json["outcome"] != "unknown", hasTime {
            clients.history.fail(operation, atNanoseconds: now)
        }
    }

    /// Writes if the register has a state that was read, which may have been before a move.
    private func compareAndSet(_ key: Int, as client: Int) async {
        guard let seen = clients.seen[key] else { return }
        let (old, value) = (scheduler.pick(scheduler.chance(percent: 50) ? seen : seen.suffix(1)), nextNumber())
        let operation = invoke(.compareAndSet, key, as: client, value: value, expected: old.value)
        let answer = await writeOnce(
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
        let stored = await writeOnce("POST", "/api/v1/memories", note)
        guard let id = stored.json["id"]?.stringValue else { return expect(stored, in: [], of: "a store", .history) }
        clients.notes.insert(id)
        guard scheduler.chance(percent: 85) else { return }
        await scheduler.wait(upTo: 200)
        expect(await writeOnce("DELETE", "/api/v1/memories/\(id)"), in: [200], of: "a delete", .history)
        clients.notes.remove(id)
    }

    /// Repeats any earlier write, as a client does whose answer was lost. Its subtree has often moved since.
    private func repeatWrite() async {
        let write = scheduler.pick(clients.writes)
        let answer = await send(write.method, write.target, write.body, headers: write.headers)
        let texts = [write.answer, answer].map { "\($0.status) \($0.json["id"]?.text ?? "") \($0.version ?? 0)" }
        guard answer.status != 503, texts[0] != texts[1] else { return }
        violate(.history, "\(write.method) \(write.target) got \(texts[0]), and its repetition \(texts[1])")
    }

    // MARK: Gathered reads

    /// Lists or recalls the registers. Each one in the answer counts as a read of it.
    private func gather(as client: Int) async {
        let (isNarrow, isPartial) = (scheduler.chance(percent: 30), scheduler.chance(percent: 30))
        let target = scheduler.pick([Self.listTarget, Self.listTarget, Self.recallTarget])
        let reads = clients.registers.indices.map { invoke(.read, $0, as: client) }
        let answer = await send(
            "GET", target + (isPartial ? "&partial=true" : ""), key: isNarrow ? clients.narrowKey : nil)
        expect(answer, in: [200], of: target, .coverage)
        let mayLack =
            answer.status != 200 || answer.json["shards_skipped"] != nil
            || (isPartial && answer.json["missing_shards"]?.arrayValue?.isEmpty == false)
        for (register, read) in zip(clients.registers, reads) {
            let found = answer.memories.filter { $0["id"]?.stringValue == register.id }
            complete(read: read, with: found.first)
            if isNarrow, !register.isInNarrowSubtree {
                if !found.isEmpty { violate(.grants, "\(target) shows a narrow key \(register.namespace)") }
            } else if found.count > 1 || (found.isEmpty && !mayLack) {
                violate(.coverage, "\(target) has the register of \(register.namespace) \(found.count) times")
            }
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
        for memory in answer.memories { copy.memories[memory["id"]?.stringValue ?? ""] = memory }
        copy.position = answer.json["position"]?.stringValue
        clients.copies[shard] = copy
        return answer.json["more"] == true
    }

    // MARK: Keys

    private func getWithNarrowKey(_ register: Clients.Register) async {
        let answer = await send("GET", register.path, key: clients.narrowKey)
        let status = register.isInNarrowSubtree ? 200 : 404
        expect(answer, in: [status], of: "a narrow key's get in \(register.namespace)", .grants)
    }

    /// Revokes a new key. Every shard that the answer does not name as pending must refuse the key from then on.
    private func revokeKey() async {
        let key = await createKey("read", in: "**")
        guard let id = key["id"]?.stringValue, let secret = key["secret"]?.stringValue else { return }
        await scheduler.wait(upTo: 1_000)
        let revoked = await insist("DELETE", "/cluster/v1/keys/\(id)")
        expect(revoked, in: [200, 202], of: "a revocation", .grants)
        let pending = revoked.status == 202 ? revoked.json["pending_shards"]?.arrayValue ?? [] : []
        for shard in Self.shardNames where revoked.status < 300 && !pending.contains(.string(shard)) {
            let node = scheduler.pick(nodes.filter { $0.shard.name == shard })
            let answer = await send(
                "GET", Self.listTarget, headers: [("x-mneme-shard", shard)], key: secret, through: node)
            expect(answer, in: [401], of: "a revoked key's list on \(shard)", .grants)
        }
    }

    // MARK: After the faults

    func checkFinalState() async {
        for key in clients.registers.indices { await read(key, as: 0) }
        let verdict = RegisterChecker.check(clients.history)
        if !verdict.isValid { violate(.history, verdict.description) }
        // Otherwise a move or a write has not ended, which has been reported.
        guard hasTime else { return }
        let memories = await send("GET", "/api/v1/memories?limit=200").memories
        let ids = memories.compactMap { $0["id"]?.stringValue }
        let wanted = clients.notes.union(clients.registers.map(\.id))
        if ids.sorted() != wanted.sorted() {
            violate(.history, "the fleet has \(ids.count) memories, but its clients have kept \(wanted.count)")
        }
        for shard in Self.shardNames {
            while await followFeed(of: shard) {}
        }
        let texts = { (memories: [JSONValue]) in
            memories.map { "\($0["id"]?.stringValue ?? "") \($0["content"]?.stringValue ?? "")" }.sorted()
        }
        let (copied, stored) = (texts(clients.copies.values.flatMap(\.memories.values)), texts(memories))
        if copied != stored { violate(.feed, "the copies have \(copied), but the fleet has \(stored)") }
    }

    /// Uses each register while one or both of the other shards are silent.
    func checkIndependence() async {
        guard hasTime else { return }
        let map = states[0].map
        for register in clients.registers {
            let owner = map.owner(of: register.namespace)
            let others = Self.shardNames.filter { $0 != owner }
            let silent = Set(scheduler.chance(percent: 50) ? others : [scheduler.pick(others)])
            faults.stop(silent, silently: true)
            let node = scheduler.pick(nodes.filter { !silent.contains($0.shard.name) })
            let (scope, start) = ("&namespace=\(register.namespace)", scheduler.milliseconds)
            var answers = [
                await send("POST", "/api/v1/memories", register.body(content: "0"), through: node),
                await send("GET", register.path, through: node),
                await send("GET", Self.listTarget + scope, through: node),
            ]
            // Another shard first asks the one that made the id, which is the root, for up to 500 ms.
            let limit = node.shard.name != owner && silent.contains(map.root) ? 750 : 250
            let time = scheduler.milliseconds - start
            // A recall is not timed, because it also asks the owners of the namespace's ancestors.
            answers.append(await send("GET", Self.recallTarget + scope, through: node))
            if time > limit || answers.contains(where: { $0.status >= 300 }) {
                violate(
                    .independence,
                    "without \(silent.sorted()), \(register.namespace) took \(time) ms for \(answers.map(\.status))")
            }
            let partial = await send("GET", Self.listTarget + "&partial=true", through: node)
            let found = partial.memories.compactMap { $0["namespace"]?.stringValue }.sorted()
            if found != Self.namespaces.filter({ !silent.contains(map.owner(of: $0)) }).sorted() {
                violate(.coverage, "without \(silent.sorted()), a partial list has \(found)")
            }
        }
    }
}
