import Client
import Posix

/// Implements `cluster up` and `fleet up`, which run local nodes in the foreground until Ctrl-C.
///
/// The command returns only after all its nodes have exited.
public struct ClusterUp: Sendable {
    /// The size, location and ports of the cluster to start.
    public struct Options: Hashable, Sendable {
        public var nodes: Int
        public var directory: String
        public var basePort: Int
        /// The certificate directory, or nil to run without TLS.
        public var certificates: String?
        public init(nodes: Int, directory: String, basePort: Int) {
            self.nodes = nodes
            self.directory = directory
            self.basePort = basePort
        }

        /// Plans the cluster and creates its name and any missing certificates, without starting a node.
        /// - Throws: If a port is in use.
        func layout() throws(ToolError) -> ClusterLayout {
            var layout = try ClusterLayout(
                nodes: nodes, directory: directory, clusterID: try ClusterName.ofDirectory(directory),
                basePort: basePort)
            if let certificates { try layout.useCertificates(in: certificates) }
            return layout
        }
    }
    /// How long the nodes may take to elect a leader.
    private static let startLimit = Duration.seconds(30)
    /// How often to check whether a child process has exited.
    private static let exitCheckInterval = Duration.milliseconds(200)

    private let directory: String
    /// The clusters, each with the text that precedes "node 1" in messages.
    private let clusters: [(prefix: String, cluster: LocalCluster)]
    private let fleet: LocalFleet?
    private let console = Console()

    /// Plans the cluster and creates its name and any missing certificates, without starting a node.
    /// Every node gets `serveArguments` as further flags.
    /// - Throws: `ToolError` if a port is in use.
    public init(
        options: Options, serveArguments: [String], executable: String = SystemText.ownExecutable()
    ) throws(ToolError) {
        var layout = try options.layout()
        layout.serveArguments = serveArguments
        directory = options.directory
        clusters = [("", LocalCluster(layout: layout, executable: executable))]
        fleet = nil
    }

    public init(_ fleet: LocalFleet) {
        directory = fleet.directory
        clusters = fleet.clusters.enumerated().map { (LocalFleet.shardName($0) + " ", $1) }
        self.fleet = fleet
    }

    private var endpoints: [Endpoint] { clusters.flatMap(\.cluster.endpoints) }
    private var unexpectedExits: [String] {
        clusters.flatMap { prefix, cluster in cluster.unexpectedExits().map { prefix + $0 } }
    }

    /// Runs the nodes until a signal arrives or every node has exited.
    /// - Returns: The exit code.
    public func run() async -> Int32 {
        let (failure, signal) = await SignalTrap.run(onSignal: { _ in }) { await self.serve() }
        if signal != nil { console.line("stopping \(endpoints.count) nodes …") }
        for (prefix, cluster) in clusters {
            for id in await cluster.stopAll() {
                console.line("\(prefix)node \(id) did not stop in time and was killed")
            }
        }
        if signal != nil {
            console.line("all nodes stopped; the data remains in \(directory)")
            return 0
        }
        Console.error(block: "Error: \(failure ?? "all nodes exited")")
        return 1
    }

    /// - Returns: Why the cluster stopped, or nil after a signal.
    private func serve() async -> String? {
        do throws(ToolError) {
            for (prefix, cluster) in clusters {
                try cluster.startAll()
                for (index, member) in cluster.layout.members.enumerated() {
                    let processID = cluster.child(index)?.processID ?? 0
                    console.step("\(prefix)node \(member.id) started: pid \(processID), log \(member.logPath)")
                }
            }
            for (prefix, cluster) in clusters { try await waitForLeader(of: cluster, prefix) }
            if let fleet {
                try await fleet.assemble()
                console.step("all shards are in the fleet, and \(LocalFleet.shardName(0)) is its root")
            }
            printUsage()
            return try await monitorChildren()
        } catch {
            return error.description
        }
    }

    private func waitForLeader(of cluster: LocalCluster, _ prefix: String) async throws(ToolError) {
        let watcher = ClusterPoller(endpoints: cluster.endpoints)
        let results = try await watcher.wait(
            for: "all nodes up with a leader", within: ClusterUp.startLimit, abort: { unexpectedExits.first },
            until: { results in
                let up = results.count { $0.report != nil }
                console.progress("\(up) of \(results.count) \(prefix)nodes are up, waiting for a leader …")
                // If the nodes require an API key that this command lacks, the leader cannot be queried. It is then
                // enough that they all respond.
                return ClusterPoller.isHealthy(results) || results.allSatisfy(\.isDenied)
            })
        if let leader = ClusterPoller.leader(results), let report = results[leader].report {
            console.step("\(prefix)node \(report.nodeID) is the leader (term \(report.term))")
        } else {
            console.step("all \(prefix)nodes are up; clients need an API key in \(ClientOptions.keyVariable)")
        }
    }

    private func printUsage() {
        let list = endpoints.map(\.description).joined(separator: ",")
        console.line()
        for (prefix, cluster) in clusters {
            for member in cluster.layout.members {
                console.line("  \(prefix)node \(member.id)  \(member.endpoint.url)")
            }
        }
        if let first = endpoints.first { console.line("  console \(first.url)/console/") }
        console.line()
        console.line("  export MNEME_ENDPOINTS=\(list)")
        if case .directory(let path) = endpoints.first?.trust {
            console.line("  export \(ClientTrust.variable)=\(path.quotedShellWord)")
        }
        console.line("  mneme remember \"Any node can store this note\"")
        console.line("  mneme recall \"note\"")
        console.line(fleet == nil ? "  mneme cluster status --watch" : "  mneme fleet status")
        console.line()
        console.line("Ctrl-C stops all nodes.")
    }

    /// Reports each child process that exits. Returns when none is left or the task is cancelled.
    private func monitorChildren() async throws(ToolError) -> String? {
        var reported: Set<String> = []
        while !Task.isCancelled {
            let deaths = unexpectedExits
            for death in deaths where reported.insert(death).inserted { console.step(death) }
            if deaths.count == endpoints.count { return "all \(endpoints.count) nodes exited" }
            do {
                try await Task.sleep(for: ClusterUp.exitCheckInterval)
            } catch {
                return nil
            }
        }
        return nil
    }
}
