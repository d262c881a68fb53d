/// Replaces a damaged data directory with an empty one that has a new node id and incarnation (random directory id).
///
/// The old directory is moved aside, never deleted. The node then joins as a learner that replaces the old id and
/// receives all data from its peers. The old id is never reused, because its votes may have been lost (bug 9 in
/// Tests/bug-catalogue.md).
public enum DirectoryRebuild {
    /// The location of the old directory and the old and new identities.
    public struct Outcome: Hashable, Sendable {
        /// The new path of the old directory, or nil if there was none to move.
        public var quarantinedPath: String?
        /// The identity of the old directory, or nil if its `meta` file is missing or damaged.
        public var old: LogIdentity?
        public var new: LogIdentity
    }

    /// Rebuilds the directory. If interrupted, it can be called again with the same result.
    ///
    /// - Parameters:
    ///   - dataDirectory: holds `log/` and `store/`. No process may be using it.
    ///   - clusterID: 16 bytes.
    ///   - nodeID: the new id, which must never have been used in this cluster.
    ///   - random: generates the incarnation; see `LogIdentity.readOrCreate`.
    /// - Throws: `.invalidRequest` or `.identityMismatch` before anything is changed, otherwise `.disk`.
    public static func run(
        dataDirectory: String, clusterID: [UInt8], nodeID: NodeID, logOptions: LogOptions = LogOptions(),
        random: () -> UInt64
    ) throws(LogError) -> Outcome {
        try logOptions.validate()
        let logPath = "\(dataDirectory)/log"
        let old = identity(at: logPath)
        if let old {
            guard old.clusterID == clusterID else {
                let expected = LogIdentity(clusterID: clusterID, nodeID: nodeID, incarnation: old.incarnation)
                throw .identityMismatch(path: logPath, file: MetaFile.name, expected: expected, found: old)
            }
            if old.nodeID == nodeID {
                guard try isUnused(logPath) else {
                    throw .invalidRequest(
                        reason:
                            """
                            \(dataDirectory) already belongs to node \(nodeID.rawValue), and ids cannot be reused: \
                            choose an id that no node of the cluster has ever had
                            """
                    )
                }
                // An earlier call already created the new directory.
                return Outcome(quarantinedPath: nil, old: nil, new: old)
            }
        }
        let setAside: String?
        do throws(DiskError) { setAside = try DirectoryQuarantine.run(dataDirectory) } catch { throw .disk(error) }
        let disk: PosixDisk
        do throws(DiskError) { disk = try PosixDisk(path: logPath) } catch { throw .disk(error) }
        let identity = try LogIdentity.readOrCreate(disk: disk, clusterID: clusterID, nodeID: nodeID, random: random)
        let (log, _) = try WriteAheadLog.open(disk: disk, identity: identity, options: logOptions)
        log.close()
        return Outcome(quarantinedPath: setAside, old: old, new: identity)
    }

    /// Reads the identity of a directory that may be damaged, or returns nil if that fails.
    private static func identity(at logPath: String) -> LogIdentity? {
        do {
            return try LogIdentity.read(disk: try PosixDisk(path: logPath, access: .inspect))
        } catch {
            // The directory or its meta file is missing or damaged, so the identity is unknown.
            return nil
        }
    }

    /// Returns true if the log has been initialized but never written to.
    private static func isUnused(_ logPath: String) throws(LogError) -> Bool {
        do throws(DiskError) {
            let disk = try PosixDisk(path: logPath, access: .inspect)
            guard try !disk.exists(RunCounter.name) else { return false }
            return try RunCounter.isUnused(disk)
        } catch {
            throw .disk(error)
        }
    }
}
