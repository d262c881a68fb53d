import Client
import HistoryCheckers
import JSON

/// Approves actions late, after the time, the memory, its namespace or the required number of votes has changed.
///
/// There are four scenarios, each run by one client on its own data. None waits for a memory to expire: the TTL is
/// computed from the memory's own timestamps, so it does not depend on the clocks.
public struct ApprovalsWorkload: Workload {
    public let name = "approvals"
    public let summary =
        "actions are approved late; they must do what was requested, under the policy in force at approval"
    private static let memories = "/api/v1/memories"
    private static let agents = ["ada", "bob", "cyd"]
    /// The header of the agent that owns the policies, and may therefore move a memory out of a governed namespace.
    private static let policyOwner = [ClientRequest.Header("X-Agent-Id", "sam")]
    private static let ttlSeconds: Int64 = 60
    private static let waitSeconds: Int64 = 3

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        let policies: [(String, JSONValue)] = [
            ("late", ["write": "approve", "approver": "human"]),
            ("shelf", ["write": "any", "delete": "approve", "approver": "human"]),
            ("strict", ["write": "any", "delete": "approve", "approver": ["agent": "cyd"]]),
        ]
        var requests = policies.map { Self.setPolicy($1, of: $0) }
        for agent in Self.agents {
            requests.append(.post("/api/v1/agents", ["agent_id": .string(agent), "agent_type": "human"]))
        }
        for request in requests {
            let result = await MnemeDatabase.send(request, on: NodeConnection(bed.database.endpoint(of: 0)))
            guard case .ok = result else { throw HarnessError("the policies could not be set: \(result)") }
        }
    }

    private static func setPolicy(_ policy: JSONValue, of namespace: String) -> ClientRequest {
        .post("/api/v1/namespaces/\(namespace)/standard", ["governance": policy], headers: policyOwner)
    }

    public func step(_ worker: inout Worker) async {
        switch Int.random(in: 0..<8, using: &worker.rng) {
        case 0, 1: await Self.requestStore(&worker)
        case 2, 3: await Self.approveStore(&worker)
        case 4: await Self.deleteVersion(&worker)
        case 5: await Self.deleteMoved(&worker)
        default: await Self.lowerVotes(&worker)
        }
    }

    // MARK: An approval stores the requested text, and starts its TTL

    private static func requestStore(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let title = JSONValue.string("plan \(number)")
        let content = JSONValue.string("step \(number), for a minute")
        let body: JSONValue = [
            "title": title, "content": content, "namespace": "late",
            "ttl_secs": .integer(ttlSeconds),
        ]
        guard let pending = await worker.writeStep("ask", .post(memories, body))?["pending_id"] else { return }
        worker.bed.record(
            "asked", ["pending": pending, "at": .integer(UnixSeconds.now), "title": title, "content": content])
    }

    private static func approveStore(_ worker: inout Worker) async {
        guard let asked = worker.bed.recent("asked", among: 400, &worker.rng),
            UnixSeconds.now - Int64(asked["at"]?.integerValue ?? 0) > waitSeconds,
            let result = await worker.writeStep("approve", vote("ada", on: asked["pending"])),
            let id = result["memory_id"]?.stringValue
        else { return }
        let promise: JSONValue = [
            "promise": "life",
            "expects": ["there": true, "title": asked["title"] ?? .null, "content": asked["content"] ?? .null],
            "least": ["seconds": .integer(ttlSeconds - 1)],
        ]
        await worker.readStep("look", "\(memories)/\(id)", promise) { body in
            let (begin, end) = (
                UnixSeconds.value(body["memory"]?["created_at"]), UnixSeconds.value(body["memory"]?["expires_at"])
            )
            let seconds = end.integerValue.flatMap { end in begin.integerValue.map { end - $0 } }
            return [
                "there": .bool(body["memory"] != nil), "title": body["memory"]?["title"] ?? .null,
                "content": body["memory"]?["content"] ?? .null, "seconds": seconds.map { .integer(Int64($0)) } ?? .null,
            ]
        }
    }

    private static func vote(_ agent: String, on pending: JSONValue?) -> ClientRequest {
        .post(
            "/api/v1/pending/\(pending?.stringValue ?? "nothing")/approve", [:],
            headers: [.init("X-Agent-Id", agent)])
    }

    // MARK: Deletions

    /// Stores a memory and requests its deletion.
    /// - Returns: The memory's path and the id of the pending deletion.
    private static func deletion(
        isConditional: Bool, _ worker: inout Worker
    ) async -> (target: String, pending: JSONValue)? {
        let body: JSONValue = [
            "title": .string("book \(worker.bed.uniqueNumber())"), "content": "the first edition", "namespace": "shelf",
        ]
        guard let id = await worker.writeStep("store", .post(memories, body))?["id"]?.stringValue else { return nil }
        let target = "\(memories)/\(id)"
        var request = ClientRequest(method: "DELETE", target: target, headers: [.init("X-Agent-Id", "ada")])
        if isConditional {
            guard let version = await worker.readStep("look", target, .null, summarize: { _ in .null })?["etag"] else {
                return nil
            }
            request.headers.append(.init("If-Match", "\"\(version.text)\""))
        }
        guard let pending = await worker.writeStep("delete", request)?["pending_id"] else { return nil }
        return (target, pending)
    }

    private static func expectRefusal(
        _ promise: JSONValue, of agent: String, on deletion: (target: String, pending: JSONValue),
        _ worker: inout Worker
    ) async {
        let refused: JSONValue = ["promise": promise, "expects": ["is_refused": true]]
        await worker.writeStep("approve", vote(agent, on: deletion.pending), refused, isConflictRefusal: true) {
            ["is_refused": .bool($0["refused"] != nil)]
        }
        await worker.readStep("look", deletion.target, ["promise": promise, "expects": ["there": true]]) {
            ["there": .bool($0["memory"] != nil)]
        }
    }

    /// Checks that a pending conditional deletion is refused once the memory has a newer version.
    private static func deleteVersion(_ worker: inout Worker) async {
        guard let deletion = await deletion(isConditional: true, &worker),
            await worker.writeStep("update", .with("PUT", deletion.target, ["content": "the second edition"])) != nil
        else { return }
        await expectRefusal("version", of: "bob", on: deletion, &worker)
    }

    /// Checks that after a memory is moved, the new namespace's approver decides its pending deletion.
    private static func deleteMoved(_ worker: inout Worker) async {
        guard let deletion = await deletion(isConditional: false, &worker),
            await worker.writeStep("move", .with("PUT", deletion.target, ["namespace": "strict"], headers: policyOwner))
                != nil
        else { return }
        await expectRefusal("place", of: "bob", on: deletion, &worker)
        let promise: JSONValue = ["promise": "place", "expects": ["executed": true]]
        await worker.writeStep("approve", vote("cyd", on: deletion.pending), promise) {
            ["executed": $0["executed"] ?? .null]
        }
    }

    // MARK: Votes

    private static func lowerVotes(_ worker: inout Worker) async {
        let namespace = "council-\(worker.bed.uniqueNumber())"
        let policy = { (votes: Int64) -> JSONValue in
            ["write": "approve", "approver": ["consensus": .integer(votes)]]
        }
        let body: JSONValue = ["title": "a law", "content": "for all", "namespace": .string(namespace)]
        guard await worker.writeStep("set-policy", setPolicy(policy(3), of: namespace)) != nil,
            let pending = await worker.writeStep("ask", .post(memories, body))?["pending_id"],
            await worker.writeStep("approve", vote("ada", on: pending)) != nil,
            await worker.writeStep("approve", vote("bob", on: pending)) != nil,
            await worker.writeStep("set-policy", setPolicy(policy(2), of: namespace)) != nil
        else { return }
        let promise: JSONValue = ["promise": "votes", "expects": ["executed": true]]
        await worker.writeStep("approve", vote("ada", on: pending), promise) { ["executed": $0["executed"] ?? .null] }
    }

    public func finish(_ worker: inout Worker) async {
        await Self.requestStore(&worker)
        await Self.deleteVersion(&worker)
        await Self.deleteMoved(&worker)
        await Self.lowerVotes(&worker)
        await pause(.seconds(Self.waitSeconds + 2))
        for _ in 0..<20 { await Self.approveStore(&worker) }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [KeptPromiseChecker.check(calls, promises: ["life", "version", "place", "votes"])]
    }
}
