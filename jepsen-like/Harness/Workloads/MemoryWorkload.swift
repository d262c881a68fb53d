import Client
import HistoryCheckers
import JSON

/// Stores, updates and deletes memories as agents do, and immediately searches and recalls them on any node.
///
/// Each memory's content has one unique word, which searches look for. It also has a common word that a third of all
/// memories share. A search for the common word within a namespace or tag that has only one memory must find that
/// memory, however many others contain the word. Each memory is also checked as a register, so every write that is
/// compared later must be conditional.
public struct MemoryWorkload: Workload {
    public let name = "memories"
    public let summary = "memories are stored, updated, deleted and searched through all nodes"
    private static let namespace = "notes"
    /// There are three, so that none occurs in most memories. Ranking may ignore a word that common.
    private static let commonWords = ["lantern", "harbour", "orchard"]
    /// The limit of a filtered search, which is far lower than the number of memories that contain its word.
    private static let filteredHitsMax = 3
    /// How many of the newest memories, and how many of the older ones, the final reads cover.
    private static let finalReads = (newest: 20, older: 40)

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func step(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let known = worker.bed.recent("memories", among: 40, &worker.rng)
        guard let known, let id = known["id"], let path = id.stringValue else {
            return await Self.store(number, &worker)
        }
        let target = "/api/v1/memories/\(path)"
        switch Int.random(in: 0..<20, using: &worker.rng) {
        case 0..<5: await Self.store(number, &worker)
        case 5..<9:
            let word = Self.word(number)
            let content = JSONValue.string("the \(word) in the \(Self.commonWord(number)) was changed")
            let request = ClientRequest.with("PUT", target, ["content": content])
            let input: JSONValue = ["id": id, "content": content, "word": .string(word)]
            let result = await worker.perform("update", input, summarize: { ["version": $0["version"] ?? .null] }) {
                await MnemeDatabase.send(request, on: $0)
            }
            if case .ok = result { worker.bed.remember("memories", ["id": id, "word": .string(word)]) }
        case 9..<11:
            await worker.perform("delete", id, summarize: { _ in .null }) {
                await MnemeDatabase.send(ClientRequest(method: "DELETE", target: target), on: $0)
            }
        case 11..<15: await Self.get(id, &worker)
        case 15..<18: await Self.find(known["word"]?.stringValue ?? "", &worker)
        default:
            guard let corner = worker.bed.recent("corners", among: 200, &worker.rng) else {
                return await Self.storeIsolated(number, &worker)
            }
            let field = worker.rng.chance(1, of: 2) ? "namespace" : "tags"
            await Self.findIsolated(corner, by: field, &worker)
        }
    }

    private static func get(_ id: JSONValue, _ worker: inout Worker) async {
        let request = ClientRequest(method: "GET", target: "/api/v1/memories/\(id.stringValue ?? "")")
        await worker.perform("get", id, summarize: { $0["memory"]?["content"] ?? .null }) {
            await MnemeDatabase.read(request, on: $0)
        }
    }

    private static func commonWord(_ number: Int) -> String { commonWords[number % commonWords.count] }

    /// Returns a unique word. It has only letters, so that no tokenizer splits it, and no suffix that stemming would
    /// remove.
    static func word(_ number: Int) -> String {
        let letters = Array("bcdfghjkmpqtvwxz")
        return "zq" + String((0..<6).map { letters[number >> (4 * $0) & 15] }) + "o"
    }

    private static func store(_ number: Int, _ worker: inout Worker) async {
        if worker.rng.chance(1, of: 8) { return await storeIsolated(number, &worker) }
        let word = word(number)
        let (title, content) = ("note \(number)", "there is a \(word) in the \(commonWord(number))")
        let body: JSONValue = [
            "title": .string(title), "content": .string(content), "namespace": .string(namespace),
        ]
        let input: JSONValue = ["title": .string(title), "content": .string(content), "word": .string(word)]
        let result = await worker.perform("store", input, summarize: { ["id": $0["id"] ?? .null] }) {
            await MnemeDatabase.send(.post("/api/v1/memories", body), on: $0)
        }
        if case .ok(let body, _, _) = result, let id = body["id"] {
            worker.bed.remember("memories", ["id": id, "word": .string(word)])
        }
    }

    private static func find(_ word: String, _ worker: inout Worker) async {
        await find(word, "namespace=\(namespace)", limit: 20, ["query": .string(word)], &worker)
    }

