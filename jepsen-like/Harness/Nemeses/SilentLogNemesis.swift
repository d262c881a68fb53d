import ClusterTools
import JSON

/// A node runs with its output on a full pipe that nobody reads.
///
/// It has to catch up, serve and end in order like any other. The evidence is that the pipe was full to the end.
public struct SilentLogNemesis: Nemesis {
    public let name = "silent-log"
    public let summary = "nobody reads what a node logs; it has to work and to stop all the same"
    public init() {}

    public func problem(in bed: TestBed) async -> String? { needsMneme(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let place = await Targets.one(bed, &dice) else { return nil }
        let node = bed.database.nodes[place]
        let pipe = try FullPipe(path: "\(bed.directory)/silent-\(bed.uniqueNumber()).pipe")
        try await node.kill()
        node.divertNextOutput(to: pipe.path)
        try await bed.database.start(place)
        return Strike(nodes: [place]) { () async throws(HarnessError) in
            try await bed.database.settled(Array(Set(Targets.running(bed) + [place])), within: .seconds(60))
            let exit = try await node.stop()
            guard exit == .code(0) else {
                let end = exit?.description ?? "nothing"
                throw HarnessError("\(node.name), whose log nobody read, ended with \(end)", isFinding: true)
            }
            try await bed.database.start(place)
            return pipe.isFull ? ["pipe": "full"] : nil
        }
    }
}
