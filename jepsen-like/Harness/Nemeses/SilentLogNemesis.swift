import ClusterTools
import JSON
import Randomness

/// Runs a node with its log output redirected to a full pipe that is never read.
///
/// The node must still catch up, serve requests and shut down cleanly. The evidence is that the pipe stayed full.
public struct SilentLogNemesis: Nemesis {
    public let name = "silent-log"
    public let summary = "a node's log output is blocked; it must still serve requests and stop cleanly"
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? { needsMneme(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let nodeIndex = await Targets.one(bed, &rng) else { return nil }
        let node = bed.database.nodes[nodeIndex]
        let pipe = try FullPipe(path: "\(bed.directory)/silent-\(bed.uniqueNumber()).pipe")
        try await node.kill()
        node.divertNextOutput(to: pipe.path)
        try await bed.database.start(nodeIndex)
        return InjectedFault(nodes: [nodeIndex]) { () async throws(HarnessError) in
            try await bed.database.waitUntilSettled(
                Array(Set(Targets.running(bed) + [nodeIndex])), within: .seconds(60))
            let exit = try await node.stop()
            guard exit == .code(0) else {
                let end = exit?.description ?? "nothing"
                throw HarnessError("\(node.name), whose log output was blocked, exited with \(end)", isFinding: true)
            }
            try await bed.database.start(nodeIndex)
            return pipe.isFull ? ["pipe": "full"] : nil
        }
    }
}
