import Client
import Foundation
import HistoryCheckers
import JSON

/// Proposes memories that need approval, and races to approve and reject them.
///
/// An agent may vote twice or after the decision, but only on an existing proposal.
public struct GovernanceWorkload: Workload {
    public let name = "governance"
    public let summary = "agents propose, approve and reject; each proposal must be decided once and executed once"
    public let operationsPerStep = 2.5
    private static let voters = ["ada", "bob", "cyd", "dan", "eve"]
    private static let requester = "fay"

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    /// Returns the numbers of approvals that proposals need. Each has its own namespace.
    ///
    /// A consensus needs registered agents, whose registrations lie outside the namespace of the run.
    private static func quorums(_ bed: TestBed) -> [Int] { bed.mneme == nil ? [1] : [1, 2] }
    private static func root(_ bed: TestBed) -> String { bed.access.namespace + "/governed" }

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        var requests = Self.quorums(bed).map { quorum in
            let approver: JSONValue = quorum == 1 ? "human" : ["consensus": .count(quorum)]
            let policy: JSONValue = ["write": "approve", "approver": approver]
            return PolicyChanges.set(policy, of: "\(Self.root(bed))/\(quorum)", bed.access)
        }
        if Self.quorums(bed).contains(2) {
            requests += Self.voters.map { .post("/api/v1/agents", ["agent_id": .string($0), "agent_type": "human"]) }
        }
        let worker = Worker(bed: bed, number: 0, of: 1, roams: false)
        for request in requests {
            let result = await worker.sendUntilKnown(request, from: 0)
            guard case .ok = result else { throw HarnessError("the policy could not be set: \(result)") }
        }
    }

    public func step(_ worker: inout Worker) async {
        let recent = worker.rng.chance(3, of: 5) ? nil : worker.bed.recent("proposals", among: 4, &worker.rng)
        guard let proposal = recent == nil ? await Self.propose(&worker) : recent else { return }
        // Even a short run needs a rejection that succeeds.
        if recent == nil, worker.bed.nextCount(of: "proposed") == 1 {
            return await Self.vote("reject", on: proposal, &worker)
        }
        // Some proposals stay open for other clients, or until the end.
        if recent == nil, worker.rng.chance(1, of: 3) { return }
        if worker.rng.chance(1, of: 2) {
            // The rival uses another node.
            let rival = worker.rival()
            let decision = worker.rng.pick(["approve", "reject"])
            let racing = Task {
                var rival = rival
                await Self.vote(decision, on: proposal, &rival)
            }
            await Self.vote("approve", on: proposal, &worker)
            await racing.value
        } else {
            await Self.vote(worker.rng.chance(1, of: 4) ? "reject" : "approve", on: proposal, &worker)
        }
    }

    /// - Returns: The proposal as it is shared with the other clients, or nil unless it was acknowledged.
    private static func propose(_ worker: inout Worker) async -> JSONValue? {
        let bed = worker.bed
        let number = bed.uniqueNumber()
        let name = "plan \(number)"
        let quorum = worker.rng.pick(quorums(bed))
        let namespace = "\(root(bed))/\(quorum)"
        var body = MemoryFields.stored(number, title: name, "approve \(name)", in: namespace)
        var request = ClientRequest.post("/api/v1/memories", body).by(requester)
        var importedID: JSONValue?
        if bed.access.agent != nil {
            importedID = .string(UUID().uuidString.lowercased())
            request = importRequest(body, id: importedID ?? .null)
        } else if worker.rng.chance(1, of: 2) {
            body = MemoryFields.remembered(number, "approve \(name)", in: namespace)
            request = ClientRequest.post("/api/v2/remember", body).by(requester)
        }
        let input = MemoryFields.promised(by: body, author: requester).adding("quorum", .count(quorum))
        let id = { (response: JSONValue) in response["errors"] == [] ? importedID : response["pending_id"] }
        let response = await worker.change("propose", key: name, input, request) { response in
            id(response).map { ["pending": $0] } ?? response
        }
        guard let id = response.flatMap(id) else { return nil }
        let proposal: JSONValue = ["pending": id, "name": .string(name)]
        bed.record("proposals", proposal)
        return proposal
    }

    /// Returns an import of another agent's proposal, because a key cannot approve its own.
    private static func importRequest(_ memory: JSONValue, id: JSONValue) -> ClientRequest {
        let now = JSONValue.string(UnixSeconds.text(UnixSeconds.now))
        let payload = memory.adding("id", .string(UUID().uuidString.lowercased()))
            .adding("metadata", memory["metadata"]?.adding("agent_id", .string(requester)))
            .adding("created_at", now).adding("updated_at", now)
            .adding("access_count", 0)
        let row: JSONValue = [
            "id": id, "action_type": "store", "namespace": memory["namespace"] ?? .null, "payload": payload,
            "requested_by": .string(requester), "requested_at": now, "status": "pending",
        ]
        return .post("/api/v1/import", ["memories": [], "pending": [row]])
    }

    /// Votes, and tests a decision at once: the memory must be there, and a late approval must be refused.
    private static func vote(_ decision: String, on proposal: JSONValue, _ worker: inout Worker) async {
        guard let response = await send(decision, on: proposal, &worker), response["status"] != "pending" else {
            return
        }
        if let memory = response["memory_id"] {
            let approved = proposal.adding("memory", memory)
            worker.bed.record("approved", approved)
            await getMemory(of: approved, &worker)
        }
        await send("approve", on: proposal, &worker)
    }

    @discardableResult
    private static func send(_ decision: String, on proposal: JSONValue, _ worker: inout Worker) async -> JSONValue? {
        let access = worker.bed.access
        // The requester's own approval must be refused.
        let agent = access.agent ?? worker.rng.pick(voters + (decision == "approve" ? [requester] : []))
        let id = proposal["pending"] ?? .null
        let request = access.request(.post("/api/v1/pending/\(id.stringValue ?? "")/\(decision)", [:]), by: agent)
        let input: JSONValue = ["pending": id, "agent": .string(agent)]
        return await worker.change(decision, key: proposal["name"]?.stringValue, input, request) { response in
            if decision == "reject" { return .null }
            guard response["executed"] == true else { return ["status": "pending"] }
            return ["status": "executed", "memory": response["memory_id"] ?? .null]
        }
    }

    private static func getMemory(of approved: JSONValue, _ worker: inout Worker) async {
        let target = "/api/v1/memories/\(approved["memory"]?.stringValue ?? "")"
        let input: JSONValue = ["pending": approved["pending"] ?? .null]
        await worker.read("get-approved", key: approved["name"]?.stringValue, input, target) {
            MemoryFields.shown(in: $0)
        }
    }

    public func finish(_ worker: inout Worker) async {
        let root = Self.root(worker.bed)
        await worker.listProposals("final", below: root)
        await worker.listMemories("list-approved", below: root)
        // An external cluster may keep no history.
        let fewestVersions = worker.bed.mneme == nil ? 1 : 0
        for approved in worker.bed.recorded("approved") {
            await Self.getMemory(of: approved, &worker)
            let target = "/api/v2/memories/\(approved["memory"]?.stringValue ?? "")/history"
            let input: JSONValue = ["pending": approved["pending"] ?? .null]
            await worker.read("history", key: approved["name"]?.stringValue, input, target) {
                .count(max(fewestVersions, $0["versions"]?.arrayValue?.count ?? 0))
            }
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [ApprovalChecker.check(calls, limits: limits)]
    }
}
