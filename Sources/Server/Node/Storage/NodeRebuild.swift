import MnemeStore
import Raft

/// Replaces a damaged data directory with an empty one, for a node that the cluster has added as its replacement.
///
/// The old directory is first set aside, and is never deleted. Then the new log is created, and the bootstrap record is
/// written last.
public enum NodeRebuild {
    /// The result of a rebuild.
    public struct Outcome: Hashable, Sendable {
        /// The old directory's new path, or nil if an earlier call had already set it aside.
        public var setAside: String?
        public var nodeID: UInt64
    }

    /// Returns the incarnations (random IDs) of a data directory and of those of the peers that it has connected to. A
    /// cluster whose members include one of them is the directory's own cluster.
    /// - Returns: An empty set if the directory never connected to a peer, as after a wipe, or if its records are
    ///   unreadable.
    public static func knownIncarnations(in dataDirectory: String) -> Set<UInt64> {
        var known: Set<UInt64> = []
        do {
            let disk = try PosixDisk(path: "\(dataDirectory)/log", access: .inspect)
            known = Set(try PeerMarks.read(disk: disk).items.map(\.incarnation))
            if !known.isEmpty, let own = try LogIdentity.read(disk: disk) { known.insert(own.incarnation) }
            return known
        } catch {
            // Corruption is expected: it is the reason for the rebuild.
            return known
        }
    }

    /// Rebuilds the directory. After an interruption, calling it again with the same bootstrap record gives the same
    /// result.
    /// - Parameter configuration: The configuration of a joining node, with the ID that the cluster assigned.
    /// - Throws: An error with the file and the reason. A directory of another cluster is rejected before any change.
    public static func run(_ configuration: ServeConfiguration) throws -> Outcome {
        let root = configuration.dataDirectory
        // Spare log segments contain only zeros, and the new directory may need their space.
        if NodeStorage.spareBytes(in: root) > 0 { try WriteAheadLog.removeSpares(disk: PosixDisk(path: "\(root)/log")) }
        let logOptions = NodeStorage.newLogOptions(in: root, segmentBytesMax: configuration.segmentBytes)
        let outcome = try DirectoryRebuild.run(
            dataDirectory: configuration.dataDirectory, clusterID: configuration.clusterIDBytes,
            nodeID: NodeID(configuration.nodeID), logOptions: logOptions,
            random: { UInt64.random(in: .min ... .max) })
        let disk = try PosixDisk(path: "\(configuration.dataDirectory)/log")
        try DataDirectory.write(configuration.bootstrap, disk: disk)
        return Outcome(setAside: outcome.quarantinedPath, nodeID: configuration.nodeID)
    }
}
