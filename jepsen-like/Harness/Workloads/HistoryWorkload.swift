import Client
import HistoryCheckers
import JSON

/// Overwrites, deletes and reverts shared memories, and reads their histories.
///
/// Each write has an agent name of its own, which identifies its version.
public struct HistoryWorkload: Workload {
    public let name = "history"
    public let summary = "a memory's history must hold exactly its versions, and a revert must bring back the right one"

    /// The number of memories in use at a time.
    private static let activeCount = 6
    /// Small, so that most histories have several pages.
    private static let pageSize = 5
    private static let finalReadsMax = 60

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }
    public func prepare(_ bed: TestBed) async throws(HarnessError) { try await MnemeDatabase.awaitChangeStream(bed) }

    public func step(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let text = JSONValue.string("text \(number)")
        let draw = Int.random(in: 0..<25, using: &worker.rng)
        guard draw > 0, let memory = worker.bed.recent("memories", among: Self.activeCount, &worker.rng),
            let title = memory["title"]?.stringValue, let id = memory["id"]?.stringValue
        else { return await Self.create("note \(number)", text, &worker) }
        let target = "/api/v1/memories/\(id)"
        switch draw {
        case ..<11: await Self.change("write", title, ["text": text], .with("PUT", target, ["content": text]), &worker)
        case ..<13: await Self.change("delete", title, [:], ClientRequest(method: "DELETE", target: target), &worker)
        case ..<18:
            guard let old = worker.bed.recent(title, among: .max, &worker.rng) else { return }
            let request = ClientRequest.post("/api/v2/memories/\(id)/revert", ["version": old["version"] ?? .null])
            await Self.change("revert", title, old, request, &worker)
        case 18:
            // The limit is never reached, so it must not cost any version.
            let limit: JSONValue = ["history_bytes": .count(Int.random(in: (1 << 30)...(1 << 31), using: &worker.rng))]
            await worker.perform("limit", key: "retention", limit, summarize: { _ in .null }) {
                await MnemeDatabase.send(.with("PUT", "/api/v2/retention", limit), on: $0)
            }
        default: await Self.readHistory(of: memory, &worker)
        }
    }

    public func finish(_ worker: inout Worker) async {
        let memories = worker.bed.recorded("memories").shuffled(using: &worker.rng)
        for memory in memories.prefix(Self.finalReadsMax) { await Self.readHistory(of: memory, &worker) }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] { [VersionChecker.check(calls)] }

    private static func create(_ title: String, _ text: JSONValue, _ worker: inout Worker) async {
        let body: JSONValue = ["title": .string(title), "content": text, "namespace": "drafts"]
        guard let id = await change("write", title, ["text": text], .post("/api/v1/memories", body), &worker)?["id"]
        else { return }
        worker.bed.record("memories", ["id": id, "title": .string(title)])
    }

    /// Sends a write, and shares the version that it created as a target for reverts.
    /// - Returns: The response body, if the write was acknowledged.
    @discardableResult
    private static func change(
        _ function: String, _ title: String, _ input: JSONValue, _ request: ClientRequest, _ worker: inout Worker
    ) async -> JSONValue? {
        let agent = "writer-\(worker.bed.uniqueNumber())"
        let result = await worker.perform(
            function, key: title, input.adding("agent", .string(agent)), summarize: { $0["content"] ?? .null }
        ) { await MnemeDatabase.send(request.by(agent), on: $0) }
        guard case .ok(let body, _, let index) = result else { return nil }
        if function == "write" { worker.bed.record(title, input.adding("version", .number(index))) }
        return body
    }

    private static func readHistory(of memory: JSONValue, _ worker: inout Worker) async {
        let target = "/api/v2/memories/\(memory["id"]?.stringValue ?? "")/history?limit=\(pageSize)"
        await worker.perform("history", key: memory["title"]?.stringValue) { connection in
            var (versions, state, before) = ([JSONValue](), JSONValue?.none, "")
            while true {
                let request = ClientRequest(method: "GET", target: target + before)
                let result = await MnemeDatabase.read(request, on: connection)
                guard case .ok(let page, _, _) = result else { return result }
                state = state ?? page["state"]
                versions += (page["versions"]?.arrayValue ?? []).map {
                    [
                        "version": $0["version"] ?? .null, "agent": $0["agent_id"] ?? .null,
                        "text": $0["content"] ?? .null,
                    ]
                }
                guard let next = page["next"]?.integerValue, before != "&before=\(next)" else {
                    return .ok(["state": state ?? .null, "versions": .array(versions)], version: nil, index: nil)
                }
                before = "&before=\(next)"
            }
        }
    }
}
