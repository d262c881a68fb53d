import Client
import ClusterTools
import Foundation
import JSON
import Posix

/// Another cluster of the same name starts on the port of a stopped node, and with its id.
///
/// The stranger also adds a running node as a member, under so high an id that it counts all ids of the cluster as
/// removed. So each side dials the other. Neither may end; the evidence is the stranger's refusals.
public struct StrangerNemesis: Nemesis {
    public let name = "stranger"
    public let summary = "another cluster of the same name takes the port of a stopped node and dials a running one"
    /// A node dials a port that refused it once a second.
    public let holdMilliseconds = 1_500...4_000
    public init() {}

    public func problem(in bed: TestBed) async -> String? { needsProxy(bed) ?? needsNodes(3, bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        let status = ClientRequest(method: "GET", target: "/cluster/v1/status")
        guard let mneme = bed.mneme, let place = await Targets.one(bed, &dice),
            let other = Targets.running(bed).first(where: { $0 != place }),
            let id = await mneme.json(status, place)?["node_id"]?.integerValue
        else { return nil }
        let directory = "\(bed.directory)/stranger-\(bed.uniqueNumber())"
        let stranger = NodeProcess(name: "the stranger", logPath: directory + ".log")
        let port = try operating { () throws(ToolError) in try LoopbackPorts.free(1)[0] }
        var arguments: [String] = [
            "serve", "--exit-with-parent", "--no-embeddings", "--data-dir", directory, "--segment-bytes", "9437184",
            "--cluster-id", mneme.clusterName, "--node-id", "\(id)", "--port", "\(port)", "--raft-port",
            "\(mneme.raftPorts[place])",
        ]
        // With a certificate of the same authority, only the identity of the cluster tells the two apart.
        if let tls = mneme.tls { arguments += tls.arguments(of: place, knownPorts: []) + ["--allow-plain", "clients"] }
        try await mneme.nodes[place].kill()
        try stranger.start(NodeProcess.Launch(executable: mneme.options.executable, arguments: arguments))
        let hasAdded = await Self.add("127.0.0.1:\(mneme.raftPorts[other])", throughPort: port)
        return Strike(nodes: [place]) { () async throws(HarnessError) in
            try await stranger.kill()
            // What is left goes with the directory of the run.
            try? FileManager.default.removeItem(atPath: directory)
            if let end = stranger.unexpectedEnds.first {
                throw HarnessError(end + NodeLogs.tail(stranger.logPath), isFinding: true)
            }
            try await mneme.start(place)
            let refusals = NodeLogs.count(["refused a connection"], in: stranger.logPath)
            return hasAdded && refusals > 0 ? ["refusals": .integer(Int64(refusals))] : nil
        }
    }

    private static func add(_ address: String, throughPort port: Int) async -> Bool {
        let client = MemoryClient(
            endpoints: [Endpoint(host: "127.0.0.1", port: port)],
            options: ClientOptions(givesUpWhenNobodyListens: false))
        let member = NewMember(id: 1_000_000, address: address, isLearner: true)
        // A strike in which this fails has no evidence.
        return (try? await client.addMember(member, waitMilliseconds: 0)) != nil
    }
}
