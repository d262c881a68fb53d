import Client
import HistoryCheckers
import JSON

/// Memories with a short life: there until their time is over, and gone on every node afterwards.
///
/// Lifetimes are a few seconds, so the clocks must be right. Use other workloads with clock faults.
public struct ExpiryWorkload: Workload {
    public let name = "expiry"
    public let summary = "memories live for seconds; none may vanish early or be seen late"

    public init() {}
    public func problem(with database: any Database) -> String? { needsMneme(database) }

    public func step(_ worker: inout Worker) async {
        guard !worker.dice.chance(1, of: 3), let id = worker.bed.recent("mortals", among: 60, &worker.dice) else {
            let seconds = Int64.random(in: 2...6, using: &worker.dice)
            let body: JSONValue = [
                "title": .string("mortal \(worker.bed.uniqueNumber())"), "content": "for a while",
                "namespace": "mortals", "ttl_secs": .integer(seconds),
            ]
            let answer = await worker.perform("store", ["seconds": .integer(seconds)], shown: { $0["id"] ?? .null }) {
                await MnemeDatabase.send(.post("/api/v1/memories", body), on: $0)
            }
            if case .ok(let body, _, _) = answer, let id = body["id"] { worker.bed.remember("mortals", id) }
            return
        }
        await Self.look(id, &worker)
    }

    private static func look(_ id: JSONValue, _ worker: inout Worker) async {
        // A list leaves out what has expired; a single memory is shown until it is collected.
        let target = "/api/v1/memories?limit=1000&namespace=mortals"
        let isThere = { (body: JSONValue) -> JSONValue in
            .bool((body["memories"]?.arrayValue ?? []).contains { $0["id"] == id })
        }
        await worker.perform("look", id, shown: isThere) {
            await MnemeDatabase.read(ClientRequest(method: "GET", target: target), on: $0)
        }
    }

    public func finish(_ worker: inout Worker) async {
        // The first ones have been gone for long, the last may still be there.
        let mortals = worker.bed.remembered("mortals")
        for id in mortals.prefix(15) + mortals.suffix(15) { await Self.look(id, &worker) }
    }

    public func judge(_ calls: [Call], limits: LinearizabilityLimits) -> [Judgement] { [ExpiryJudge.judge(calls)] }
}
