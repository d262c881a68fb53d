import Client
import ClusterTools
import Foundation
import HistoryCheckers
import JSON
import Posix

/// Four federated stores: the cluster under test, a single Mneme node and two v0.6.3 nodes.
///
/// Each store reaches the other three through `StoreProxy`. The v0.6.3 nodes use a write quorum of all stores, so that
/// a response shows whether the change reached every store; v0.6.3 never resends a change that did not. This type
/// starts and stops only the stores outside the cluster.
public final class StoreMesh: Sendable {
    /// The store names that the checker uses, by store index.
    static let names = [MeshChecker.cluster, MeshChecker.single] + MeshChecker.legacyStores
    static let legacyIndices = [2, 3]
    private static let startLimit = Duration.seconds(30)
    /// The interval at which a store pulls changes from the other stores.
    private static let catchUpSeconds = 2
    private static let quorumTimeoutMilliseconds = 1_000

    let proxy = StoreProxy()
    let single: MnemeDatabase
    /// The v0.6.3 nodes, which have store indices 2 and 3.
    let legacyNodes: [NodeProcess]
    private let legacyEndpoints: [Endpoint]
    private let legacyExecutable: String
    private let directory: String
    private let guardian: CleanupGuardian
    /// The proxy port for each direction of each pair of stores.
    private let ports: [Link: Int]

    /// - Parameter directory: The parent directory for the data of the stores outside the cluster.
    init(_ options: RunOptions, directory: String, guardian: CleanupGuardian) async throws(HarnessError) {
        self.directory = directory
        self.guardian = guardian
        legacyExecutable = options.libraries + "/mneme-former-peer"
        guard FileManager.default.isExecutableFile(atPath: legacyExecutable) else {
            throw HarnessError(
                "\(legacyExecutable) does not exist: build it with the harness (make mesh-chaos does this)")
        }
        try RunDirectory.make(directory)
        let links = Link.all(of: StoreMesh.names.count).sorted { ($0.from, $0.to) < ($1.from, $1.to) }
        let free = try mappingToolErrors { () throws(ToolError) in
            try LoopbackPorts.free(links.count + StoreMesh.legacyIndices.count)
        }
        ports = Dictionary(uniqueKeysWithValues: zip(links, free))
        legacyEndpoints = free[links.count...].map { Endpoint(host: "127.0.0.1", port: $0) }
        legacyNodes = MeshChecker.legacyStores.map { NodeProcess(name: $0, logPath: "\(directory)/\($0).log") }
        var single = MnemeDatabase.Options(executable: options.executable, directory: directory + "/single")
        single.initialMemberCount = 1
        single.serveArguments += StoreMesh.serveArguments(of: 1, ports)
        try RunDirectory.make(single.directory)
        self.single = try await MnemeDatabase(single, guardian: guardian)
        for (link, port) in ports { try await proxy.listen(link, port: port) }
    }

    /// The federation flags for the cluster's nodes.
    var clusterArguments: [String] { Self.serveArguments(of: 0, ports) }

    private static func urls(for storeIndex: Int, _ ports: [Link: Int]) -> String {
        names.indices.filter { $0 != storeIndex }.map { "http://127.0.0.1:\(ports[Link(storeIndex, $0)] ?? 0)" }
            .joined(separator: ",")
    }

    /// Returns the federation flags of a Mneme store. With a write quorum of 2 of 4, a write waits for any one other
    /// store.
    private static func serveArguments(of storeIndex: Int, _ ports: [Link: Int]) -> [String] {
        [
            "--quorum-writes", "2", "--quorum-peers", urls(for: storeIndex, ports), "--quorum-timeout-ms",
            "\(quorumTimeoutMilliseconds)", "--catchup-interval-secs", "\(catchUpSeconds)",
        ]
    }

    // MARK: Lifecycle

    /// Points the proxy at all four stores and starts those outside the cluster.
    /// - Parameter cluster: The cluster under test. Its nodes need not be running yet.
    func start(beside cluster: any Database) async throws(HarnessError) {
        let nodes = (0..<cluster.initialMemberCount).map(cluster.endpoint)
        for (storeIndex, endpoints) in [nodes, [single.endpoint(of: 0)], [legacyEndpoints[0]], [legacyEndpoints[1]]]
            .enumerated()
        {
            await proxy.route(to: storeIndex, at: endpoints)
        }
        try await startAll()
        try await single.waitUntilSettled([0], within: Self.startLimit)
    }

