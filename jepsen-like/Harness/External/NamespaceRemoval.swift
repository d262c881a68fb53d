import Client
import JSON

/// Removes the policies, proposals and memories of a run from an external cluster, which may still be under faults.
///
/// It deletes instead of erasing, because an erasure would make every node rewrite its whole database.
struct NamespaceRemoval: Sendable {
    /// How long the cluster may go without removing anything.
    private static let patience = Duration.seconds(60)
    private static let writerCount = 8

    let access: ClientAccess

    /// - Returns: Whether nothing is left.
    func run() async -> Bool {
        var deadline = ContinuousClock.now + Self.patience
        var lastCount = Int.max
        while ContinuousClock.now < deadline {
            if let requests = await nextRequests() {
                if requests.isEmpty { return true }
                await send(requests)
                if requests.count != lastCount { deadline = .now + Self.patience }
                lastCount = requests.count
            }
            await pause(.milliseconds(100))
        }
        return false
    }

    /// Returns the requests of the first step that is not complete, or nil if a node did not respond.
    private func nextRequests() async -> [ClientRequest]? {
        let connection = access.connection(to: Int.random(in: access.endpoints.indices))
        let root = access.namespace
        guard case .ok(.array(let proposals), _, _) = await MnemeDatabase.listProposals(below: root, on: connection),
            case .ok(.array(let memories), _, _) = await MnemeDatabase.listMemories(below: root, on: connection)
        else { return nil }
        let id = { (row: JSONValue) in row["id"]?.stringValue ?? "" }
        // The policies go first, because they could refuse the other steps. Only a decided request can be removed.
        var clearings: [ClientRequest] = []
        for memory in memories where memory["title"]?.stringValue?.hasPrefix("_standard:") == true {
            let target = PolicyChanges.target(memory["namespace"]?.stringValue ?? "")
            guard let standard = await connection.json(ClientRequest(method: "GET", target: target)) else { return nil }
            if standard["standard_id"]?.isNull == false { clearings.append(.init(method: "DELETE", target: target)) }
        }
        let steps: [[ClientRequest]] = [
            clearings,
            proposals.filter { $0["status"] == "pending" }.map { .post("/api/v1/pending/\(id($0))/reject", [:]) },
            proposals.map { .init(method: "DELETE", target: "/api/v2/pending/\(id($0))") },
            memories.map { .init(method: "DELETE", target: "/api/v1/memories/\(id($0))") },
        ]
        return (steps.first { !$0.isEmpty } ?? []).map { access.request($0, by: "keeper") }
    }

    /// Each writer stops at the first request without a response. The next list shows what is left.
    private func send(_ requests: [ClientRequest]) async {
        await withTaskGroup(of: Void.self) { group in
            for writer in 0..<Self.writerCount {
                group.addTask {
                    let connection = access.connection(to: Int.random(in: access.endpoints.indices))
                    for index in stride(from: writer, to: requests.count, by: Self.writerCount) {
                        if case .lost = await MnemeDatabase.exchange(requests[index], on: connection) { return }
                    }
                }
            }
        }
    }
}
