import Client
import HistoryCheckers
import JSON

/// Memories as agents use them: stored, changed, deleted, and found again by words and by meaning, at once and on any
/// node.
///
/// Every content has one word of its own, and a search asks for exactly that. Each has a crowded word too, which a
/// third of all share; asked for within a namespace or a tag of one memory, it has to lead to that one, however many
/// others have it. Each memory is also a register, so every write that is compared later must be conditional.
public struct MemoryWorkload: Workload {
    public let name = "memories"
    public let summary = "memories are stored, changed, deleted and searched through all nodes"
    private static let namespace = "notes"
    /// Three, so that none stands in most memories: such a word says nothing, and rankings may leave it out.
    private static let crowdedWords = ["lantern", "harbour", "orchard"]
    /// Of a search within a corner: far fewer than share its word.
    private static let cornerHitsMax = 3
    /// How many are looked at again at the end: the newest, and of all before them.
    private static let lastLooks = (newest: 20, older: 40)

    public init() {}
    public func problem(with database: any Database) -> String? { needsMneme(database) }

    public func step(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let known = worker.bed.recent("memories", among: 40, &worker.dice)
        guard let known, let id = known["id"], let path = id.stringValue else {
            return await Self.store(number, &worker)
        }
        let target = "/api/v1/memories/\(path)"
        switch Int.random(in: 0..<20, using: &worker.dice) {
        case 0..<5: await Self.store(number, &worker)
        case 5..<9:
            let word = Self.word(number)
            let content = JSONValue.string("the \(word) in the \(Self.crowdedWord(number)) was changed")
            let request = ClientRequest.with("PUT", target, ["content": content])
            let input: JSONValue = ["id": id, "content": content, "word": .string(word)]
            let answer = await worker.perform("update", input, shown: { ["version": $0["version"] ?? .null] }) {
                await MnemeDatabase.send(request, on: $0)
            }
            if case .ok = answer { worker.bed.remember("memories", ["id": id, "word": .string(word)]) }
        case 9..<11:
            await worker.perform("delete", id, shown: { _ in .null }) {
                await MnemeDatabase.send(ClientRequest(method: "DELETE", target: target), on: $0)
            }
        case 11..<15: await Self.get(id, &worker)
        case 15..<18: await Self.find(known["word"]?.stringValue ?? "", &worker)
        default:
            guard let corner = worker.bed.recent("corners", among: 200, &worker.dice) else {
                return await Self.storeInCorner(number, &worker)
            }
            let field = worker.dice.chance(1, of: 2) ? "namespace" : "tags"
            await Self.findInCorner(corner, by: field, &worker)
        }
    }

    private static func get(_ id: JSONValue, _ worker: inout Worker) async {
        let request = ClientRequest(method: "GET", target: "/api/v1/memories/\(id.stringValue ?? "")")
        await worker.perform("get", id, shown: { $0["memory"]?["content"] ?? .null }) {
            await MnemeDatabase.read(request, on: $0)
        }
    }

    private static func crowdedWord(_ number: Int) -> String { crowdedWords[number % crowdedWords.count] }

    /// Letters only, so that no tokeniser cuts it, and none that stemming would shorten.
    static func word(_ number: Int) -> String {
        let letters = Array("bcdfghjkmpqtvwxz")
        return "zq" + String((0..<6).map { letters[number >> (4 * $0) & 15] }) + "o"
    }

    private static func store(_ number: Int, _ worker: inout Worker) async {
        if worker.dice.chance(1, of: 8) { return await storeInCorner(number, &worker) }
        let word = word(number)
        let (title, content) = ("note \(number)", "there is a \(word) in the \(crowdedWord(number))")
        let body: JSONValue = [
            "title": .string(title), "content": .string(content), "namespace": .string(namespace),
        ]
        let input: JSONValue = ["title": .string(title), "content": .string(content), "word": .string(word)]
        let answer = await worker.perform("store", input, shown: { ["id": $0["id"] ?? .null] }) {
            await MnemeDatabase.send(.post("/api/v1/memories", body), on: $0)
        }
        if case .ok(let body, _, _) = answer, let id = body["id"] {
            worker.bed.remember("memories", ["id": id, "word": .string(word)])
        }
    }

    private static func find(_ word: String, _ worker: inout Worker) async {
        await find(word, "namespace=\(namespace)", limit: 20, ["query": .string(word)], &worker)
    }