    private static func find(
        _ word: String, _ filter: String, limit: Int, _ input: JSONValue, _ worker: inout Worker
    ) async {
        let isRecall = worker.rng.chance(1, of: 2)
        let query = isRecall ? "recall?touch=false&context=\(word)" : "search?q=\(word)"
        let target = "/api/v1/\(query)&\(filter)&limit=\(limit)"
        let ids = { (body: JSONValue) -> JSONValue in
            .array(((body["memories"] ?? body["results"])?.arrayValue ?? []).compactMap { $0["id"] })
        }
        await worker.perform(isRecall ? "recall" : "search", input, summarize: ids) {
            await MnemeDatabase.read(ClientRequest(method: "GET", target: target), on: $0)
        }
    }

    /// Stores a memory with its own namespace and tag, which is never updated. It is long, so that keyword ranking
    /// prefers other memories with the same word.
    private static func storeIsolated(_ number: Int, _ worker: inout Worker) async {
        let (corner, word) = ("corner\(number)", commonWord(number))
        let content = "of all that was said on that long evening she only remembers the \(word) beside the gate"
        let body: JSONValue = [
            "title": .string("from \(corner)"), "content": .string(content), "namespace": .string(corner),
            "tags": [.string(corner)],
        ]
        let input: JSONValue = ["title": .string("from \(corner)"), "content": .string(content)]
        let result = await worker.perform("store", input, summarize: { ["id": $0["id"] ?? .null] }) {
            await MnemeDatabase.send(.post("/api/v1/memories", body), on: $0)
        }
        if case .ok(let body, _, _) = result, let id = body["id"] {
            worker.bed.remember("corners", ["id": id, "corner": .string(corner), "word": .string(word)])
        }
    }

    private static func findIsolated(_ known: JSONValue, by field: String, _ worker: inout Worker) async {
        guard let id = known["id"], let corner = known["corner"]?.stringValue, let word = known["word"]?.stringValue
        else { return }
        let filter = "\(field)=\(corner)"
        let input: JSONValue = ["query": .string(word), "expects": [id], "only": true, "filter": .string(filter)]
        await find(word, filter, limit: filteredHitsMax, input, &worker)
    }

    public func finish(_ worker: inout Worker) async {
        // Include the oldest, which the most other memories can outrank.
        let corners = worker.bed.remembered("corners")
        for (position, corner) in (corners.prefix(20) + corners.dropFirst(20).suffix(20)).enumerated() {
            // Send the same query to every node, so that the harness can check that at least one responded to it.
            await Self.findIsolated(corner, by: position.isMultiple(of: 2) ? "namespace" : "tags", &worker)
        }
        for known in Self.finalSample(worker.bed.remembered("memories")) {
            await Self.find(known["word"]?.stringValue ?? "", &worker)
            await Self.get(known["id"] ?? .null, &worker)
        }
    }

    /// Samples the memories of the whole run, because a node may lack data from before a snapshot that it installed.
    static func finalSample(_ memories: [JSONValue]) -> [JSONValue] {
        let older = memories.dropLast(finalReads.newest)
        let distance = max(1, (older.count + finalReads.older - 1) / finalReads.older)
        return stride(from: 0, to: older.count, by: distance).map { older[$0] } + memories.suffix(finalReads.newest)
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [MemoryChecker.check(calls), RegisterHistoryChecker.check(Self.registers(calls), limits: limits)]
    }

    /// Converts the operations to reads and writes of one register per memory. No client knows a memory's id before its
    /// store is acknowledged, so unacknowledged stores are left out.
    static func registers(_ calls: [Call]) -> [Call] {
        calls.compactMap { call in
            var call = call
            switch call.function {
            case "store":
                guard call.outcome == .ok else { return nil }
                call.key = call.output["id"]?.stringValue
                call.function = "write"
                call.input = call.input["content"] ?? .null
                call.output = call.input
            case "update":
                // An update of a memory that has been deleted fails and changes nothing.
                call.key = call.input["id"]?.stringValue
                call.function = "write"
                call.input = call.input["content"] ?? .null
            case "delete":
                call.key = call.input.stringValue
                call.function = "write"
                call.input = .null
            case "get":
                call.key = call.input.stringValue
                call.function = "read"
            default: return nil
            }
            return call
        }
    }
}
