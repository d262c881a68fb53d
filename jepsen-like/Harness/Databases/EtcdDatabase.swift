import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Synchronization

/// Runs etcd, an independently written database that is used to validate the harness itself.
///
/// With its default reads, etcd must pass. With serializable reads, which its documentation says may be stale ("Range
/// ... serializable", etcd API reference), a partition must make the harness report stale reads. The cluster runs
/// Debian's `etcd`, and the checkers are the same as for Mneme.
public final class EtcdDatabase: Database {
    /// The configuration of the etcd cluster.
    public struct Options: Sendable {
        public var executable = "etcd"
        public var initialMemberCount = 3
        public var directory: String
        /// Whether the queried node serves reads locally, without consulting the leader.
        public var readsAreSerializable = false
        public var seed: UInt64 = 1
        public init(directory: String) { self.directory = directory }
    }

    public let name = "etcd"
    public let nodes: [NodeProcess]
    public let initialMemberCount: Int
    public let proxy: FaultProxy?
    let options: Options
    private let guardian: CleanupGuardian
    private let clientPorts: [Int]
    private let peerPorts: [Int]
    private let proxyPorts: [Int]
    private let connections: [NodeConnection]
    private let members: MemberIndices

    /// Reserves ports and starts the fault proxy. The nodes are started by `start(_:)`.
    public init(_ options: Options, guardian: CleanupGuardian) async throws(HarnessError) {
        self.options = options
        self.guardian = guardian
        let count = options.initialMemberCount
        initialMemberCount = count
        nodes = (0..<count).map { NodeProcess(name: "n\($0 + 1)", logPath: "\(options.directory)/n\($0 + 1).log") }
        let ports = try mappingToolErrors { () throws(ToolError) in try LoopbackPorts.free(3 * count) }
        clientPorts = Array(ports[..<count])
        peerPorts = Array(ports[count..<2 * count])
        proxyPorts = Array(ports[(2 * count)...])
        connections = clientPorts.map { NodeConnection(Endpoint(host: "127.0.0.1", port: $0)) }
        let members = MemberIndices()
        self.members = members
        let proxy = FaultProxy(dialect: .etcd { members.nodeIndex(of: $0) }, seed: options.seed)
        self.proxy = proxy
        for nodeIndex in 0..<count {
            try await proxy.listen(
                for: nodeIndex, port: proxyPorts[nodeIndex],
                target: Endpoint(host: "127.0.0.1", port: peerPorts[nodeIndex]))
        }
    }

    public func endpoint(of nodeIndex: Int) -> Endpoint { connections[nodeIndex].endpoint }
    public func dataDirectory(of nodeIndex: Int) -> String { "\(options.directory)/data-\(name(of: nodeIndex))" }

    public func start(_ nodeIndex: Int) async throws(HarnessError) {
        guard !nodes[nodeIndex].isRunning else { return }
        let cluster = nodes.indices.map { "\(name(of: $0))=http://127.0.0.1:\(proxyPorts[$0])" }.joined(separator: ",")
        let client = "http://\(endpoint(of: nodeIndex))"
        let arguments = [
            "--name", name(of: nodeIndex), "--data-dir", dataDirectory(of: nodeIndex), "--log-level", "warn",
            "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls",
            "http://127.0.0.1:\(peerPorts[nodeIndex])", "--initial-advertise-peer-urls",
            "http://127.0.0.1:\(proxyPorts[nodeIndex])", "--initial-cluster", cluster, "--initial-cluster-token",
            "chaos",
            "--initial-cluster-state", "new", "--heartbeat-interval", "100", "--election-timeout", "1000",
        ]
        try nodes[nodeIndex].start(NodeProcess.Launch(executable: options.executable, arguments: arguments))
        if let group = nodes[nodeIndex].processID { try guardian.track(group: group, of: nodes[nodeIndex].logPath) }
    }

    public func status(of nodeIndex: Int) async -> ReplicaStatus? {
        guard nodes[nodeIndex].isRunning, !nodes[nodeIndex].isPaused else { return nil }
        let request = ClientRequest.post("/v3/maintenance/status", [:])
        // Errors are expected while a fault is active, so they only mean that there is no status.
        guard let response = try? await connections[nodeIndex].send(request, within: .seconds(1)),
            response.status == 200,
            let body = JSONValue(bytes: response.bodyBytes), let own = body["header"]?["member_id"]?.stringValue
        else { return nil }
        members.learn(own, at: nodeIndex)
        let number = { (key: String) in UInt64(body[key]?.stringValue ?? "") ?? 0 }
        let isLeader = body["leader"]?.stringValue == own
        return ReplicaStatus(
            node: name(of: nodeIndex), isLeader: isLeader, role: isLeader ? "leader" : "follower",
            term: number("raftTerm"),
            committed: number("raftIndex"), applied: number("raftAppliedIndex"), digest: nil)
    }
}

/// Maps etcd member ids to node indices. The ids are learned from the members' status responses.
private final class MemberIndices: Sendable {
    private let indices = Mutex<[String: Int]>([:])

    /// - Parameter decimal: The id in decimal, as the JSON gateway returns it. The peer protocol uses hexadecimal.
    func learn(_ decimal: String, at nodeIndex: Int) {
        guard let id = UInt64(decimal) else { return }
        indices.withLock { $0[String(id, radix: 16)] = nodeIndex }
    }
    func nodeIndex(of hexadecimal: String) -> Int? { indices.withLock { $0[hexadecimal] } }
}
