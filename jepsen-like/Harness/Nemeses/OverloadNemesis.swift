import Client
import JSON
import Randomness

/// Sends many bulk stores at once, as a parallel import does, from clients that never retry.
///
/// Every memory must be stored once. Meanwhile every node must stay ready and serve small reads, and a lease must last.
struct OverloadNemesis: Nemesis {
    let name = "overload"
    let summary = "parallel bulk stores write 32,000 memories of 1.4 KB at once"
    let holdMilliseconds = 0...0
    private static let memoryCount = 32_000

    /// A read can wait behind several bulk stores, and here all nodes share the cores that apply them. With
    /// five nodes on two slow cores, stores of 1,000 would outlast the read's timeout ("Large writes" in limits.md).
    private static func bulkSize(nodeCount: Int) -> Int { nodeCount <= 3 ? 1_000 : 400 }

    func skipReason(in bed: TestBed) async -> String? { needsMneme(bed) }

    func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let nodes = Targets.running(bed)
        let targets = bed.targets(nodes)
        let namespace = "import-\(bed.uniqueNumber())"
        let size = Self.bulkSize(nodeCount: nodes.count)
        let requests = (0..<Self.memoryCount / size).map { Self.bulkStore(namespace, client: $0, size: size, &rng) }
        let lease = "/api/v2/leases/\(namespace)"
        guard let first = targets.first?.endpoint,
            let token = await NodeConnection(first).json(.post(lease, ["ttl_secs": 10]).by("importer"))?["token"]
        else { return nil }
        let renewal = ClientRequest.post(lease + "/renew", ["token": token]).by("importer")
        return InjectedFault(nodes: nodes, detail: bed.serving()) {
            await Self.run(requests, into: namespace, beside: renewal, on: targets)
        }
    }

    private static func run(
        _ requests: [ClientRequest], into namespace: String, beside renewal: ClientRequest,
        on targets: [SmallRequests.Target]
    ) async -> JSONValue {
        let endpoints = targets.map(\.endpoint)
        let read = ClientRequest(method: "GET", target: "/api/v1/memories?namespace=none&limit=1")
        let watchers = [
            SmallRequests("small reads", read, on: targets, failedPercentMax: 1),
            SmallRequests.readinessProbes(on: targets),
            SmallRequests("lease renewals", renewal, on: [targets[0]]),
        ]
        let began = ContinuousClock.now
        let stores = requests.enumerated().map { number, request in
            Task { await NodeConnection(endpoints[number % endpoints.count]).json(request, within: .seconds(70)) }
        }
        var created = 0
        for store in stores { created += await store.value?["created"]?.integerValue ?? 0 }
        var evidence = JSONObject([("import_ms", .integer((ContinuousClock.now - began).milliseconds))])
        var failures: [String] = []
        for watcher in watchers { await watcher.finish(evidence: &evidence, failures: &failures) }
        let listed = await NodeConnection(endpoints[0]).json(ClientRequest(method: "GET", target: "/api/v1/namespaces"))
        let row = listed?["namespaces"]?.arrayValue?.first { $0["namespace"]?.stringValue == namespace }
        let stored = row?["count"]?.integerValue ?? 0
        if created != memoryCount || stored != created {
            failures.append("\(created) of \(memoryCount) memories were acknowledged, and \(stored) found")
        }
        evidence["failures"] = .array(failures.map(JSONValue.string))
        return .object(evidence)
    }

    private static func bulkStore(_ namespace: String, client: Int, size: Int, _ rng: inout SplitMix64) -> ClientRequest
    {
        let sentences = (0..<500).map { _ in (0..<20).map { _ in "w\(rng.next(below: 90_000))" }.joined(separator: " ")
        }
        let memories = (0..<size).map { number -> JSONValue in
            let content = (0..<10).map { _ in rng.pick(sentences) }.joined(separator: ". ")
            return [
                "title": .string("\(client)-\(number)"), "content": .string(content), "namespace": .string(namespace),
            ]
        }
        return .post("/api/v1/memories/bulk", .array(memories))
    }
}
