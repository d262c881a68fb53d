import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Synchronization

/// Runs a Mneme cluster, or a fleet of them, of real `mneme serve` processes that reach each other through the fault
/// proxy.
///
/// The harness talks to the nodes only through their public API.
public final class MnemeDatabase: Database {
    /// The configuration of the cluster and its nodes.
    public struct Options: Sendable {
        public var executable: String
        /// The size of the cluster, or of each shard.
        public var initialMemberCount = 5
        /// The number of clusters. More than one cannot be combined with joiners, TLS or network namespaces.
        public var shardCount = 1
        /// The number of extra nodes that can join the cluster later.
        public var joinerCount = 0
        public var directory: String
        /// Flags for `mneme serve`. The limits are small, so that snapshots, log truncation and new segments occur
        /// within seconds.
        public var serveArguments = [
            "--segment-bytes", "9437184", "--checkpoint-bytes", "262144", "--keep-entries", "200", "--log-level",
            "info",
        ]
        /// The directory of the embedding model, or nil to run without one.
        public var modelDirectory: String?
        /// The preload libraries that inject clock and disk faults, or nil to run without them.
        public var shims: Shims?
        /// Whether the disks are small and overwrite in place (no copy-on-write). No node may then exit for lack of
        /// space.
        public var hasSmallDisks = false
        /// Maps a node index to a different executable for that node's first start. Restarts always use `executable`.
        public var firstExecutables: @Sendable (Int) -> String? = { _ in nil }
        /// The deliberate bug to enable in a test build.
        public var mutant: String?
        /// The indices of the nodes that have the bug, or nil for all nodes.
        public var mutantNodes: Set<Int>?
        /// Whether the executable supports failpoints.
        public var isTestBuild = false
        /// If set, the nodes run in these network namespaces instead of behind the proxy.
        public var namespaces: NetworkNamespaces?
        /// Whether nodes and clients use TLS.
        public var usesTLS = false
        /// Whether nodes dial each other by host names, which `shims` resolves.
        public var dialsNames = false
        public var seed: UInt64 = 1

        public init(executable: String, directory: String) {
            self.executable = executable
            self.directory = directory
        }
    }

    public let name = "mneme"
    public let nodes: [NodeProcess]
    public let initialMemberCount: Int
    public let shards: [Range<Int>]
    public let proxy: FaultProxy?
    /// The connections between shards, or nil for a single cluster.
    let shardLinks: ShardLinks?
    public let options: Options
    /// Unique per run, because a port may recently have belonged to another cluster's node whose peers still connect to
    /// it.
    let clusterName = "chaos-\(UInt64.random(in: .min ... .max))"
    let guardian: CleanupGuardian
    private let httpPorts: [Int]
    /// The ports on which the nodes actually listen for their peers.
    let raftPorts: [Int]
    /// The ports that the nodes advertise to their peers. The proxy forwards them to `raftPorts`.
    private let proxyPorts: [Int]
    let tls: ClusterTLS?
    private let connections: [NodeConnection]
    /// How often each node has joined or replaced another node. Such a node takes its identity from its data directory,
    /// not from flags.
    private let joins = Mutex<[Int: Int]>([:])
    private let startedNodes = Mutex<Set<Int>>([])

