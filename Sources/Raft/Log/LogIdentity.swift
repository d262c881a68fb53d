/// The cluster, node and incarnation that a log directory belongs to.
///
/// An identity is generated when the directory is initialized and never changes. Ids are never reused, and a wiped
/// directory is not the same node as before, because it has lost its votes (bug 9 in Tests/bug-catalogue.md).
public struct LogIdentity: Hashable, Sendable, CustomStringConvertible {
    /// 16 bytes.
    public var clusterID: [UInt8]
    public var nodeID: NodeID
    /// A nonzero random value chosen when the directory is initialized. A wiped directory gets a new one, which shows
    /// the cluster that the node has lost its votes (`Member.incarnation`).
    public var incarnation: UInt64

    public init(clusterID: [UInt8], nodeID: NodeID, incarnation: UInt64) {
        precondition(clusterID.count == 16, "a cluster id has 16 bytes")
        self.clusterID = clusterID
        self.nodeID = nodeID
        self.incarnation = incarnation
    }

    public var description: String {
        "node \(nodeID.rawValue) (incarnation \(incarnation)) of cluster \(hexadecimal(clusterID))"
    }

    /// Returns the identity recorded in a directory, or nil if it has none yet.
    /// - Throws: `LogError` naming the file if it exists but is invalid.
    public static func read(disk: any Disk) throws(LogError) -> LogIdentity? {
        try MetaFile.read(disk: disk)
    }

    /// Returns the directory's identity, or generates one with a new incarnation if the directory is empty. It writes
    /// nothing; `WriteAheadLog.open` persists the identity together with the log.
    ///
    /// - Parameters:
    ///   - clusterID: 16 bytes.
    ///   - random: returns 64 random bits. It is called only if the directory has no identity, and again if it returns
    ///     zero.
    /// - Throws: `.identityMismatch` if the directory belongs to another cluster or node, or `.corrupt` if its identity
    ///   is unreadable.
    public static func readOrCreate(
        disk: any Disk, clusterID: [UInt8], nodeID: NodeID, random: () -> UInt64
    ) throws(LogError) -> LogIdentity {
        var found = try read(disk: disk)
        var file = MetaFile.name
        if found == nil {
            // The first segment is written before `meta`. If initialization was interrupted between the two, continue
            // with the incarnation in the segment.
            let replay = try LogReplay(disk: disk, readIndexSpacingBytes: 1 << 20)
            found = replay.segments.first?.header.identity
            file = replay.segments.first?.fileName ?? file
        }
        if let found {
            let expected = LogIdentity(clusterID: clusterID, nodeID: nodeID, incarnation: found.incarnation)
            guard found == expected else {
                throw .identityMismatch(path: disk.path, file: file, expected: expected, found: found)
            }
            return found
        }
        var incarnation: UInt64 = 0
        // Limit the attempts, so that a broken generator that returns only zeros cannot hang startup.
        for _ in 0..<64 where incarnation == 0 { incarnation = random() }
        guard incarnation != 0 else {
            throw .invalidRequest(reason: "the random number generator returned zero 64 times")
        }
        return LogIdentity(clusterID: clusterID, nodeID: nodeID, incarnation: incarnation)
    }
}

extension LogIdentity {
    /// Returns whether the directory's node has never voted or held an entry. No other node relies on such a node, so it
    /// may take another identity. A directory that has lost its segments does not count.
    public static func isReplaceable(disk: any Disk) throws(DiskError) -> Bool {
        let names = try disk.list()
        if names.contains(MetaFile.name), !names.contains(where: SegmentHeader.isSegmentName) { return false }
        return try RunCounter.isUnused(disk)
    }

    /// Removes the log of a directory that `isReplaceable`, so that the next one gets a new identity. After a crash in
    /// between, the directory is like one whose creation was interrupted.
    public static func remove(disk: any Disk) throws(DiskError) {
        for name in try [MetaFile.name] + disk.list().filter(SegmentHeader.isSegmentName) where try disk.exists(name) {
            try disk.remove(name)
            try disk.syncDirectory()
        }
    }
}

func hexadecimal(_ bytes: [UInt8]) -> String {
    let digits = Array("0123456789abcdef")
    return String(bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] })
}
