import Foundation
import Raft
import TextFormats

/// Information about a data directory's cluster, read before a node opens it, to compare with the target of `--join`.
public struct ExistingDirectory: Sendable {
    /// The incarnations (random IDs) of this data directory and of those of the peers that it has connected to.
    public private(set) var incarnations: Set<UInt64>
    /// Whether the node started as an initial member but never voted or received an entry. This happens when a node
    /// that lost its disk is started with its old flags.
    public private(set) var isUnusedInitialMember = false

    /// Inspects the directory at `path` without modifying it. A corrupt log is not an error here.
    public init(path: String, bootstrap: BootstrapRecord) {
        incarnations = NodeRebuild.knownIncarnations(in: path)
        do {
            let disk = try PosixDisk(path: "\(path)/log", access: .inspect)
            guard let identity = try LogIdentity.read(disk: disk) else { return }
            incarnations.insert(identity.incarnation)
            isUnusedInitialMember = try !bootstrap.isJoining && RunCounter.isUnused(disk)
        } catch {
            // The node's start-up reports the corruption, with the file and the offset.
            return
        }
    }

    /// Whether a node has left its log or its database at `path`.
    public static func holdsData(_ path: String) -> Bool {
        ["log/\(BootstrapRecord.fileName)", "log/meta", "store/CURRENT"].contains { access("\(path)/\($0)", F_OK) == 0 }
    }

    /// Whether the node at `path` has never voted or held an entry. `DataDirectory` checks that again under its lock.
    static func hasReplaceableLog(_ path: String) -> Bool {
        // The node's start-up reports a directory that cannot be read.
        (try? LogIdentity.isReplaceable(disk: PosixDisk(path: "\(path)/log", access: .inspect))) ?? false
    }

    /// Whether a restore into `path` was interrupted.
    public static func hasUnfinishedRestore(_ path: String) -> Bool {
        RestoreStaging.interruptedRestoreMessage(path) != nil
    }

    /// Moves the directory out of the way of a new node, without deleting it.
    /// - Returns: The directory's new path.
    public static func setAside(_ path: String) throws -> String? {
        let directory = try SetAsideCheck.run(path)
        try WriteAheadLog.removeSpares(disk: PosixDisk(path: "\(directory)/log"))
        return try DirectoryQuarantine.run(directory)
    }

    /// Whether the name ends in the suffix that `mneme restore` adds.
    public static func isRestored(clusterName: String) -> Bool {
        RestoredName.base(of: clusterName) != clusterName
    }
}
