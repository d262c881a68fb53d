import Client
import HistoryCheckers
import JSON

/// Proposes memories that need the approval of two agents before they are stored.
///
/// An agent may vote twice or after the decision, but only on an existing proposal.
public struct GovernanceWorkload: Workload {
    public let name = "governance"
    public let summary = "agents propose, approve and reject; each proposal must be decided once and executed once"
    private static let agents = ["ada", "bob", "cyd", "dan", "eve"]
    private static let quorum = 2
    private static let namespace = "governed"
    /// The maximum number of times that the proposals are read to get two equal results in a row.
    private static let readingsMax = 20

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        let policy: JSONValue = [
            "governance": ["write": "approve", "approver": ["consensus": .integer(Int64(Self.quorum))]]
        ]
        var requests = [ClientRequest.post("/api/v1/namespaces/\(Self.namespace)/standard", policy)]
        for agent in Self.agents {
            requests.append(.post("/api/v1/agents", ["agent_id": .string(agent), "agent_type": "human"]))
        }
        for request in requests {
            let result = await MnemeDatabase.send(request, on: NodeConnection(bed.database.endpoint(of: 0)))
            guard case .ok = result else { throw HarnessError("the policy could not be set: \(result)") }
        }
    }

    public func step(_ worker: inout Worker) async {
        let bed = worker.bed
        guard !worker.rng.chance(1, of: 3), let pending = bed.recent("pending", among: 6, &worker.rng) else {
            let title = "plan \(bed.uniqueNumber())"
            let request = ClientRequest.post(
                "/api/v1/memories",
                ["title": .string(title), "content": "to be approved", "namespace": .string(Self.namespace)],
                headers: [.init("X-Agent-Id", "fay")])
            let shown = { (body: JSONValue) -> JSONValue in ["pending": body["pending_id"] ?? .null] }
            let result = await worker.perform("propose", ["title": .string(title)], summarize: shown) {
                await MnemeDatabase.send(request, on: $0)
            }
            if case .ok(let body, _, _) = result, let id = body["pending_id"] { bed.remember("pending", id) }
            return
        }
        let decision = worker.rng.chance(1, of: 8) ? "reject" : "approve"
        let agents = Self.agents.shuffled(using: &worker.rng)
        let result = await Self.vote(decision, on: pending, by: agents[0], &worker)
        // Late approvals from agents that are unaware of the decision must not execute the action again.
        guard case .ok(let body, _, _) = result, body["executed"] == true, worker.rng.chance(1, of: 2) else { return }
        for agent in agents.prefix(3) { await Self.vote("approve", on: pending, by: agent, &worker) }
    }

    @discardableResult
    private static func vote(
        _ decision: String, on pending: JSONValue, by agent: String, _ worker: inout Worker
    ) async -> OperationResult {
        let request = ClientRequest.post(
            "/api/v1/pending/\(pending.stringValue ?? "")/\(decision)", [:], headers: [.init("X-Agent-Id", agent)])
        return await worker.perform(
            decision, ["pending": pending, "agent": .string(agent)], summarize: Self.decision
        ) {
            await MnemeDatabase.send(request, on: $0)
        }
    }

    private static func decision(_ body: JSONValue) -> JSONValue {
        guard body["executed"] == true else { return ["status": "pending"] }
        return ["status": "executed", "memory": body["memory_id"] ?? .null]
    }

    public func finish(_ worker: inout Worker) async {
        await worker.perform("final") { connection in
            await Self.outcome {
                await MnemeDatabase.readAll("/api/v1/pending?limit=1000", "pending", on: connection)
            } memories: {
                let stored = "/api/v1/memories?limit=1000&namespace=\(Self.namespace)"
                return await MnemeDatabase.readAll(stored, "memories", on: connection)
            }
        }
    }

    /// Reads the proposals and the memories as a consistent pair. A vote that got no response may still take effect, so
    /// the proposals are read before and after the memories until they are unchanged.
    static func outcome(
        proposals: () async -> OperationResult, memories: () async -> OperationResult
    ) async -> OperationResult {
        var last = await proposals()
        for _ in 1..<readingsMax {
            guard case .ok(let before, _, _) = last else { return last }
            let stored = await memories()
            guard case .ok(let rows, _, _) = stored else { return stored }
            last = await proposals()
            guard case .ok(let after, _, let index) = last else { return last }
            if after == before { return .ok(entries(after, rows), version: nil, index: index) }
        }
        return .failed("the proposals changed while they were being read")
    }

    private static func entries(_ pending: JSONValue, _ memories: JSONValue) -> JSONValue {
        let titles = Dictionary(grouping: memories.arrayValue ?? []) { $0["title"]?.stringValue ?? "" }
            .mapValues(\.count)
        return .object(JSONObject((pending.arrayValue ?? []).map { entry($0, titles) }))
    }

    private static func entry(_ action: JSONValue, _ titles: [String: Int]) -> (String, JSONValue) {
        let status = action["status"]?.stringValue ?? ""
        let executed = titles[action["payload"]?["title"]?.stringValue ?? ""] ?? 0
        return (
            action["id"]?.stringValue ?? "",
            [
                // One command both approves and executes an action, so "approved" means executed even if no memory is
                // visible.
                "status": .string(status == "approved" ? "executed" : status),
                "approvals": .array((action["approvals"]?.arrayValue ?? []).compactMap { $0["agent_id"] }),
                "executed": .integer(Int64(executed)),
            ]
        )
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [GovernanceChecker.check(calls, quorum: Self.quorum, nodes: Set(calls.compactMap(\.node)).count)]
    }
}
