import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Randomness

/// Starts a foreign cluster with the same name on the port of a stopped node, using that node's id.
///
/// The foreign node also adds one of the running nodes as a member, with an id so high that it treats all ids of the
/// real cluster as removed. Each side therefore connects to the other, and neither may exit. The evidence is the number
/// of connections that the foreign node refused.
public struct StrangerNemesis: Nemesis {
    public let name = "stranger"
    public let summary =
        "another cluster with the same name takes over a stopped node's port and connects to a running node"
    /// Longer than the one second after which a node retries a refused connection.
    public let holdMilliseconds = 1_500...4_000
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? { needsProxy(bed) ?? needsNodes(3, bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let status = ClientRequest(method: "GET", target: "/cluster/v1/status")
        guard let mneme = bed.mneme, let nodeIndex = await Targets.one(bed, &rng),
            let other = Targets.running(bed).first(where: { $0 != nodeIndex }),
            let id = await mneme.json(status, nodeIndex)?["node_id"]?.integerValue
        else { return nil }
        let directory = "\(bed.directory)/stranger-\(bed.uniqueNumber())"
        let stranger = NodeProcess(name: "the stranger", logPath: directory + ".log")
        let port = try mappingToolErrors { () throws(ToolError) in try LoopbackPorts.free(1)[0] }
        var arguments: [String] = [
            "serve", "--exit-with-parent", "--no-embeddings", "--data-dir", directory, "--segment-bytes", "9437184",
            "--cluster-id", mneme.clusterName, "--node-id", "\(id)", "--port", "\(port)", "--raft-port",
            "\(mneme.raftPorts[nodeIndex])",
        ]
        // The certificate comes from the same CA, so only the cluster identity distinguishes the two clusters.
        if let tls = mneme.tls {
            arguments += tls.arguments(of: nodeIndex) + ["--allow-plain", "clients"]
        }
        try await mneme.nodes[nodeIndex].kill()
        try stranger.start(NodeProcess.Launch(executable: mneme.options.executable, arguments: arguments))
        let hasAdded = await Self.add("127.0.0.1:\(mneme.raftPorts[other])", throughPort: port)
        return InjectedFault(nodes: [nodeIndex]) { () async throws(HarnessError) in
            try await stranger.kill()
            // Any leftovers are removed with the run's directory.
            try? FileManager.default.removeItem(atPath: directory)
            if let end = stranger.unexpectedExits.first {
                throw HarnessError(end + NodeLogs.tail(stranger.logPath), isFinding: true)
            }
            try await mneme.start(nodeIndex)
            let refusals = NodeLogs.count(["refused a connection"], in: stranger.logPath)
            return hasAdded && refusals > 0 ? ["refusals": .integer(Int64(refusals))] : nil
        }
    }

    private static func add(_ address: String, throughPort port: Int) async -> Bool {
        let client = MemoryClient(
            endpoints: [Endpoint(host: "127.0.0.1", port: port)],
            options: ClientOptions(givesUpWhenNobodyListens: false))
        let member = NewMember(id: 1_000_000, address: address, isLearner: true)
        // If this fails, the fault is recorded without evidence.
        return (try? await client.addMember(member, waitMilliseconds: 0)) != nil
    }
}
