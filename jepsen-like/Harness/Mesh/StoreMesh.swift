import Client
import ClusterTools
import Foundation
import HistoryCheckers
import JSON
import Posix

/// Four stores that federate: the cluster under test, a single Mneme node, and two nodes of v0.6.3.
///
/// Each knows the three others by ports of the proxy between stores. A node of v0.6.3 wants every store to have a
/// write, so that its answer says whether a change was heard everywhere: what was not, it never tells again. This code
/// starts and stops only the processes beside the cluster, never the cluster's own nodes.
public final class StoreMesh: Sendable {
    /// By place; the judge knows them by these names.
    static let names = [MeshJudge.cluster, MeshJudge.single] + MeshJudge.formerStores
    static let formerPlaces = [2, 3]
    private static let startLimit = Duration.seconds(30)
    /// Between two looks of a store at the others.
    private static let catchUpSeconds = 2
    private static let quorumTimeoutMilliseconds = 1_000

    let proxy = StoreProxy()
    let single: MnemeDatabase
    /// The nodes of v0.6.3, from place 2 on.
    let formerNodes: [NodeProcess]
    private let formerEndpoints: [Endpoint]
    private let formerExecutable: String
    private let directory: String
    private let guardian: Guardian
    /// Of each direction of each pair.
    private let ports: [Link: Int]

    /// - Parameter directory: for the data of the stores beside the cluster.
    init(_ options: RunOptions, directory: String, guardian: Guardian) async throws(HarnessError) {
        self.directory = directory
        self.guardian = guardian
        formerExecutable = options.libraries + "/mneme-former-peer"
        guard FileManager.default.isExecutableFile(atPath: formerExecutable) else {
            throw HarnessError("\(formerExecutable) is not there: build it with the harness (make mesh-chaos does)")
        }
        try RunDirectory.make(directory)
        let links = Link.all(of: StoreMesh.names.count).sorted { ($0.from, $0.to) < ($1.from, $1.to) }
        let free = try operating { () throws(ToolError) in
            try LoopbackPorts.free(links.count + StoreMesh.formerPlaces.count)
        }
        ports = Dictionary(uniqueKeysWithValues: zip(links, free))
        formerEndpoints = free[links.count...].map { Endpoint(host: "127.0.0.1", port: $0) }
        formerNodes = MeshJudge.formerStores.map { NodeProcess(name: $0, logPath: "\(directory)/\($0).log") }
        var single = MnemeDatabase.Options(executable: options.executable, directory: directory + "/single")
        single.founders = 1
        single.serveArguments += StoreMesh.serveArguments(of: 1, ports)
        try RunDirectory.make(single.directory)
        self.single = try await MnemeDatabase(single, guardian: guardian)
        for (link, port) in ports { try await proxy.listen(link, port: port) }
    }

    /// What the nodes of the cluster need on their command lines.
    var clusterArguments: [String] { Self.serveArguments(of: 0, ports) }

    private static func urls(for place: Int, _ ports: [Link: Int]) -> String {
        names.indices.filter { $0 != place }.map { "http://127.0.0.1:\(ports[Link(place, $0)] ?? 0)" }
            .joined(separator: ",")
    }

    /// W = 2 of 4: an answer waits for one other store, whichever is the first.
    private static func serveArguments(of place: Int, _ ports: [Link: Int]) -> [String] {
        [
            "--quorum-writes", "2", "--quorum-peers", urls(for: place, ports), "--quorum-timeout-ms",
            "\(quorumTimeoutMilliseconds)", "--catchup-interval-secs", "\(catchUpSeconds)",
        ]
    }

    // MARK: life

    /// - Parameter cluster: its nodes, which may not run yet.
    func start(beside cluster: any Database) async throws(HarnessError) {
        let nodes = (0..<cluster.founderCount).map(cluster.endpoint)
        for (place, endpoints) in [nodes, [single.endpoint(of: 0)], [formerEndpoints[0]], [formerEndpoints[1]]]
            .enumerated()
        {
            await proxy.lead(to: place, at: endpoints)
        }
        try await startAll()
        try await single.settled([0], within: Self.startLimit)
    }

