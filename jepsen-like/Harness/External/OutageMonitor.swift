import Client
import JSON

/// Records the times in which a node of an external cluster does not serve, in the form of faults.
///
/// The harness does not know what the user did. These are the effects that it can see.
struct OutageMonitor: Sendable {
    /// A node that cannot confirm its readiness says so after 0.8 s.
    private static let probeLimit = Duration.milliseconds(1_500)

    let bed: TestBed
    let cluster: ExternalCluster

    /// Polls every node's readiness until the run is over.
    func run() async {
        await withTaskGroup(of: Void.self) { group in
            for nodeIndex in cluster.nodes.indices { group.addTask { await watch(nodeIndex) } }
        }
    }

    private func watch(_ nodeIndex: Int) async {
        let connection = cluster.access.connection(to: nodeIndex)
        var current: String?
        while !bed.isOver, await pause(.milliseconds(250)) {
            let began = bed.recorder.nanoseconds
            let failure = await probe(connection)
            let kind = failure?.kind
            guard kind != current else { continue }
            let nodes = [cluster.name(of: nodeIndex)]
            if let current { bed.recorder.endFault(current, nodes: nodes, evidence: nil) }
            if let failure {
                bed.recorder.startFault(failure.kind, nodes: nodes, began: began, evidence: .string(failure.evidence))
            }
            current = kind
        }
    }

    /// Returns nil if the node is ready.
    private func probe(_ connection: NodeConnection) async -> (kind: String, evidence: String)? {
        do throws(ExchangeError) {
            let request = ClientRequest(method: "GET", target: "/readyz")
            let status = try await connection.send(request, within: Self.probeLimit).status
            return status == 200 ? nil : ("not-ready", "status \(status)")
        } catch {
            return ("no-response", error.description)
        }
    }
}