    /// Reserves ports, creates TLS certificates if needed and starts the fault proxy. The nodes are started by
    /// `start(_:)`.
    public init(_ options: Options, guardian: CleanupGuardian) async throws(HarnessError) {
        self.options = options
        self.guardian = guardian
        let shardSize = options.initialMemberCount + options.joinerCount
        let count = options.shardCount * shardSize
        initialMemberCount = options.shardCount * options.initialMemberCount
        shards = (0..<options.shardCount).map { $0 * shardSize..<($0 + 1) * shardSize }
        nodes = (0..<count).map { NodeProcess(name: "n\($0 + 1)", logPath: "\(options.directory)/n\($0 + 1).log") }
        var pairPorts: [Int] = []
        if options.namespaces == nil {
            let wanted = 3 * count + (options.usesTLS ? count * count : 0)
            let ports = try mappingToolErrors { () throws(ToolError) in try LoopbackPorts.free(wanted) }
            httpPorts = Array(ports[..<count])
            raftPorts = Array(ports[count..<2 * count])
            proxyPorts = Array(ports[2 * count..<3 * count])
            pairPorts = Array(ports[(3 * count)...])
            let nodesByPort = Dictionary(uniqueKeysWithValues: proxyPorts.enumerated().map { ($1, $0) })
            let dialect: PeerDialect = options.usesTLS ? .tls : .mneme(nodesByPort: nodesByPort)
            proxy = FaultProxy(dialect: dialect, seed: options.seed, clusterSize: shardSize)
        } else {
            httpPorts = Array(repeating: 9077, count: count)
            raftPorts = Array(repeating: 9177, count: count)
            proxyPorts = raftPorts
            proxy = nil
        }
        let hosts = (0..<count).map { options.namespaces?.address(of: $0) ?? "127.0.0.1" }
        let tls = options.usesTLS ? try ClusterTLS(in: options.directory, hosts: hosts, pairPorts: pairPorts) : nil
        self.tls = tls
        connections = zip(hosts, httpPorts).map { NodeConnection(Endpoint(host: $0, port: $1, trust: tls?.trust)) }
        if let proxy {
            try await tls?.listen(proxy, raftPorts: raftPorts)
            for nodeIndex in 0..<count {
                try await proxy.listen(
                    for: nodeIndex, port: proxyPorts[nodeIndex],
                    target: Endpoint(host: "127.0.0.1", port: raftPorts[nodeIndex]))
            }
        }
        let taken = Set(httpPorts + raftPorts)
        shardLinks =
            options.shardCount > 1 ? try await ShardLinks(to: connections.map(\.endpoint), avoiding: taken) : nil
    }

    public func endpoint(of nodeIndex: Int) -> Endpoint { connections[nodeIndex].endpoint }
    /// Returns the directory for all files of one node, which gives its data directory a separate parent.
    public func nodeDirectory(of nodeIndex: Int) -> String { "\(options.directory)/\(name(of: nodeIndex))" }
    public func dataDirectory(of nodeIndex: Int) -> String { nodeDirectory(of: nodeIndex) + "/data" }
    /// Returns the Raft address under which the cluster knows the node.
    public func peerAddress(of nodeIndex: Int) -> String { "\(endpoint(of: nodeIndex).host):\(proxyPorts[nodeIndex])" }

    // MARK: Processes

    public func start(_ nodeIndex: Int) async throws(HarnessError) { try await start(nodeIndex, dyingAt: nil) }

    /// - Parameter failpoint: The failpoint at which a test build kills itself with SIGKILL. It applies to this start
    ///   only.
    func start(_ nodeIndex: Int, dyingAt failpoint: String?) async throws(HarnessError) {
        guard !nodes[nodeIndex].isRunning else { return }
        var arguments = commonArguments(nodeIndex)
        if joins.withLock({ $0[nodeIndex] == nil }) {
            guard nodeIndex < initialMemberCount else {
                throw HarnessError("\(name(of: nodeIndex)) has not joined the cluster yet")
            }
            let (shard, position) = nodeIndex.quotientAndRemainder(dividingBy: options.initialMemberCount)
            let cluster = shard == 0 ? clusterName : "\(clusterName)-\(shard + 1)"
            arguments += ["--node-id", "\(position + 1)", "--cluster-id", cluster]
            for (id, founder) in zip(1..., shards[shard].prefix(options.initialMemberCount)) {
                arguments += ["--peer", "\(id)=\(peerAddress(of: founder))"]
            }
        }
        try await launch(nodeIndex, arguments, dyingAt: failpoint)
    }

    /// Records that a stopped node has a new identity, which it will read from its data directory on the next start.
    func markAsReplaced(_ nodeIndex: Int) { joins.withLock { $0[nodeIndex, default: 0] += 1 } }

    var hasReplacedNodes: Bool { joins.withLock { !$0.isEmpty } }

    /// Returns a name for the node's current membership, such as `n2.1`, which changes whenever the node is replaced.
    func memberName(of nodeIndex: Int) -> String { "\(name(of: nodeIndex)).\(joins.withLock { $0[nodeIndex] ?? 0 })" }

    /// Starts a node that requests to join the cluster.
    /// - Parameter replaced: The id of the voter to remove once this node becomes a voter.
    public func join(_ nodeIndex: Int, replacing replaced: UInt64? = nil) async throws(HarnessError) {
        let through = (0..<nodes.count).filter { $0 != nodeIndex && nodes[$0].isRunning }.map {
            endpoint(of: $0).url
        }
        var arguments = commonArguments(nodeIndex)
        arguments += ["--join", through.joined(separator: ","), "--advertise", peerAddress(of: nodeIndex)]
        if let replaced { arguments += ["--replaces", "\(replaced)"] }
        markAsReplaced(nodeIndex)
        try await launch(nodeIndex, arguments)
    }