    /// Starts those that do not run.
    func startAll() async throws(HarnessError) {
        for place in 1..<Self.names.count { try await start(place) }
    }

    func start(_ place: Int) async throws(HarnessError) {
        guard let number = Self.formerPlaces.firstIndex(of: place) else { return try await single.start(0) }
        let node = formerNodes[number]
        guard !node.isRunning else { return }
        let launch = NodeProcess.Launch(
            executable: formerExecutable,
            arguments: [
                "--port", "\(formerEndpoints[number].port)", "--host-name", node.name, "--db",
                "\(directory)/\(node.name).jsonl", "--quorum-writes", "\(Self.names.count)", "--quorum-peers",
                Self.urls(for: place, ports), "--quorum-timeout-ms", "\(Self.quorumTimeoutMilliseconds)",
                "--catchup-interval-secs", "\(Self.catchUpSeconds)", "--catchup-delay-secs", "1",
            ])
        try node.start(launch)
        if let group = node.processID { try guardian.watch(group: group, of: node.logPath) }
        let deadline = ContinuousClock.now + Self.startLimit
        while await ask(place, ClientRequest(method: "GET", target: "/api/v1/health")) == nil {
            guard node.isRunning, ContinuousClock.now < deadline, await pause(.milliseconds(50)) else {
                throw HarnessError("\(node.name) does not answer after its start\(NodeLogs.tail(node.logPath))")
            }
        }
    }

    func process(of place: Int) -> NodeProcess {
        place == 1 ? single.nodes[0] : formerNodes[place - Self.formerPlaces[0]]
    }

    /// Of all stores beside the cluster.
    var processes: [NodeProcess] { single.nodes + formerNodes }

    /// Every link is open, every store runs, and none of v0.6.3 is out of sorts.
    func heal() async throws(HarnessError) {
        await proxy.healAll()
        if single.nodes[0].isPaused { _ = single.nodes[0].resume() }
        try await startAll()
        for place in Self.formerPlaces { try await setFault("none", at: place) }
    }

    /// - Parameter fault: a name of `POST /_test/fault`.
    func setFault(_ fault: String, at place: Int) async throws(HarnessError) {
        let body: JSONValue = ["fault": .string(fault), "milliseconds": 1_500]
        guard await ask(place, .post("/_test/fault", body)) != nil else {
            throw HarnessError("\(Self.names[place]) does not take the fault '\(fault)'")
        }
    }

    func stop() async {
        for node in formerNodes { node.killAtOnce() }
        await single.stop()
        // Whoever does not die of signal 9 within ten seconds is left to the guardian.
        for node in formerNodes { _ = try? await node.kill() }
        await proxy.stop()
    }

    // MARK: questions

    /// - Parameter nodes: of the cluster; a request to it goes to the one at `turn`.
    func endpoint(of place: Int, _ cluster: any Database, turn: Int = 0) -> Endpoint {
        switch place {
        case 0: cluster.endpoint(of: turn % cluster.founderCount)
        case 1: single.endpoint(of: 0)
        default: formerEndpoints[place - Self.formerPlaces[0]]
        }
    }

    /// A question to a store beside the cluster that does not go into the history; nil when it does not answer with 200.
    func ask(_ place: Int, _ request: ClientRequest) async -> JSONValue? {
        let endpoint = place == 1 ? single.endpoint(of: 0) : formerEndpoints[place - Self.formerPlaces[0]]
        // Why it does not answer is the nemesis's business.
        guard let response = try? await NodeConnection(endpoint).send(request, within: .seconds(5)),
            response.status == 200
        else { return nil }
        return JSONValue(bytes: response.bodyBytes)
    }
}
