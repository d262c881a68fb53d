import Client
import Posix

/// Implements `cluster up`, which runs a local cluster in the foreground until Ctrl-C.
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
    }
    /// How long the nodes may take to elect a leader.
    private static let startLimit = Duration.seconds(30)
    /// How often to check whether a child process has exited.
    private static let exitCheckInterval = Duration.milliseconds(200)

    private let options: Options
    private let cluster: LocalCluster
    private let console = Console()

    /// Plans the cluster and creates its name and any missing certificates, without starting a node.
    /// - Throws: `ToolError` if a port is in use.
    public init(options: Options, executable: String = SystemText.ownExecutable()) throws(ToolError) {
        self.options = options
        var layout = try ClusterLayout(
            nodes: options.nodes, directory: options.directory,
            clusterID: try ClusterName.ofDirectory(options.directory), basePort: options.basePort)
        if let path = options.certificates { try layout.useCertificates(in: path) }
        cluster = LocalCluster(layout: layout, executable: executable)
    }

    /// Runs the cluster until a signal arrives or every node has exited.
    /// - Returns: The exit code.
    public func run() async -> Int32 {
        let cluster = cluster
        let (failure, signal) = await SignalTrap.run(onSignal: { _ in }) { await self.serve() }
        if signal != nil { console.line("stopping \(options.nodes) nodes …") }
        let killed = await cluster.stopAll()
        for id in killed { console.line("node \(id) did not stop in time and was killed") }
        if signal != nil {
            console.line("all nodes stopped; the data remains in \(options.directory)")
            return 0
        }
        Console.error(block: "Error: \(failure ?? "all nodes exited")")
        return 1
    }

    /// - Returns: Why the cluster stopped, or nil after a signal.
    private func serve() async -> String? {
        do throws(ToolError) {
            try cluster.startAll()
            for (index, member) in cluster.layout.members.enumerated() {
                let processID = cluster.child(index)?.processID ?? 0
                console.step("node \(member.id) started: pid \(processID), log \(member.logPath)")
            }
            try await waitForLeader()
            printUsage()
            return try await monitorChildren()
        } catch {
            return error.description
        }
    }

    private func waitForLeader() async throws(ToolError) {
        let watcher = ClusterPoller(endpoints: cluster.endpoints)
        let cluster = cluster
        let console = console
        let results = try await watcher.wait(
            for: "all nodes up with a leader", within: ClusterUp.startLimit, abort: { cluster.unexpectedExits().first },
            until: { results in
                let up = results.count { $0.report != nil }
                console.progress("\(up) of \(results.count) nodes are up, waiting for a leader …")
                // If the nodes require an API key that this command lacks, the leader cannot be queried. It is then
                // enough that they all respond.
                return ClusterPoller.isHealthy(results) || results.allSatisfy(\.isDenied)
            })
        if let leader = ClusterPoller.leader(results), let report = results[leader].report {
            console.step("node \(report.nodeID) is the leader (term \(report.term))")
        } else {
            console.step("all nodes are up; clients need an API key in \(ClientOptions.keyVariable)")
        }
    }

    private func printUsage() {
        let list = cluster.endpoints.map(\.description).joined(separator: ",")
        console.line()
        for member in cluster.layout.members { console.line("  node \(member.id)  \(member.endpoint.url)") }
        if let first = cluster.endpoints.first { console.line("  console \(first.url)/console/") }
        console.line()
        console.line("  export MNEME_ENDPOINTS=\(list)")
        if case .directory(let path) = cluster.endpoints.first?.trust {
            let quoted = path.replacing("'", with: #"'\''"#)
            console.line("  export \(ClientTrust.variable)='\(quoted)'")
        }
        console.line("  mneme store -T \"First note\" -c \"Any node takes it\"")
        console.line("  mneme recall \"note\"")
        console.line("  mneme cluster status --watch")
        console.line()
        console.line("Ctrl-C stops all nodes.")
    }

    /// Reports each child process that exits. Returns when none is left or the task is cancelled.
    private func monitorChildren() async throws(ToolError) -> String? {
        var reported: Set<String> = []
        while !Task.isCancelled {
            let deaths = cluster.unexpectedExits()
            for death in deaths where reported.insert(death).inserted { console.step(death) }
            if deaths.count == options.nodes { return "all \(options.nodes) nodes exited" }
            do {
                try await Task.sleep(for: ClusterUp.exitCheckInterval)
            } catch {
                return nil
            }
        }
        return nil
    }
}
