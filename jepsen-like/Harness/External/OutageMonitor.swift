import Client
import JSON

/// Records the times in which a node of an external cluster does not serve, in the form of faults.
///
/// The harness does not know what the user did. These are the effects that it can see.
struct OutageMonitor: Sendable {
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
            var kind: String?
            var evidence = ""
            switch await MnemeDatabase.exchange(ClientRequest(method: "GET", target: "/readyz"), on: connection) {
            case .lost(let error): (kind, evidence) = ("no-response", error.description)
            case .response(let response) where response.status != 200:
                (kind, evidence) = ("not-ready", "status \(response.status)")
            case .response: break
            }
            guard kind != current else { continue }
            let nodes = [cluster.name(of: nodeIndex)]
            if let current { bed.recorder.endFault(current, nodes: nodes, evidence: nil) }
            if let kind { bed.recorder.startFault(kind, nodes: nodes, began: began, evidence: .string(evidence)) }
            current = kind
        }
    }
}