    private static func find(
        _ word: String, _ filter: String, limit: Int, _ input: JSONValue, _ worker: inout Worker
    ) async {
        let isRecall = worker.dice.chance(1, of: 2)
        let question = isRecall ? "recall?touch=false&context=\(word)" : "search?q=\(word)"
        let target = "/api/v1/\(question)&\(filter)&limit=\(limit)"
        let ids = { (body: JSONValue) -> JSONValue in
            .array(((body["memories"] ?? body["results"])?.arrayValue ?? []).compactMap { $0["id"] })
        }
        await worker.perform(isRecall ? "recall" : "search", input, shown: ids) {
            await MnemeDatabase.read(ClientRequest(method: "GET", target: target), on: $0)
        }
    }

    /// A memory alone in its namespace, and alone with its tag. It is long, so that rankings by words prefer the crowd, and
    /// nobody changes it.
    private static func storeInCorner(_ number: Int, _ worker: inout Worker) async {
        let (corner, word) = ("corner\(number)", crowdedWord(number))
        let content = "of all that was said on that long evening she only remembers the \(word) beside the gate"
        let body: JSONValue = [
            "title": .string("from \(corner)"), "content": .string(content), "namespace": .string(corner),
            "tags": [.string(corner)],
        ]
        let input: JSONValue = ["title": .string("from \(corner)"), "content": .string(content)]
        let answer = await worker.perform("store", input, shown: { ["id": $0["id"] ?? .null] }) {
            await MnemeDatabase.send(.post("/api/v1/memories", body), on: $0)
        }
        if case .ok(let body, _, _) = answer, let id = body["id"] {
            worker.bed.remember("corners", ["id": id, "corner": .string(corner), "word": .string(word)])
        }
    }

    private static func findInCorner(_ known: JSONValue, by field: String, _ worker: inout Worker) async {
        guard let id = known["id"], let corner = known["corner"]?.stringValue, let word = known["word"]?.stringValue
        else { return }
        let filter = "\(field)=\(corner)"
        let input: JSONValue = ["query": .string(word), "expects": [id], "only": true, "filter": .string(filter)]
        await find(word, filter, limit: cornerHitsMax, input, &worker)
    }

    public func finish(_ worker: inout Worker) async {
        // The oldest have the largest crowd before them.
        let corners = worker.bed.remembered("corners")
        for (place, corner) in (corners.prefix(20) + corners.dropFirst(20).suffix(20)).enumerated() {
            // The same question to every node, so that it is known whether any of them answered it.
            await Self.findInCorner(corner, by: place.isMultiple(of: 2) ? "namespace" : "tags", &worker)
        }
        for known in Self.lastOnes(worker.bed.remembered("memories")) {
            await Self.find(known["word"]?.stringValue ?? "", &worker)
            await Self.get(known["id"] ?? .null, &worker)
        }
    }

    /// From the whole run: what a node lacks may be older than the snapshot that it got.
    static func lastOnes(_ memories: [JSONValue]) -> [JSONValue] {
        let older = memories.dropLast(lastLooks.newest)
        let distance = max(1, (older.count + lastLooks.older - 1) / lastLooks.older)
        return stride(from: 0, to: older.count, by: distance).map { older[$0] } + memories.suffix(lastLooks.newest)
    }

    public func judge(_ calls: [Call], limits: LinearizabilityLimits) -> [Judgement] {
        [MemoryJudge.judge(calls), RegisterJudge.judge(Self.registers(calls), limits: limits)]
    }

    /// The same calls as reads and writes of one register for each memory. Nobody can ask for a memory before its store was
    /// acknowledged, so a store without an answer is of no register.
    static func registers(_ calls: [Call]) -> [Call] {
        calls.compactMap { call in
            var call = call
            switch call.function {
            case "store":
                guard call.outcome == .ok else { return nil }
                call.key = call.output["id"]?.stringValue
                (call.function, call.input) = ("write", call.input["content"] ?? .null)
                call.output = call.input
            case "update":
                // Of a memory that is gone by then it fails, and changes nothing.
                call.key = call.input["id"]?.stringValue
                (call.function, call.input) = ("write", call.input["content"] ?? .null)
            case "delete":
                call.key = call.input.stringValue
                (call.function, call.input) = ("write", .null)
            case "get":
                call.key = call.input.stringValue
                call.function = "read"
            default: return nil
            }
            return call
        }
    }
}
