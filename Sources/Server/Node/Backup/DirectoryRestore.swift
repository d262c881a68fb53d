import Foundation
import MnemeStore
import Raft
import RaftAdapter
import RaftTCP
import TextFormats

/// Creates a new single-node cluster from any node's data directory, or from a copy of one.
///
/// A restore never modifies the source and never overwrites a non-empty directory. The new cluster gets a unique name,
/// so that it cannot be mistaken for another cluster.
public struct DirectoryRestore {
    public var source: String
    public var target: String
    /// The new cluster's name, to which a unique suffix is added. Nil reuses the old cluster's name.
    public var name: String?
    /// The address at which other nodes will reach this node. Nil reuses the source node's address.
    public var address: PeerAddress?
    /// The new node's id. Nil keeps the source node's id, so that its certificate stays valid.
    public var nodeID: UInt64?
    public var segmentBytes = 64 << 20
    /// How a shard is separated from its fleet, if at all.
    public var detachment: DetachCommand?

    public init(source: String, target: String, name: String? = nil, address: PeerAddress? = nil) {
        self.source = RestoreStaging.trimmed(source)
        self.target = RestoreStaging.trimmed(target)
        self.name = name
        self.address = address
    }

    /// A summary of the restored node.
    public struct Outcome: Hashable, Sendable {
        public var clusterName: String
        public var nodeID: UInt64
        /// The last index of the old log that the restored state includes.
        public var lastIndex: UInt64
        public var memories: Int
        /// The number of restored memories that have already expired.
        public var expired: Int
        /// Addresses of the stores that the old cluster federated with.
        public var peers: [String]
    }

    /// The reason that a restore failed.
    public struct Problem: Error, Sendable, CustomStringConvertible {
        public var description: String
    }

    private var files: FileManager { .default }

    /// Builds the new data directory at `target`.
    /// - Throws: An error that says why the source or the target is unusable. Nothing is left at the target.
    public func run() throws -> Outcome {
        try check()
        // Lock the source, so that no node can start on it and modify it during the copy.
        let hold = try SharedDirectoryLock(path: "\(source)/log")
        defer { withExtendedLifetime(hold) {} }
        return try RestoreStaging(target: target).fill(build) { error, work in
            "cannot restore from \(source) into \(target): \(reason(error, work: work))"
        }
    }

    /// Describes `error`, replacing the temporary directory's path with the source or target path that the user gave.
    private func reason(_ error: any Error, work: String) -> String {
        let text = RestoreDiagnosis.text(error) ?? "\(error)"
        // A `Problem`, which is all that `ContentCopy` throws, uses `work` only for files that are being written.
        let isOfTarget = error is Problem || RestoreDiagnosis.isDiskFull(error)
        return text.replacingOccurrences(of: work, with: isOfTarget ? target : source)
    }

    private func check() throws {
        for part in ["log", "store"] {
            var isDirectory: ObjCBool = false
            guard files.fileExists(atPath: "\(source)/\(part)", isDirectory: &isDirectory), isDirectory.boolValue else {
                throw Problem(
                    description:
                        """
                        \(source) is not the data directory of a node: \(part)/ is missing. Both log/ and store/ are \
                        required, and they must be copied together while the node is stopped
                        """
                )
            }
        }
        guard !target.isEmpty else { throw Problem(description: "the path of the new data directory is empty") }
        try RestoreStaging.requireFree(target)
        // The target may not exist yet, so resolve its nearest existing ancestor.
        var ancestor = target
        while ancestor != ".", !files.fileExists(atPath: ancestor) { ancestor = RestoreStaging.parent(of: ancestor) }
        let location = Self.resolved(ancestor)
        for part in ["", "/log", "/store"] {
            let read = Self.resolved(source + part)
            guard location != read, !location.hasPrefix("\(read)/") else {
                throw Problem(
                    description:
                        "\(target) is inside \(source), which a restore must not modify; choose a directory outside it")
            }
        }
    }

    private static func resolved(_ path: String) -> String {
        URL(fileURLWithPath: path).resolvingSymlinksInPath().path
    }

