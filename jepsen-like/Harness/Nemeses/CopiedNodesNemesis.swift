import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Randomness

/// Takes snapshots of a majority of the running nodes, and starts them with new addresses, as for a test cluster.
///
/// The other copies never start, so the new addresses of some peers do not respond. No original may exit, and the copies
/// must elect a leader of their own, which is the evidence.
public struct CopiedNodesNemesis: Nemesis {
    static let kind = "copied-nodes"
    public let name = Self.kind
    public let summary = "snapshots of running nodes start as a second cluster, with new addresses"
    /// Long enough for several dials to each peer.
    public let holdMilliseconds = 2_000...3_000
    private static let electionTimeout = Duration.seconds(20)
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? {
        needsProxy(bed) ?? needsNodes(3, bed) ?? (bed.mesh == nil ? nil : "a copy would write to the other stores")
    }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let running = Targets.running(bed)
        guard let mneme = bed.mneme, running == Array(0..<mneme.initialMemberCount), !mneme.hasReplacedNodes
        else { return nil }
        let copied = Array(running.shuffled(using: &rng).prefix(running.count / 2 + 1))
        let parent = "\(bed.directory)/copies-\(bed.uniqueNumber())"
        try RunDirectory.make(parent)
        let ports = try mappingToolErrors { () throws(ToolError) in try LoopbackPorts.free(2 * running.count) }
        let peers = running.flatMap { ["--peer", "\($0 + 1)=127.0.0.1:\(ports[running.count + $0])"] }
        // The proxy refuses unknown senders, which would protect the originals from a copy that dials them.
        let detours = running.flatMap {
            ["--dial-via", "\(mneme.peerAddress(of: $0))=127.0.0.1:\(mneme.raftPorts[$0])"]
        }
        let copies = copied.map {
            NodeProcess(name: "the copy of \(mneme.name(of: $0))", logPath: "\(parent)/\($0 + 1).log")
        }
        for (nodeIndex, copy) in zip(copied, copies) {
            let directory = "\(parent)/\(nodeIndex + 1)"
            try await Self.snapshot(nodeIndex, of: mneme, to: directory)
            var arguments = ["serve", "--exit-with-parent", "--no-embeddings", "--data-dir", directory]
            arguments += ["--port", "\(ports[nodeIndex])"] + peers + detours + mneme.options.serveArguments
            if let tls = mneme.tls { arguments += tls.arguments(of: nodeIndex) + ["--allow-plain", "clients"] }
            try copy.start(NodeProcess.Launch(executable: mneme.options.executable, arguments: arguments))
        }
        return InjectedFault(nodes: copied) { () async throws(HarnessError) in
            let term = await Self.termOfLeader(among: copied.map { ports[$0] })
            for copy in copies { try await copy.kill() }
            guard let term else {
                let logs = copies.map { "\n\($0.name):" + NodeLogs.tail($0.logPath) }.joined()
                throw HarnessError("the copies elected no leader of their own" + logs, isFinding: true)
            }
            // Any leftovers are removed with the run's directory.
            try? FileManager.default.removeItem(atPath: parent)
            try await mneme.waitUntilSettled(running, within: .seconds(60))
            return ["term_of_copies": term]
        }
    }

    /// Copies a node's directory while the node is paused, which gives what a volume snapshot would.
    private static func snapshot(
        _ nodeIndex: Int, of mneme: MnemeDatabase, to target: String
    ) async throws(HarnessError) {
        let node = mneme.nodes[nodeIndex]
        _ = node.pause()
        defer { _ = node.resume() }
        // A thread stops only after the system call that it is in.
        await pause(.milliseconds(100))
        do { try FileManager.default.copyItem(atPath: mneme.dataDirectory(of: nodeIndex), toPath: target) } catch {
            throw HarnessError("cannot copy the directory of \(node.name): \(error)")
        }
    }

    private static func termOfLeader(among ports: [Int]) async -> JSONValue? {
        let request = ClientRequest(method: "GET", target: "/cluster/v1/status")
        let connections = ports.map { NodeConnection(Endpoint(host: "127.0.0.1", port: $0)) }
        let deadline = ContinuousClock.now + electionTimeout
        repeat {
            for connection in connections {
                let status = await connection.json(request, within: .seconds(2))
                if status?["role"] == "leader" { return status?["term"] }
            }
        } while await pause(.milliseconds(100)) && ContinuousClock.now < deadline
        return nil
    }
}