    /// Starts every store outside the cluster that is not running.
    func startAll() async throws(HarnessError) {
        for storeIndex in 1..<Self.names.count { try await start(storeIndex) }
    }

    func start(_ storeIndex: Int) async throws(HarnessError) {
        guard let number = Self.legacyIndices.firstIndex(of: storeIndex) else { return try await single.start(0) }
        let node = legacyNodes[number]
        guard !node.isRunning else { return }
        let launch = NodeProcess.Launch(
            executable: legacyExecutable,
            arguments: [
                "--port", "\(legacyEndpoints[number].port)", "--host-name", node.name, "--db",
                "\(directory)/\(node.name).jsonl", "--quorum-writes", "\(Self.names.count)", "--quorum-peers",
                Self.urls(for: storeIndex, ports), "--quorum-timeout-ms", "\(Self.quorumTimeoutMilliseconds)",
                "--catchup-interval-secs", "\(Self.catchUpSeconds)", "--catchup-delay-secs", "1",
            ])
        try node.start(launch)
        if let group = node.processID { try guardian.track(group: group, of: node.logPath) }
        let deadline = ContinuousClock.now + Self.startLimit
        while await query(storeIndex, ClientRequest(method: "GET", target: "/api/v1/health")) == nil {
            guard node.isRunning, ContinuousClock.now < deadline, await pause(.milliseconds(50)) else {
                throw HarnessError("\(node.name) does not respond after starting\(NodeLogs.tail(node.logPath))")
            }
        }
    }

    func process(of storeIndex: Int) -> NodeProcess {
        storeIndex == 1 ? single.nodes[0] : legacyNodes[storeIndex - Self.legacyIndices[0]]
    }

    /// The processes of all stores outside the cluster.
    var processes: [NodeProcess] { single.nodes + legacyNodes }

    /// Opens every link, starts or resumes every store, and clears the faults of the v0.6.3 nodes.
    func heal() async throws(HarnessError) {
        await proxy.healAll()
        if single.nodes[0].isPaused { _ = single.nodes[0].resume() }
        try await startAll()
        for storeIndex in Self.legacyIndices { try await setFault("none", at: storeIndex) }
    }

    /// - Parameter fault: A fault name that `POST /_test/fault` accepts.
    func setFault(_ fault: String, at storeIndex: Int) async throws(HarnessError) {
        let body: JSONValue = ["fault": .string(fault), "milliseconds": 1_500]
        guard await query(storeIndex, .post("/_test/fault", body)) != nil else {
            throw HarnessError("cannot set the fault '\(fault)' on \(Self.names[storeIndex])")
        }
    }

    func stop() async {
        for node in legacyNodes { node.killWithoutWaiting() }
        await single.stop()
        // A process that survives SIGKILL for ten seconds is left to the cleanup guardian.
        for node in legacyNodes { _ = try? await node.kill() }
        await proxy.stop()
    }

    // MARK: Queries

    /// Returns the endpoint of a store. For the cluster, `turn` selects the node.
    func endpoint(of storeIndex: Int, _ cluster: any Database, turn: Int = 0) -> Endpoint {
        switch storeIndex {
        case 0: cluster.endpoint(of: turn % cluster.initialMemberCount)
        case 1: single.endpoint(of: 0)
        default: legacyEndpoints[storeIndex - Self.legacyIndices[0]]
        }
    }

    /// Sends an unrecorded request to a store outside the cluster. Returns the JSON body, or nil unless the status is
    /// 200.
    func query(_ storeIndex: Int, _ request: ClientRequest) async -> JSONValue? {
        let endpoint = storeIndex == 1 ? single.endpoint(of: 0) : legacyEndpoints[storeIndex - Self.legacyIndices[0]]
        // Errors are expected while a fault is active, so they only mean that there is no response.
        guard let response = try? await NodeConnection(endpoint).send(request, within: .seconds(5)),
            response.status == 200
        else { return nil }
        return JSONValue(bytes: response.bodyBytes)
    }
}
