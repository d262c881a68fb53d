import Client
import HistoryCheckers
import JSON

/// Remembers, corrects, stores, updates, deletes, links and searches memories, as agents do.
///
/// A client reads an object before and after it changes it, so that no later change can hide a lost one. A *note* is
/// updated and deleted, and a *fact* is corrected.
///
/// Each note's content has one unique word, which searches look for. It also has a common word that a third of all
/// notes share. A search for the common word within a namespace or tag that has only one memory must find that memory,
/// however many others contain the word.
public struct MemoryWorkload: Workload {
    public let name = "memories"
    public let summary = "memories are remembered, corrected, stored, updated, deleted, linked and searched"
    public let operationsPerStep = 2.5
    /// There are three, so that none occurs in most memories. Ranking may ignore a word that common.
    private static let commonWords = ["lantern", "harbour", "orchard"]
    /// The limit of a filtered search, which is far lower than the number of memories that contain its word.
    private static let filteredHitsMax = 3
    /// Few enough that one list returns a whole namespace.
    private static let numbersPerNamespace = 200
    /// How many of the newest notes the clients compete for.
    static let activeCount = 20
    private static let author = "ada"

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func step(_ worker: inout Worker) async {
        guard let note = worker.bed.recent("notes", among: Self.activeCount, &worker.rng) else {
            return await Self.addNote(&worker)
        }
        switch Int.random(in: 0..<28, using: &worker.rng) {
        case 0..<6: await Self.addNote(&worker)
        case 6..<9: await Self.correctFact(&worker)
        case 9..<12: await Self.update(note, &worker)
        case 12..<14: await Self.delete(note, &worker)
        case 14..<21: await LinkChanges.step(&worker)
        case 21: await Self.list(note["namespace"] ?? .null, &worker)
        case 22, 23: await worker.sendAgain()
        case 24, 25: await Self.find(note, &worker)
        default:
            guard !worker.rng.chance(1, of: 3), let corner = worker.bed.recent("corners", among: 200, &worker.rng)
            else { return await Self.storeIsolated(&worker) }
            await Self.findIsolated(corner, by: worker.rng.pick(["namespace", "tags"]), &worker)
        }
    }

    /// Returns a unique word. It has only letters, so that no tokenizer splits it, and no suffix that stemming would
    /// remove.
    static func word(_ number: Int) -> String {
        let letters = Array("bcdfghjkmpqtvwxz")
        return "zq" + String((0..<6).map { letters[number >> (4 * $0) & 15] }) + "o"
    }

    private static func commonWord(_ number: Int) -> String { commonWords[number % commonWords.count] }
    private static func root(_ bed: TestBed) -> String { bed.access.namespace + "/notes" }
    private static func namespace(_ number: Int, _ bed: TestBed) -> String {
        "\(root(bed))/\(number / numbersPerNamespace)"
    }

    // MARK: Changes

    /// Creates a memory, reads it and shares it with the other clients.
    /// - Parameters:
    ///   - fields: The fields that the request gives the memory. The shared value has them too, with `id` and `name`.
    ///   - pool: The kind under which it is shared.
    private static func create(
        _ function: String, _ name: String, _ fields: JSONValue, _ request: ClientRequest, in pool: String,
        _ worker: inout Worker
    ) async {
        let access = worker.bed.access
        let promised = MemoryFields.promised(by: fields, author: access.agent ?? author)
        let response = await worker.change(function, key: name, promised, access.request(request, by: author)) {
            function == "correct"
                ? MemoryFields.shown($0) : ["id": $0["id"] ?? .null, "version": $0["version"] ?? .null]
        }
        guard let id = response?["id"] else { return }
        let memory = promised.adding("id", id).adding("name", .string(name))
        for kind in [pool, "memories"] { worker.bed.record(kind, memory) }
        await get(memory, &worker)
    }

    private static func addNote(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let name = "note \(number)"
        let content = "there is a \(word(number)) in the \(commonWord(number))"
        let namespace = namespace(number, worker.bed)
        let isStored = worker.rng.chance(1, of: 2)
        let body =
            isStored
            ? MemoryFields.stored(number, title: name, content, in: namespace)
            : MemoryFields.remembered(number, content, in: namespace)
        await create(
            isStored ? "store" : "remember", name, body.adding("word", .string(word(number))),
            .post(isStored ? "/api/v1/memories" : "/api/v2/remember", body), in: "notes", &worker)
    }

    /// Corrects a recent fact, which another client may have corrected already, or remembers a new one.
    private static func correctFact(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let name = "fact \(number)"
        let content = "Meeting \(word(number)) is in room \(number): “Zürich”,\nnext to the \"stairs\""
        guard !worker.rng.chance(1, of: 3), let old = worker.bed.recent("facts", among: 2, &worker.rng) else {
            let body = MemoryFields.remembered(number, content, in: namespace(number, worker.bed))
            let request = ClientRequest.post("/api/v2/remember", body)
            return await create("remember", name, body, request, in: "facts", &worker)
        }
        // A correction inherits every other field.
        var fields = old.adding("content", .string(content)).objectValue ?? JSONObject()
        fields["name"] = nil
        let target = "/api/v2/memories/\(old["id"]?.stringValue ?? "")/correct"
        await create(
            "correct", name, .object(fields), .post(target, ["content": .string(content)]), in: "facts", &worker)
        // Recall must now mark the old fact.
        let oldWord = old["content"]?.stringValue?.split(separator: " ").dropFirst().first ?? ""
        await find(old.adding("word", .string(String(oldWord))), &worker)
    }

