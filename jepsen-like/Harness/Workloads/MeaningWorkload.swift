import Client
import ClusterTools
import Drills
import HistoryCheckers
import JSON

/// Recalls memories by vector search alone. Every node must have the vectors as well as the rows, whether its state
/// came from the log or a snapshot.
///
/// A vector may be computed shortly after its memory is stored, so a memory must be found only once some client has
/// found it. Memories are deleted but never updated, because the new vector could be late again.
public struct MeaningWorkload: Workload {
    public let name = "meaning"
    public let summary = "memories are recalled by vector search alone through all nodes; needs --model"
    private static let hitsMax = 20
    private static let finalQueryCount = 120

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? {
        if let problem = needsMneme(database) { return problem }
        guard let mneme = database as? MnemeDatabase, mneme.options.modelDirectory == nil else { return nil }
        return "\(name) needs an embedding model: pass its directory with --model"
    }

    public func step(_ worker: inout Worker) async {
        let draw = Int.random(in: 0..<10, using: &worker.rng)
        guard draw >= 3, let stored = worker.bed.recent("told", among: 60, &worker.rng) else {
            return await Self.store(&worker)
        }
        switch draw {
        case 3:
            let id = stored["id"] ?? .null
            await worker.perform("delete", id, summarize: { _ in .null }) {
                await MnemeDatabase.send(
                    ClientRequest(method: "DELETE", target: "/api/v1/memories/\(id.stringValue ?? "")"), on: $0)
            }
        case 4..<7: await Self.recall(stored, isKnown: false, &worker)
        default:
            guard let found = worker.bed.recent("found", among: 400, &worker.rng) else { return }
            await Self.recall(found, isKnown: true, &worker)
        }
    }

    private static func store(_ worker: inout Worker) async {
        let text = VariedText(worker.bed.uniqueNumber(), seed: worker.bed.seed)
        let body: JSONValue = [
            "title": .string(text.title), "content": .string(text.content), "namespace": "meant",
        ]
        let result = await worker.perform(
            "store", ["title": .string(text.title)], summarize: { ["id": $0["id"] ?? .null] }
        ) {
            await MnemeDatabase.send(.post("/api/v1/memories", body), on: $0)
        }
        if case .ok(let body, _, _) = result, let id = body["id"] {
            worker.bed.record("told", ["id": id, "text": .string(text.embeddedText)])
        }
    }

    /// - Parameter isKnown: Whether a client has already found the memory, in which case this recall must find it too.
    private static func recall(_ memory: JSONValue, isKnown: Bool, _ worker: inout Worker) async {
        guard let id = memory["id"], let text = memory["text"] else { return }
        var query = QueryString()
        query.add("ranking", "vector")
        query.add("context", text.stringValue)
        query.add("touch", "false")
        query.add("limit", hitsMax)
        let target = "/api/v1/recall" + query.text
        let ids = { (body: JSONValue) -> JSONValue in
            .array((body["memories"]?.arrayValue ?? []).compactMap { $0["id"] })
        }
        let result = await worker.perform(
            "recall", ["query": text, "expects": isKnown ? [id] : []], summarize: ids
        ) {
            await MnemeDatabase.read(ClientRequest(method: "GET", target: target), on: $0)
        }
        guard !isKnown, case .ok(let body, _, _) = result, ids(body).arrayValue?.contains(id) == true else { return }
        worker.bed.record("found", memory)
    }

    /// Recalls both old and new memories, because a node may lack only the vectors from before a snapshot that it
    /// installed.
    public func finish(_ worker: inout Worker) async {
        let found = worker.bed.recorded("found")
        let distance = max(1, found.count / Self.finalQueryCount)
        for position in stride(from: 0, to: found.count, by: distance) {
            await Self.recall(found[position], isKnown: true, &worker)
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] { [SearchChecker.check(calls)] }
}