    private func build(in work: String) throws -> Outcome {
        let old = try copy(to: work)
        let clusterName = Self.uniqueName(
            from: name ?? old?.clusterName ?? ServeFlags.clusterNameDefault, random: UInt64.random(in: .min ... .max))
        let address = address ?? old?.address
        let nodeID = nodeID ?? old?.nodeID ?? 1
        let bootstrap = BootstrapRecord(
            isJoining: false, nodeID: nodeID, clusterName: clusterName, address: address,
            members: [BootstrapRecord.Member(id: nodeID, address: address)])
        let forcedCluster = ForcedNewCluster(of: bootstrap, in: work, segmentBytes: segmentBytes)
        let incarnation = UInt64.random(in: 1 ... .max)
        let (lastIndex, position, summary) = try prepareStore(forcedCluster, incarnation, in: work)
        try files.removeItem(atPath: "\(work)/log")
        let disk = try PosixDisk(path: "\(work)/log")
        try forcedCluster.createLog(disk: disk, after: position, incarnation: incarnation)
        try DataDirectory.write(bootstrap, disk: disk)
        return Outcome(
            clusterName: clusterName, nodeID: nodeID, lastIndex: lastIndex.rawValue,
            memories: summary.all, expired: summary.expired, peers: summary.peers)
    }

    private func prepareStore(
        _ forcedCluster: ForcedNewCluster, _ incarnation: UInt64, in work: String
    ) throws -> (lastOldIndex: LogIndex, start: LogPosition, Summary) {
        let store = try MemoryStore.open(directory: "\(work)/store", options: StoreOptions())
        defer { store.close() }
        let disk = try PosixDisk(path: "\(work)/log")
        let machine = MemoryMachine(store: store)
        let position = try forcedCluster.applyOldLog(disk: disk, machine: machine, incarnation: incarnation)
        if let problem = try store.problems().first {
            throw Problem(description: "the database is damaged: \(problem). \(RestoreDiagnosis.advice)")
        }
        try machine.detach(detachment)
        try machine.endLeases()
        return (position.index.previous, machine.appliedPosition().position, try Self.summary(of: store))
    }

    typealias Summary = (all: Int, expired: Int, peers: [String])

    static func summary(of store: MemoryStore) throws(StoreError) -> Summary {
        let now = Timestamp.text(nanoseconds: Int64(Date().timeIntervalSince1970 * 1_000_000_000))
        return try store.readAtAnyLevel { reader throws(StoreError) in
            let all = try reader.count()
            let live = try reader.namespaceCounts(now: now).reduce(0) { $0 + $1.count }
            return (all: all, expired: all - live, peers: try reader.peers().map(\.address))
        }
    }

    /// - Returns: The source's bootstrap record, or nil if it has none.
    private func copy(to work: String) throws -> BootstrapRecord? {
        try ContentCopy.run("\(source)/store", to: "\(work)/store")
        // Skip the lock file and temporary files.
        try ContentCopy.run("\(source)/log", to: "\(work)/log") { name in
            name == PosixDisk.lockName || name.hasSuffix(".tmp") || name.hasSuffix(".new")
        }
        return try DataDirectory.readBootstrap(at: work, nodeID: nodeID ?? 1)
    }

    /// Appends a random suffix to `name`. Clusters are identified by name, so nodes of the old and the new cluster
    /// reject each other's connections in both directions.
    static func uniqueName(from name: String, random: UInt64) -> String {
        let digits = String(random, radix: 16)
        let suffix = String(repeating: "0", count: RestoredName.digitCount - digits.count) + digits
        var base = RestoredName.base(of: name)
        while base.utf8.count > ServeFlags.clusterNameBytesMax - RestoredName.digitCount - 1 { base.removeLast() }
        return "\(base).\(suffix)"
    }
}

extension ForcedNewCluster {
    /// Configures a forced new cluster for the node of `bootstrap`, whose data directory is being built in `work`.
    init(of bootstrap: BootstrapRecord, in work: String, segmentBytes: Int) {
        self.init(
            clusterID: ServeConfiguration.clusterIDBytes(of: bootstrap.clusterName),
            member: RaftCoreMember(id: NodeID(bootstrap.nodeID), address: bootstrap.address.map { "\($0)" } ?? ""),
            logOptions: NodeStorage.newLogOptions(in: work, segmentBytesMax: segmentBytes),
            commandBytesMax: NodeOptions().commandBytesMax, featureLevelMax: FeatureLevel.max)
    }
}
