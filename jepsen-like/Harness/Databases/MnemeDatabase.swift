import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Synchronization

/// Mneme as the harness runs it: real `mneme serve` processes, known to each other through the fault proxy.
///
/// The harness talks to nodes only through their public API.
public final class MnemeDatabase: Database {
    public struct Options: Sendable {
        public var executable: String
        public var founders = 5
        /// Prepared to join when somebody starts them.
        public var joiners = 0
        public var directory: String
        /// Small, so that snapshots, cut logs and new segments happen within seconds.
        public var serveArguments = [
            "--segment-bytes", "9437184", "--checkpoint-bytes", "262144", "--keep-entries", "200", "--log-level",
            "info",
        ]
        /// Where the embedding model is; nil runs without one.
        public var modelDirectory: String?
        /// What stands between the nodes and the system's clocks and disks; nil: nothing.
        public var shims: Shims?
        /// The disks are small ones that write in place, on which no node may end for want of room.
        public var hasSmallDisks = false
        /// Another build for the first start of single nodes, by place; every later start has the ordinary one.
        public var firstExecutables: @Sendable (Int) -> String? = { _ in nil }
        /// A bug that a test build is to have.
        public var mutant: String?
        /// Places of the nodes that have it; nil: all.
        public var mutantPlaces: Set<Int>?
        /// The executable knows named points at which it can be told to die.
        public var isTestBuild = false
        /// Nodes live in network namespaces instead of behind the proxy.
        public var namespaces: NetworkNamespaces?
        /// Nodes and clients speak TLS.
        public var usesTLS = false
        public var seed: UInt64 = 1

        public init(executable: String, directory: String) {
            self.executable = executable
            self.directory = directory
        }
    }

    public let name = "mneme"
    public let nodes: [NodeProcess]
    public let founderCount: Int
    public let proxy: FaultProxy?
    public let options: Options
    /// Of this run alone: a port may have belonged to a node of another cluster a moment ago, whose peers still dial it.
    let clusterName = "chaos-\(UInt64.random(in: .min ... .max))"
    private let guardian: Guardian
    private let httpPorts: [Int]
    /// Where the nodes really listen for each other.
    let raftPorts: [Int]
    /// Where the others think they do.
    private let proxyPorts: [Int]
    let tls: ClusterTLS?
    private let connections: [NodeConnection]
    /// Places whose directory says more than the command line: nodes that joined, or took the place of another.
    private let joined = Mutex<Set<Int>>([])
    private let begun = Mutex<Set<Int>>([])

    public init(_ options: Options, guardian: Guardian) async throws(HarnessError) {
        self.options = options
        self.guardian = guardian
        let count = options.founders + options.joiners
        founderCount = options.founders
        nodes = (0..<count).map { NodeProcess(name: "n\($0 + 1)", logPath: "\(options.directory)/n\($0 + 1).log") }
        var pairPorts: [Int] = []
        if options.namespaces == nil {
            let wanted = 3 * count + (options.usesTLS ? count * count : 0)
            let ports = try operating { () throws(ToolError) in try LoopbackPorts.free(wanted) }
            httpPorts = Array(ports[..<count])
            raftPorts = Array(ports[count..<2 * count])
            proxyPorts = Array(ports[2 * count..<3 * count])
            pairPorts = Array(ports[(3 * count)...])
            let places = Dictionary(uniqueKeysWithValues: proxyPorts.enumerated().map { ($1, $0) })
            proxy = FaultProxy(dialect: options.usesTLS ? .tls : .mneme(places: places), seed: options.seed)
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
            for place in 0..<count {
                try await proxy.listen(
                    for: place, port: proxyPorts[place], target: Endpoint(host: "127.0.0.1", port: raftPorts[place]))
            }
        }
    }

    public func endpoint(of place: Int) -> Endpoint { connections[place].endpoint }
    /// Everything of one node, so that its data directory has a parent of its own.
    public func nodeDirectory(of place: Int) -> String { "\(options.directory)/\(name(of: place))" }
    public func dataDirectory(of place: Int) -> String { nodeDirectory(of: place) + "/data" }
    /// As the cluster knows the node.
    public func peerAddress(of place: Int) -> String { "\(endpoint(of: place).host):\(proxyPorts[place])" }

    // MARK: processes

