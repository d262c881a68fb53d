import Client
import JSON

/// Records a `ServiceHistory`: on each node, one patient client writes, and another asks for the node's health.
///
/// The workload's clients cannot show progress, because they give up on a slow request.
struct ServiceMonitor: Sendable {
    /// Longer than a node waits for a write.
    static let patience = Duration.seconds(12)
    private let bed: TestBed

    /// Returns nil unless the run has a lasting fault.
    init?(bed: TestBed, faults: [String]) {
        guard bed.mneme != nil, Nemeses.lasting.contains(where: { faults.contains($0.name) }) else { return nil }
        self.bed = bed
    }

    /// Runs until the clients stop.
    func run() async {
        await withTaskGroup(of: Void.self) { group in
            for nodeIndex in 0..<bed.database.initialMemberCount {
                group.addTask { await probe(nodeIndex) }
                group.addTask { await pollHealth(nodeIndex) }
            }
        }
    }

    private func probe(_ nodeIndex: Int) async {
        let node = bed.database.name(of: nodeIndex)
        let connection = NodeConnection(bed.database.endpoint(of: nodeIndex))
        while !bed.isStoppingClients, await pause(.milliseconds(100)) {
            let began = bed.recorder.nanoseconds
            let isServed = await connection.json(.with("PUT", "/cluster/v1/registers/probe-\(node)", true)) != nil
            bed.recorder.nemesis("probe", ["node": .string(node), "began": .integer(began), "served": .bool(isServed)])
        }
    }

    private func pollHealth(_ nodeIndex: Int) async {
        let connection = NodeConnection(bed.database.endpoint(of: nodeIndex))
        while !bed.isStoppingClients, await pause(.milliseconds(400)) {
            guard let status = await connection.json(ClientRequest(method: "GET", target: "/cluster/v1/status")),
                let state = status["health"]?["state"], let ready = status["health"]?["ready"],
                let term = status["term"]
            else { continue }
            let node = JSONValue.string(bed.database.name(of: nodeIndex))
            // This is what a load balancer learns from the recommended probe.
            let isReady = ready == true || status["health"]?["busy"] == true
            bed.recorder.nemesis("health", ["node": node, "state": state, "ready": .bool(isReady), "term": term])
        }
    }
}

extension NodeConnection {
    /// Returns the body of a successful response, or nil after any failure.
    func json(_ request: ClientRequest, within limit: Duration = ServiceMonitor.patience) async -> JSONValue? {
        // The callers count failures, whatever their cause.
        guard let response = try? await send(request, within: limit), response.status < 300 else { return nil }
        return JSONValue(bytes: response.bodyBytes)
    }
}

extension TestBed {
    /// Returns the detail of a fault during which `ProgressChecker` requires all other nodes than these to serve.
    func serving(except excused: [Int] = []) -> JSONValue {
        let nodes = (0..<database.initialMemberCount).filter { !excused.contains($0) }
        return ["serving": .array(nodes.map { .string(database.name(of: $0)) })]
    }
}
