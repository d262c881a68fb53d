import Raft
import StateMachine

/// Puts a damaged data directory aside and founds an empty one for a node that the cluster took in as its replacement.
///
/// The old directory is set aside first and never deleted. Then the new one is founded, and last it is written down how
/// it came to the cluster.
public enum NodeRebuild {
    public struct Outcome: Hashable, Sendable {
        /// Where the old directory is now; nil when an earlier call had put it aside already.
        public var setAside: String?
        public var nodeID: UInt64
    }

    /// The incarnations of a directory and of those it has met. They are random, so no other cluster has one of them.
    /// - Returns: nothing for a directory that has met nobody, such as one that was wiped, or that no longer tells.
    public static func knownIncarnations(in dataDirectory: String) -> Set<UInt64> {
        var known: Set<UInt64> = []
        do {
            let disk = try PosixDisk(path: "\(dataDirectory)/log", access: .inspect)
            known = Set(try PeerMarks.read(disk: disk).items.map(\.incarnation))
            if !known.isEmpty, let own = try LogIdentity.read(disk: disk) { known.insert(own.incarnation) }
            return known
        } catch {
            // Damage is why the directory is rebuilt.
            return known
        }
    }

    /// Cut short anywhere and called again with the same founding, it ends the same.
    /// - Parameter configuration: of a node that joins, with the id that the cluster gave it.
    /// - Throws: naming file and reason; before anything was changed when the directory is another cluster's.
    public static func run(_ configuration: ServeConfiguration) throws -> Outcome {
        let root = configuration.dataDirectory
        // They hold only zeros, and the new directory may need their room.
        if NodeStorage.spareBytes(in: root) > 0 { try WriteAheadLog.removeSpares(disk: PosixDisk(path: "\(root)/log")) }
        let logOptions = NodeStorage.foundingOptions(in: root, segmentBytesMax: configuration.segmentBytes)
        let outcome = try DirectoryRebuild.run(
            dataDirectory: configuration.dataDirectory, clusterID: configuration.clusterIDBytes,
            nodeID: NodeID(configuration.nodeID), logOptions: logOptions,
            random: { UInt64.random(in: .min ... .max) })
        let disk = try PosixDisk(path: "\(configuration.dataDirectory)/log")
        try DataDirectory.write(configuration.founding, disk: disk)
        return Outcome(setAside: outcome.setAside, nodeID: configuration.nodeID)
    }
}
