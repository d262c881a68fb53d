import Client
import HistoryCheckers
import JSON

/// Memories that were promised an hour or more. No run is that long, so none may vanish in one, whatever clocks say,
/// and nobody who recalls a memory may take any of its life.
///
/// Expired memories are collected every second. Some titles are imported again while the memory before is over, and
/// waits to be collected: they have a new life. The workload tracks each memory's promised life and the latest expiry
/// that anybody has seen. It never shortens a life on purpose once others know the memory.
public struct LivesWorkload: Workload {
    public let name = "lives"
    public let summary = "memories live for an hour or more; no recall, import or wrong clock may take any of it"
    public let serveArguments = ["--gc-interval", "1"]
    private static let namespace = "lives"
    private static let kind = "lives"
    /// An hour, a day, a month, a year.
    private static let lives: [Int64] = [3_600, 86_400, 2_592_000, 31_536_000]
    /// Nodes whose clocks differ by ten seconds go by their own.
    private static let toleranceSeconds: Int64 = 30

    public init() {}
    public func problem(with database: any Database) -> String? { needsMneme(database) }

    public func step(_ worker: inout Worker) async {
        let draw = Int.random(in: 0..<20, using: &worker.dice)
        // Few at a time, so that some are recalled often enough to be promoted.
        guard draw > 3, let life = worker.bed.recent(Self.kind, among: 12, &worker.dice) else {
            return draw == 0 ? await Self.revive(&worker) : await Self.begin(&worker)
        }
        if draw < 14 { await Self.recall(life, &worker) } else { await Self.look(life, &worker) }
    }

    private static func begin(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let (word, isShort) = (MemoryWorkload.word(number), worker.dice.chance(1, of: 2))
        // Recalls leave a life alone that was set, so half of them are the usual ones of their tiers.
        let isSet = worker.dice.chance(1, of: 2)
        let usual: Int64 = isShort ? 21_600 : 604_800
        let seconds = isSet ? worker.dice.pick(lives) : usual
        let body: JSONValue = [
            "title": .string("life \(number)"), "content": .string("there is a \(word) in it"),
            "namespace": .string(namespace), "tier": isShort ? "short" : "mid",
            "ttl_secs": isSet ? .integer(seconds) : .null,
        ]
        let promised = UnixSeconds.now + seconds - toleranceSeconds
        guard let id = await worker.tell("store", .post("/api/v1/memories", body))?["id"] else { return }
        await look(["id": id, "word": .string(word), "end": .integer(promised)], &worker)
    }

    /// Ends a life, and imports another of the same name before anybody has collected the first.
    private static func revive(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let (word, title) = (MemoryWorkload.word(number), JSONValue.string("life \(number)"))
        let memories = "/api/v1/memories"
        let first = ClientRequest.post(
            memories, ["title": title, "content": "the first", "namespace": .string(namespace), "tier": "short"])
        guard let id = await worker.tell("store", first)?["id"] else { return }
        let end = ClientRequest.with(
            "PUT", "\(memories)/\(id.stringValue ?? "")", ["expires_at": "2001-01-01T00:00:00Z"])
        guard await worker.tell("end", end) != nil else { return }
        let now = JSONValue.string(UnixSeconds.text(UnixSeconds.now))
        let row: JSONValue = [
            "id": id, "title": title, "content": .string("there is a \(word) in it"), "namespace": .string(namespace),
            "created_at": now, "updated_at": now,
        ]
        let second = ClientRequest.post("/api/v1/import", ["memories": [row]])
        guard await worker.tell("import", second) != nil else { return }
        let life: JSONValue = ["id": id, "word": .string(word), "end": .null]
        await recall(life, as: "import", &worker)
        await look(life, &worker)
    }

    /// What is over is not found.
    private static func recall(_ life: JSONValue, as promise: JSONValue = "life", _ worker: inout Worker) async {
        let (id, word) = (life["id"] ?? .null, life["word"]?.stringValue ?? "")
        let input: JSONValue = ["promise": promise, "id": id, "expects": ["found": true]]
        let target = "/api/v1/recall?context=\(word)&namespace=\(namespace)&limit=5"
        await worker.look("recall", target, input) { body in
            ["found": .bool((body["memories"]?.arrayValue ?? []).contains { $0["id"] == id })]
        }
    }

    /// The end may only have moved away, and for whoever wants to change it the memory is the same as before.
    private static func look(_ life: JSONValue, _ worker: inout Worker) async {
        let id = life["id"] ?? .null
        var expected = JSONObject([("there", true)])
        if let version = life["etag"] { expected["etag"] = version }
        let input: JSONValue = [
            "promise": "end", "id": id, "expects": .object(expected), "least": ["end": life["end"] ?? .null],
        ]
        let shown = { (body: JSONValue) -> JSONValue in
            let memory = body["memory"] ?? .null
            return [
                "there": .bool(!memory.isNull), "etag": body["etag"] ?? .null,
                "end": UnixSeconds.value(memory["expires_at"]),
            ]
        }
        guard let body = await worker.look("look", "/api/v1/memories/\(id.stringValue ?? "")", input, shown: shown)
        else { return }
        let seen = shown(body)
        guard seen["there"] == true, life["etag"] == nil || seen["end"] != life["end"] else { return }
        worker.bed.remember(
            kind,
            [
                "id": id, "word": life["word"] ?? .null, "end": seen["end"] ?? .null,
                "etag": seen["etag"] ?? .null,
            ])
    }

    public func finish(_ worker: inout Worker) async {
        await Self.revive(&worker)
        let lives = worker.bed.remembered(Self.kind)
        // The same questions to every node.
        for life in MemoryWorkload.lastOnes(lives) {
            await Self.recall(life, &worker)
            await Self.look(life, &worker)
        }
    }

    public func judge(_ calls: [Call], limits: LinearizabilityLimits) -> [Judgement] {
        [KeptPromiseJudge.judge(calls, promises: ["life", "end", "import"])]
    }
}
