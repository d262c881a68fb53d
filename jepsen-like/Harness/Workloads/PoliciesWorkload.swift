import Client
import HistoryCheckers
import JSON

/// Tries every way of writing into two namespaces whose policies require approval.
///
/// The memories that hold the policies have a TTL of three seconds. One is then left alone, and the other is repeatedly
/// stored again and updated. The policies must stay in force until they are explicitly cleared. The workload never
/// approves anything. `PolicyChanges` sets and clears the policies of other namespaces.
public struct PoliciesWorkload: Workload {
    public let name = "policies"
    public let summary = "a policy must apply to every kind of write, and stay in force until it is cleared"
    public let serveArguments = ["--gc-interval", "1"]
    /// The namespace whose policy memory is left alone, and the one whose policy memory is rewritten.
    private static let namespaces = ["guarded", "spoken"]
    private static let memories = "/api/v1/memories"
    private static let policy: JSONValue = ["governance": ["write": "approve", "delete": "approve"]]

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        let connection = NodeConnection(bed.database.endpoint(of: 0))
        for namespace in Self.namespaces {
            let made = await MnemeDatabase.send(
                .post(Self.memories, Self.rules(of: namespace, "the first")), on: connection)
            guard case .ok(let body, _, _) = made, let id = body["id"] else {
                throw HarnessError("the rules could not be stored: \(made)")
            }
            bed.record("rules", id)
            var standard = Self.policy.objectValue ?? JSONObject()
            standard["id"] = id
            let set = await MnemeDatabase.send(
                .post("/api/v1/namespaces/\(namespace)/standard", .object(standard)), on: connection)
            guard case .ok = set else { throw HarnessError("the policy could not be set: \(set)") }
        }
    }

    private static func rules(of namespace: String, _ content: String) -> JSONValue {
        [
            "title": .string("rules of \(namespace)"), "content": .string(content), "namespace": "rules",
            "tier": "short", "ttl_secs": 3,
        ]
    }

    public func step(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        switch Int.random(in: 0..<12, using: &worker.rng) {
        case 0..<4: await Self.store(number, &worker)
        case 4..<6: await Self.storeMany(number, &worker)
        case 6: await Self.move(number, &worker)
        case 7: await PolicyChanges.step(&worker)
        case 8:
            await worker.writeStep(
                "say-again", .post(Self.memories, Self.rules(of: Self.namespaces[1], "said again, \(number)")))
        case 9:
            let id = worker.bed.recorded("rules").last?.stringValue ?? ""
            let request = ClientRequest.with(
                "PUT", "\(Self.memories)/\(id)", ["metadata": ["mood": .integer(Int64(number))]])
            await worker.writeStep("change-rules", request)
        default: await Self.read(&worker)
        }
    }

    // MARK: Write paths

    /// - Parameter namespace: The namespace, or nil for one of the two governed namespaces.
    private static func memory(_ number: Int, in namespace: String? = nil) -> JSONValue {
        let namespace = namespace ?? namespaces[number % 2]
        return ["title": .string("entry \(number)"), "content": "without approval", "namespace": .string(namespace)]
    }

    private static func store(_ number: Int, _ worker: inout Worker) async {
        let promise: JSONValue = ["promise": "store", "expects": ["status": "pending"]]
        await worker.writeStep("store", .post(memories, memory(number)), promise) { ["status": $0["status"] ?? .null] }
    }

    private static func storeMany(_ number: Int, _ worker: inout Worker) async {
        let promise: JSONValue = ["promise": "bulk", "expects": ["created": 1]]
        let rows: JSONValue = [memory(number), memory(number, in: "open")]
        await worker.writeStep("bulk", .post("\(memories)/bulk", rows), promise) { ["created": $0["created"] ?? .null] }
    }

    private static func move(_ number: Int, _ worker: inout Worker) async {
        guard let id = await worker.writeStep("store", .post(memories, memory(number, in: "open")))?["id"]?.stringValue
        else { return }
        let promise: JSONValue = ["promise": "move", "expects": ["status": "pending"]]
        let move = ClientRequest.with("PUT", "\(memories)/\(id)", ["namespace": .string(namespaces[number % 2])])
        await worker.writeStep("move", move, promise) { ["status": $0["status"] ?? .null] }
    }

    private static func read(_ worker: inout Worker) async {
        let namespace = worker.rng.pick(namespaces)
        let promise: JSONValue = ["promise": "shown", "expects": ["write": "approve", "delete": "approve"]]
        await worker.readStep("read-policy", "/api/v1/namespaces/\(namespace)/standard", promise) { body in
            ["write": body["governance"]?["write"] ?? .null, "delete": body["governance"]?["delete"] ?? .null]
        }
    }

    public func finish(_ worker: inout Worker) async {
        for _ in Self.namespaces {
            let number = worker.bed.uniqueNumber()
            await Self.store(number, &worker)
            await Self.storeMany(number, &worker)
            await Self.move(worker.bed.uniqueNumber(), &worker)
            await Self.read(&worker)
        }
        await PolicyChanges.finish(&worker)
        // The namespaces must still be empty, whichever write paths were tried.
        for namespace in Self.namespaces {
            let promise: JSONValue = ["promise": "closed", "expects": ["memories": 0], "of": .string(namespace)]
            await worker.readStep("list", "\(Self.memories)?namespace=\(namespace)&limit=10", promise) { body in
                ["memories": .integer(Int64(body["memories"]?.arrayValue?.count ?? -1))]
            }
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        let promises = KeptPromiseChecker.check(calls, promises: ["store", "bulk", "move", "shown", "closed"])
        // The histories of release 0.5.0 have no calls of `PolicyChanges`.
        guard calls.contains(where: { $0.function == "list-tried" }) else { return [promises] }
        return [PolicyChecker.check(calls, limits: limits), promises]
    }
}