    public func start(_ place: Int) async throws(HarnessError) { try await start(place, dyingAt: nil) }

    /// - Parameter failpoint: where a test build ends itself by signal 9, this once.
    func start(_ place: Int, dyingAt failpoint: String?) async throws(HarnessError) {
        guard !nodes[place].isRunning else { return }
        var words = commonArguments(place)
        if !joined.withLock({ $0.contains(place) }) {
            guard place < founderCount else { throw HarnessError("\(name(of: place)) has not joined the cluster yet") }
            words += ["--node-id", "\(place + 1)", "--cluster-id", clusterName]
            for founder in 0..<founderCount { words += ["--peer", "\(founder + 1)=\(peerAddress(of: founder))"] }
        }
        try await launch(place, words, dyingAt: failpoint)
    }

    /// The directory of a stopped node says by itself who it is now.
    func becameAnother(_ place: Int) { joined.withLock { _ = $0.insert(place) } }

    /// Starts a node that asks the cluster to take it in.
    /// - Parameter replaced: id of the voter that leaves when this one votes.
    public func join(_ place: Int, replacing replaced: UInt64? = nil) async throws(HarnessError) {
        let through = (0..<nodes.count).filter { $0 != place && nodes[$0].isRunning }.map {
            endpoint(of: $0).url
        }
        var words = commonArguments(place)
        words += ["--join", through.joined(separator: ","), "--advertise", peerAddress(of: place)]
        if let replaced { words += ["--replaces", "\(replaced)"] }
        joined.withLock { _ = $0.insert(place) }
        try await launch(place, words)
    }

    private func commonArguments(_ place: Int) -> [String] {
        let secured: [String] = tls?.arguments(of: place, knownPorts: proxyPorts) ?? []
        return [
            "serve", "--data-dir", dataDirectory(of: place), "--host", endpoint(of: place).host, "--port",
            "\(httpPorts[place])", "--raft-port", "\(raftPorts[place])", "--exit-with-parent",
        ] + secured + options.serveArguments
    }

    private func launch(
        _ place: Int, _ arguments: [String], dyingAt failpoint: String? = nil
    ) async throws(HarnessError) {
        try RunDirectory.make(nodeDirectory(of: place))
        var environment = try options.shims?.environment(of: place, data: nodeDirectory(of: place)) ?? [:]
        if let mutant = options.mutant, options.mutantPlaces?.contains(place) ?? true {
            environment["MNEME_MUTANT"] = mutant
        }
        if let failpoint { environment["MNEME_FAILPOINT"] = failpoint }
        if let model = options.modelDirectory {
            environment["MNEME_MODEL_DIR"] = model
        } else {
            environment["MNEME_EMBEDDINGS"] = "off"
        }
        let isFirst = begun.withLock { $0.insert(place).inserted }
        var launch = NodeProcess.Launch(
            executable: isFirst ? options.firstExecutables(place) ?? options.executable : options.executable,
            arguments: arguments, environment: environment)
        launch.killsItself = failpoint != nil
        if let namespaces = options.namespaces { launch = namespaces.inside(place, launch) }
        try nodes[place].start(launch)
        if let group = nodes[place].processID { try guardian.watch(group: group, of: nodes[place].logPath) }
    }

    // MARK: questions

    public func standing(of place: Int) async -> Standing? {
        let request = ClientRequest(method: "GET", target: "/cluster/v1/status")
        guard let body = await json(request, place) else { return nil }
        let number = { (key: String) in UInt64(body[key]?.integerValue ?? 0) }
        let role = body["role"]?.stringValue ?? "unknown"
        return Standing(
            node: name(of: place), isLeader: role == "leader", role: role, term: number("term"),
            committed: number("commit_index"), applied: number("applied_index"), digest: body["digest"]?.stringValue)
    }

    /// A question to one node that does not go into the history; nil when it does not answer with 200.
    public func json(_ request: ClientRequest, _ place: Int, within limit: Duration = .seconds(1)) async -> JSONValue? {
        guard nodes[place].isRunning, !nodes[place].isPaused else { return nil }
        // Why it does not answer is the nemesis's business.
        guard let response = try? await connections[place].send(request, within: limit), response.status == 200 else {
            return nil
        }
        return JSONValue(bytes: response.bodyBytes)
    }
}
