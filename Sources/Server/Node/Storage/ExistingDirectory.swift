import Raft

/// What a data directory shows about its cluster before a node opens it, for comparison with the target of `--join`.
public struct ExistingDirectory: Sendable {
    private let path: String
    /// Of this directory and of those it has met.
    public private(set) var incarnations: Set<UInt64>
    /// It was started as a founder, but never voted or received an entry. This is what remains when a node that lost
    /// its disk is started with its old flags.
    public private(set) var isUnusedFounder = false

    public init(path: String, founding: Founding) {
        self.path = path
        incarnations = NodeRebuild.knownIncarnations(in: path)
        do {
            let disk = try PosixDisk(path: "\(path)/log", access: .inspect)
            guard let identity = try LogIdentity.read(disk: disk) else { return }
            incarnations.insert(identity.incarnation)
            isUnusedFounder = try !founding.isJoining && RunCounter.isUnused(disk)
        } catch {
            // The start that follows reports the damage, with the file and the offset.
            return
        }
    }

    /// Moves the directory out of the way of a new node, without deleting it.
    /// - Returns: where it is now.
    public func setAside() throws -> String? {
        let directory = try SetAsideCheck.run(path)
        try WriteAheadLog.removeSpares(disk: PosixDisk(path: "\(directory)/log"))
        return try DirectorySetAside.run(directory)
    }

    /// Whether `mneme restore` made this name, by adding a suffix.
    public static func isRestored(clusterName: String) -> Bool {
        DirectoryRestore.baseName(of: clusterName) != clusterName
    }
}
