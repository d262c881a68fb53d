import Client
import HistoryCheckers
import JSON

/// Stores memories with short TTLs. Each must be visible until it expires, and gone on every node afterwards.
///
/// The TTLs are a few seconds, so the clocks must be correct. Use other workloads with clock faults.
public struct ExpiryWorkload: Workload {
    public let name = "expiry"
    public let summary =
        "memories have TTLs of a few seconds; none may disappear early or stay visible after it expires"

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func step(_ worker: inout Worker) async {
        guard !worker.rng.chance(1, of: 3), let id = worker.bed.recent("mortals", among: 60, &worker.rng) else {
            let seconds = Int64.random(in: 2...6, using: &worker.rng)
            let body: JSONValue = [
                "title": .string("mortal \(worker.bed.uniqueNumber())"), "content": "for a while",
                "namespace": "mortals", "ttl_secs": .integer(seconds),
            ]
            let result = await worker.perform("store", ["seconds": .integer(seconds)], summarize: { $0["id"] ?? .null })
            {
                await MnemeDatabase.send(.post("/api/v1/memories", body), on: $0)
            }
            if case .ok(let body, _, _) = result, let id = body["id"] { worker.bed.record("mortals", id) }
            return
        }
        await Self.checkVisibility(id, &worker)
    }

    private static func checkVisibility(_ id: JSONValue, _ worker: inout Worker) async {
        // Use a list, which leaves out expired memories. A read by id returns them until they are garbage-collected.
        let target = "/api/v1/memories?limit=1000&namespace=mortals"
        let isThere = { (body: JSONValue) -> JSONValue in
            .bool((body["memories"]?.arrayValue ?? []).contains { $0["id"] == id })
        }
        await worker.perform("look", id, summarize: isThere) {
            await MnemeDatabase.read(ClientRequest(method: "GET", target: target), on: $0)
        }
    }

    public func finish(_ worker: inout Worker) async {
        // The oldest memories expired long ago, and the newest may still be live.
        let ids = worker.bed.recorded("mortals")
        for id in ids.prefix(15) + ids.suffix(15) { await Self.checkVisibility(id, &worker) }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] { [ExpiryChecker.check(calls)] }
}
