import Client
import JSON

/// Sets and clears the policies of a few namespaces at a time, and tries to store, promote and delete under them.
enum PolicyChanges {
    private static let levels: [JSONValue] = ["any", "approve", "owner"]
    private static let kind = "policies"

    static func step(_ worker: inout Worker) async {
        let bed = worker.bed
        let number = bed.uniqueNumber()
        let recent = worker.rng.chance(1, of: 4) ? nil : bed.recent(kind, among: 3, &worker.rng)?.stringValue
        let namespace = recent ?? "\(root(bed))/\(number)"
        if recent == nil { bed.record(kind, .string(namespace)) }
        let current = await get(namespace, &worker)
        if current?.isNull == false, worker.rng.chance(2, of: 5) {
            let request = bed.access.request(ClientRequest(method: "DELETE", target: target(namespace)), by: "keeper")
            await worker.change("clear-policy", key: namespace, .null, request) { ["cleared": $0["cleared"] ?? .null] }
        } else {
            // The approver makes each policy unique.
            let policy: JSONValue = [
                "write": worker.rng.pick(levels), "delete": worker.rng.pick(levels), "promote": worker.rng.pick(levels),
                "approver": ["agent": .string("approver\(number)")],
            ]
            await worker.change("set-policy", key: namespace, policy, set(policy, of: namespace, bed.access))
        }
        await get(namespace, &worker)
        if worker.rng.chance(1, of: 2) { await write(number, in: namespace, &worker) }
    }

    static func finish(_ worker: inout Worker) async {
        for namespace in worker.bed.recorded(kind).compactMap(\.stringValue) { await get(namespace, &worker) }
        await worker.listProposals("list-held", below: root(worker.bed))
        await worker.listMemories("list-tried", below: root(worker.bed))
    }

    /// Returns the request that sets a policy. One agent owns all policies, so it may replace each of them.
    static func set(_ policy: JSONValue, of namespace: String, _ access: ClientAccess) -> ClientRequest {
        access.request(.post(target(namespace), ["governance": policy]), by: "keeper")
    }

    static func target(_ namespace: String) -> String {
        "/api/v1/namespaces/\(QueryString.percentEncoded(namespace))/standard"
    }

    private static func root(_ bed: TestBed) -> String { bed.access.namespace + "/policies" }

    @discardableResult
    private static func get(_ namespace: String, _ worker: inout Worker) async -> JSONValue? {
        await worker.read("get-policy", key: namespace, .null, target(namespace)) {
            $0.objectValue == nil ? $0 : $0["governance"] ?? .null
        }
    }

    /// Tries to store a memory, and then to promote or delete it as another agent.
    private static func write(_ number: Int, in namespace: String, _ worker: inout Worker) async {
        let access = worker.bed.access
        let isStored = worker.rng.chance(1, of: 2)
        let body =
            isStored
            ? MemoryFields.stored(number, title: "entry \(number)", "attempt \(number)", in: namespace)
            : MemoryFields.remembered(number, "attempt \(number)", in: namespace)
        let store = access.request(.post(isStored ? "/api/v1/memories" : "/api/v2/remember", body), by: "writer")
        let promised = MemoryFields.promised(by: body, author: access.agent ?? "writer")
        let response = await worker.change("try-policy", key: namespace, promised, store) { response in
            response["id"].map { ["id": $0] } ?? ["pending": response["pending_id"] ?? .null]
        }
        guard let id = response?["id"]?.stringValue else { return }
        let level = worker.rng.pick(["promote", "delete"])
        let target = "/api/v1/memories/\(id)"
        let request =
            level == "delete" ? ClientRequest(method: "DELETE", target: target) : .post(target + "/promote", [:])
        let input: JSONValue = ["id": .string(id), "level": .string(level), "is_author": .bool(access.agent != nil)]
        await worker.change("try-policy", key: namespace, input, access.request(request, by: "other")) { response in
            response["pending_id"].map { ["pending": $0] } ?? ["id": .string(id)]
        }
    }
}
