import Client
import HistoryCheckers
import JSON

/// Stores memories with TTLs of an hour or more, and checks that neither recalls nor wrong clocks shorten them.
///
/// No run lasts that long, so no memory may expire during one. Expired memories are garbage-collected every second.
/// Some titles are imported again while their previous memory has expired but is not yet collected, and must then get a
/// new TTL. The workload tracks each memory's guaranteed expiry and the latest expiry that any client has seen. It
/// never shortens a TTL once other clients know the memory.
public struct LivesWorkload: Workload {
    public let name = "lives"
    public let summary = "memories have TTLs of an hour or more; no recall, import or wrong clock may shorten them"
    public let serveArguments = ["--gc-interval", "1"]
    private static let namespace = "lives"
    private static let kind = "lives"
    /// TTLs of an hour, a day, a month and a year.
    private static let ttls: [Int64] = [3_600, 86_400, 2_592_000, 31_536_000]
    /// Allows for clock skew, because nodes whose clocks differ by up to ten seconds each use their own.
    private static let toleranceSeconds: Int64 = 30

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func step(_ worker: inout Worker) async {
        let draw = Int.random(in: 0..<20, using: &worker.rng)
        // Pick among only a few memories, so that some are recalled often enough to be promoted.
        guard draw > 3, let memory = worker.bed.recent(Self.kind, among: 12, &worker.rng) else {
            return draw == 0 ? await Self.reimportExpired(&worker) : await Self.store(&worker)
        }
        if draw < 14 { await Self.recall(memory, &worker) } else { await Self.checkExpiry(memory, &worker) }
    }

    private static func store(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let (word, isShort) = (MemoryWorkload.word(number), worker.rng.chance(1, of: 2))
        // Recalls do not change an explicit expiry, so half of the memories use their tier's default TTL.
        let isExplicit = worker.rng.chance(1, of: 2)
        let defaultTTL: Int64 = isShort ? 21_600 : 604_800
        let seconds = isExplicit ? worker.rng.pick(ttls) : defaultTTL
        let body: JSONValue = [
            "title": .string("life \(number)"), "content": .string("there is a \(word) in it"),
            "namespace": .string(namespace), "tier": isShort ? "short" : "mid",
            "ttl_secs": isExplicit ? .integer(seconds) : .null,
        ]
        let promised = UnixSeconds.now + seconds - toleranceSeconds
        guard let id = await worker.writeStep("store", .post("/api/v1/memories", body))?["id"] else { return }
        await checkExpiry(["id": id, "word": .string(word), "end": .integer(promised)], &worker)
    }

    /// Expires a memory, then imports one with the same title before the first is garbage-collected.
    private static func reimportExpired(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let (word, title) = (MemoryWorkload.word(number), JSONValue.string("life \(number)"))
        let memories = "/api/v1/memories"
        let first = ClientRequest.post(
            memories, ["title": title, "content": "the first", "namespace": .string(namespace), "tier": "short"])
        guard let id = await worker.writeStep("store", first)?["id"] else { return }
        let end = ClientRequest.with(
            "PUT", "\(memories)/\(id.stringValue ?? "")", ["expires_at": "2001-01-01T00:00:00Z"])
        guard await worker.writeStep("end", end) != nil else { return }
        let now = JSONValue.string(UnixSeconds.text(UnixSeconds.now))
        let row: JSONValue = [
            "id": id, "title": title, "content": .string("there is a \(word) in it"), "namespace": .string(namespace),
            "created_at": now, "updated_at": now,
        ]
        let second = ClientRequest.post("/api/v1/import", ["memories": [row]])
        guard await worker.writeStep("import", second) != nil else { return }
        let tracked: JSONValue = ["id": id, "word": .string(word), "end": .null]
        await recall(tracked, as: "import", &worker)
        await checkExpiry(tracked, &worker)
    }

    /// Checks that a recall finds the memory. A recall does not return expired memories.
    private static func recall(_ tracked: JSONValue, as promise: JSONValue = "life", _ worker: inout Worker) async {
        let (id, word) = (tracked["id"] ?? .null, tracked["word"]?.stringValue ?? "")
        let input: JSONValue = ["promise": promise, "id": id, "expects": ["found": true]]
        let target = "/api/v1/recall?context=\(word)&namespace=\(namespace)&limit=5"
        await worker.readStep("recall", target, input) { body in
            ["found": .bool((body["memories"]?.arrayValue ?? []).contains { $0["id"] == id })]
        }
    }

    /// Checks that the memory's expiry has not moved earlier and that its ETag is unchanged, so that conditional writes
    /// still succeed.
    private static func checkExpiry(_ tracked: JSONValue, _ worker: inout Worker) async {
        let id = tracked["id"] ?? .null
        var expected = JSONObject([("there", true)])
        if let version = tracked["etag"] { expected["etag"] = version }
        let input: JSONValue = [
            "promise": "end", "id": id, "expects": .object(expected), "least": ["end": tracked["end"] ?? .null],
        ]
        let shown = { (body: JSONValue) -> JSONValue in
            let memory = body["memory"] ?? .null
            return [
                "there": .bool(!memory.isNull), "etag": body["etag"] ?? .null,
                "end": UnixSeconds.value(memory["expires_at"]),
            ]
        }
        guard
            let body = await worker.readStep(
                "look", "/api/v1/memories/\(id.stringValue ?? "")", input, summarize: shown)
        else { return }
        let seen = shown(body)
        guard seen["there"] == true, tracked["etag"] == nil || seen["end"] != tracked["end"] else { return }
        worker.bed.record(
            kind,
            [
                "id": id, "word": tracked["word"] ?? .null, "end": seen["end"] ?? .null,
                "etag": seen["etag"] ?? .null,
            ])
    }

    public func finish(_ worker: inout Worker) async {
        await Self.reimportExpired(&worker)
        // Send the same queries to every node.
        for tracked in worker.bed.sample(of: Self.kind) {
            await Self.recall(tracked, &worker)
            await Self.checkExpiry(tracked, &worker)
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [KeptPromiseChecker.check(calls, promises: ["life", "end", "import"])]
    }
}