    private func commonArguments(_ nodeIndex: Int) -> [String] {
        let secured: [String] = tls?.arguments(of: nodeIndex) ?? []
        let advertised: [String] = shardLinks.map { ["--advertise-url", $0.addresses[nodeIndex]] } ?? []
        return [
            "serve", "--data-dir", dataDirectory(of: nodeIndex), "--host", endpoint(of: nodeIndex).host, "--port",
            "\(httpPorts[nodeIndex])", "--raft-port", "\(raftPorts[nodeIndex])", "--exit-with-parent",
        ] + secured + remoteAccess + detours(of: nodeIndex) + advertised + options.serveArguments
    }

    /// To a node in a network namespace, its clients and peers are other machines.
    private var remoteAccess: [String] {
        guard options.namespaces != nil else { return [] }
        return ["--allow-keyless"] + (tls == nil ? ["--allow-plain", "nodes"] : [])
    }

    /// The members' addresses are replicated, and so cannot differ per node. `--dial-via` redirects them.
    private func detours(of nodeIndex: Int) -> [String] {
        guard proxy != nil, tls != nil || options.dialsNames else { return [] }
        return nodes.indices.filter { $0 != nodeIndex }.flatMap { other in
            let host = options.dialsNames ? Shims.hostName(of: other) : "127.0.0.1"
            let port = tls?.port(Link(nodeIndex, other)) ?? proxyPorts[other]
            return ["--dial-via", "\(peerAddress(of: other))=\(host):\(port)"]
        }
    }

    private func launch(
        _ nodeIndex: Int, _ arguments: [String], dyingAt failpoint: String? = nil
    ) async throws(HarnessError) {
        try RunDirectory.make(nodeDirectory(of: nodeIndex))
        var environment = try options.shims?.environment(of: nodeIndex, data: nodeDirectory(of: nodeIndex)) ?? [:]
        if let mutant = options.mutant, options.mutantNodes?.contains(nodeIndex) ?? true {
            environment["MNEME_MUTANT"] = mutant
        }
        if let failpoint { environment["MNEME_FAILPOINT"] = failpoint }
        if let model = options.modelDirectory {
            environment["MNEME_MODEL_DIR"] = model
        } else {
            environment["MNEME_EMBEDDINGS"] = "off"
        }
        let isFirst = startedNodes.withLock { $0.insert(nodeIndex).inserted }
        var launch = NodeProcess.Launch(
            executable: isFirst ? options.firstExecutables(nodeIndex) ?? options.executable : options.executable,
            arguments: arguments, environment: environment)
        launch.killsItself = failpoint != nil
        if let namespaces = options.namespaces { launch = namespaces.inside(nodeIndex, launch) }
        try nodes[nodeIndex].start(launch)
        if let group = nodes[nodeIndex].processID { try guardian.track(group: group, of: nodes[nodeIndex].logPath) }
    }

    // MARK: Queries

    public func status(of nodeIndex: Int) async -> ReplicaStatus? {
        let request = ClientRequest(method: "GET", target: "/cluster/v1/status")
        // A node that cannot confirm its readiness responds after 0.8 s, and another poll may be ahead of this one.
        guard let body = await json(request, nodeIndex, within: .seconds(2)) else { return nil }
        return ReplicaStatus(mneme: body, node: name(of: nodeIndex))
    }

    /// Sends a request that is not recorded in the history. Returns the JSON body, or nil unless the status is 200.
    public func json(
        _ request: ClientRequest, _ nodeIndex: Int, within limit: Duration = .seconds(1)
    ) async -> JSONValue? {
        guard nodes[nodeIndex].isRunning, !nodes[nodeIndex].isPaused else { return nil }
        // Errors are expected while a fault is active, so they only mean that there is no response.
        guard let response = try? await connections[nodeIndex].send(request, within: limit), response.status == 200
        else {
            return nil
        }
        return JSONValue(bytes: response.bodyBytes)
    }
}

extension ReplicaStatus {
    /// - Parameter body: The response to `GET /cluster/v1/status`.
    init(mneme body: JSONValue, node: String) {
        let number = { (key: String) in UInt64(clamping: body[key]?.integerValue ?? 0) }
        let role = body["role"]?.stringValue ?? "unknown"
        self.init(
            node: node, isLeader: role == "leader", role: role, term: number("term"), committed: number("commit_index"),
            applied: number("applied_index"), digest: body["digest"]?.stringValue)
    }
}