    private static func update(_ note: JSONValue, _ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let word = JSONValue.string(word(number))
        // The title changes too, because a derived title has the old word.
        var body: JSONValue = [
            "title": .string("edition \(number)"),
            "content": .string("the \(Self.word(number)) in the \(commonWord(number)) was changed"),
        ]
        if worker.rng.chance(1, of: 2) {
            body = body.adding("tags", [.string("t\(number)")]).adding("priority", .count(1 + number % 9))
        }
        await get(note, &worker)
        let response = await worker.change(
            "update", key: note["name"]?.stringValue, body.adding("id", note["id"]).adding("word", word),
            .with("PUT", target(note), body), summarize: MemoryFields.shown(_:))
        if response != nil { worker.bed.record("notes", note.adding("word", word)) }
        await get(note, &worker)
    }

    private static func delete(_ note: JSONValue, _ worker: inout Worker) async {
        await get(note, &worker)
        let request = ClientRequest(method: "DELETE", target: target(note))
        await worker.change("delete", key: note["name"]?.stringValue, note["id"] ?? .null, request)
        await get(note, &worker)
    }

    /// Stores a memory with its own namespace and tag, which is never updated. It is long, so that keyword ranking
    /// prefers other memories with the same word.
    private static func storeIsolated(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let corner = JSONValue.string("\(root(worker.bed))/corner\(number)")
        let name = "corner \(number)"
        let content =
            "of all that was said on evening \(number) she only remembers the gate and the \(commonWord(number))"
        let body: JSONValue = [
            "title": .string(name), "content": .string(content), "namespace": corner, "tags": [corner], "tier": "long",
        ]
        await create("store", name, body, .post("/api/v1/memories", body), in: "corners", &worker)
    }

    // MARK: Reads

    private static func target(_ memory: JSONValue) -> String { "/api/v1/memories/\(memory["id"]?.stringValue ?? "")" }

    private static func get(_ memory: JSONValue, _ worker: inout Worker) async {
        await worker.read("get", key: memory["name"]?.stringValue, memory["id"] ?? .null, target(memory)) {
            MemoryFields.shown(in: $0).adding("links", LinkChanges.shown(in: $0) ?? [])
        }
    }

    private static func list(_ namespace: JSONValue, _ worker: inout Worker) async {
        let target = "/api/v1/memories?versions=true&limit=1000&namespace=\(namespace.stringValue ?? "")"
        await worker.read("list", ["namespace": namespace], target) { response in
            response["memories"]?.arrayValue.map { .array($0.map(MemoryFields.shown(_:))) } ?? response
        }
    }

    private static func find(_ note: JSONValue, _ worker: inout Worker) async {
        let filter = "namespace=\(note["namespace"]?.stringValue ?? "")"
        await find(["query": note["word"] ?? .null], filter, limit: 20, &worker)
    }

    private static func findIsolated(_ corner: JSONValue, by field: String, _ worker: inout Worker) async {
        let filter = "\(field)=\(corner["namespace"]?.stringValue ?? "")"
        let word = corner["content"]?.stringValue?.split(separator: " ").last ?? ""
        let input: JSONValue = [
            "query": .string(String(word)), "expects": [corner["id"] ?? .null], "only": true, "filter": .string(filter),
        ]
        await find(input, filter, limit: filteredHitsMax, &worker)
    }

    private static func find(_ input: JSONValue, _ filter: String, limit: Int, _ worker: inout Worker) async {
        let isRecall = worker.rng.chance(1, of: 2)
        let query = (isRecall ? "recall?touch=false&context=" : "search?q=") + (input["query"]?.stringValue ?? "")
        await worker.read(isRecall ? "recall" : "search", input, "/api/v1/\(query)&\(filter)&limit=\(limit)") {
            let hits = (($0["memories"] ?? $0["results"])?.arrayValue ?? []).map { hit -> JSONValue in
                let fields: JSONValue = [
                    "id": hit["id"] ?? .null, "title": hit["title"] ?? .null, "content": hit["content"] ?? .null,
                ]
                return fields.adding("is_corrected", isRecall ? .bool(hit["superseded_by"]?.isNull == false) : nil)
            }
            return .array(hits)
        }
    }

    public func finish(_ worker: inout Worker) async {
        let root = Self.root(worker.bed)
        await worker.listMemories("list", below: root)
        for memory in worker.bed.recorded("memories") { await Self.get(memory, &worker) }
        await LinkChanges.finish(&worker)
        for note in worker.bed.sample(of: "notes") { await Self.find(note, &worker) }
        for (position, corner) in worker.bed.sample(of: "corners").enumerated() {
            // Send the same query to every node, so that the harness can check that at least one responded to it.
            await Self.findIsolated(corner, by: position.isMultiple(of: 2) ? "namespace" : "tags", &worker)
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        let results = [MemoryChecker.check(calls, limits: limits), SearchChecker.check(calls)]
        // The histories of release 0.5.0 have no lists, links or repeated writes.
        guard calls.contains(where: { $0.function == "list" }) else { return results }
        return results + [LinkChecker.check(calls, limits: limits), RepeatChecker.check(calls)]
    }
}
