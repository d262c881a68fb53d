import BackupFormat
import Foundation
import MnemeStore
import Posix
import Raft
import RaftAdapter
import RaftTCP

/// Creates the data directory of one initial member of a new cluster from a file written by `mneme backup`.
///
/// Each initial member restores the same file independently, and all reach the same state without communicating. The
/// restore starts no node and opens no port, so deliveries that are pending in the backup are not sent to webhooks or
/// peers.
public struct BackupRestore: Sendable {
    /// The phase that a restore has reached, for progress reports.
    public enum Step: Sendable {
        case reading(bytes: Int, wholeBytes: Int)
        case opening, comparing, examining
    }

    /// The manifest of the restored backup and a summary of the new node.
    public struct Outcome: Sendable {
        public var manifest: BackupManifest
        public var node: DirectoryRestore.Outcome
    }

    private typealias Problem = DirectoryRestore.Problem
    /// The source path that selects standard input.
    public static let standardInput = "-"
    private static let chunkBytes = 1 << 20

    public var segmentBytes = 64 << 20
    /// How a shard is separated from its fleet, if at all.
    public var detachment: DetachCommand?
    private let source: String
    private let target: String
    private let name: String?
    private let nodeID: UInt64
    private let initialMembers: [BootstrapRecord.Member]

    /// - Parameter flags: The data directory, node ID, cluster name, initial members and address, as for `mneme serve`.
    /// - Throws: `ServeConfiguration.Problem` if the flags contradict each other.
    public init(source: String, _ flags: ServeFlags) throws(ServeConfiguration.Problem) {
        try flags.check()
        guard !flags.dataDirectory.isEmpty else { throw .init("the path of the new data directory is empty") }
        guard flags.peers.count < 2 || flags.nodeID != nil else {
            throw .init(
                "--peer lists several initial members: use --node-id to select the one that this directory is for")
        }
        guard flags.peers.isEmpty || flags.advertise == nil else {
            throw .init("--advertise cannot be combined with --peer, which already gives this node's address")
        }
        self.source = source
        target = RestoreStaging.trimmed(flags.dataDirectory)
        name = flags.clusterName
        nodeID = flags.nodeID ?? 1
        let address = try flags.advertisedAddress()
        initialMembers = try flags.members() ?? [BootstrapRecord.Member(id: flags.nodeID ?? 1, address: address)]
    }

    private var sourceName: String { source == Self.standardInput ? "standard input" : source }

    /// Restores the backup, blocking until the directory is complete and durable.
    /// - Throws: `DirectoryRestore.Problem` if the backup or the target is unusable. Nothing is left at the target.
    public func run(progress: (Step) -> Void) throws -> Outcome {
        guard source != Self.standardInput || isatty(STDIN_FILENO) == 0 else {
            throw Problem(
                description: "standard input is a terminal: pipe a backup into it, or give the path of a backup file")
        }
        let input = source == Self.standardInput ? dup(STDIN_FILENO) : open(source, O_RDONLY | O_CLOEXEC)
        guard input >= 0 else { throw ContentCopy.failure("read", sourceName) }
        defer { close(input) }
        return try RestoreStaging(target: target).fill(
            { work in try build(from: input, in: work, progress) },
            explaining: { error, work in
                if let error = error as? BackupError { return "\(sourceName) \(error)" }
                return "\(error)".replacingOccurrences(of: work, with: target)
            })
    }

    private func build(from input: Int32, in work: String, _ progress: (Step) -> Void) throws -> Outcome {
        let store = try MemoryStore.open(directory: "\(work)/store", options: StoreOptions())
        defer { store.close() }
        let path = store.incomingSnapshotPath(identifier: 1)
        let manifest = try unpack(input, to: path, progress)
        progress(.opening)
        try store.install(snapshotPath: path, index: manifest.index, term: manifest.term)
        progress(.comparing)
        try Self.compare(store, manifest)
        progress(.examining)
        if let problem = try store.problems().first { throw BackupError.damaged(problem) }
        try MemoryMachine(store: store).detach(detachment)
        let summary = try DirectoryRestore.summary(of: store)
        let clusterName = DirectoryRestore.uniqueName(
            from: name ?? manifest.clusterName, random: nameSuffix(of: manifest))
        try bootstrapCluster(clusterName, on: MemoryMachine(store: store), in: work)
        let node = DirectoryRestore.Outcome(
            clusterName: clusterName, nodeID: nodeID, lastIndex: manifest.index, memories: summary.all,
            expired: summary.expired, peers: summary.peers)
        return Outcome(manifest: manifest, node: node)
    }

    private func unpack(_ input: Int32, to path: String, _ progress: (Step) -> Void) throws -> BackupManifest {
        let output = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard output >= 0 else { throw ContentCopy.failure("create", path) }
        defer { close(output) }
        var decoder = BackupDecoder()
        var chunk = [UInt8](repeating: 0, count: Self.chunkBytes)
        while true {
            let count = read(input, &chunk, chunk.count)
            if count == 0 { return try decoder.finish() }
            guard count > 0 else {
                guard errno == EINTR || errno == EAGAIN else { throw ContentCopy.failure("read", sourceName) }
                Descriptor.wait(on: input, for: POLLIN)
                continue
            }
            let isFirst = decoder.manifest == nil
            let state = try decoder.consume(chunk[..<count])
            guard let manifest = decoder.manifest, let wholeBytes = decoder.totalBytes else { continue }
            if isFirst { try checkCompatibilityAndSpace(manifest, near: path) }
            if let code = Descriptor.write(Array(state), to: output) { throw ContentCopy.failure("write", path, code) }
            progress(.reading(bytes: decoder.consumedBytes, wholeBytes: wholeBytes))
        }
    }

    /// Checks the backup's format and the free disk space up front, instead of failing after gigabytes were copied.
    private func checkCompatibilityAndSpace(_ manifest: BackupManifest, near path: String) throws {
        guard manifest.featureLevel <= FeatureLevel.max,
            manifest.schemaVersion <= MemoryStore.snapshotFormatsRead.upperBound
        else {
            throw Problem(
                description:
                    """
                    \(sourceName) was made by mneme \(manifest.version) at feature level \(manifest.featureLevel), but \
                    this build supports at most level \(FeatureLevel.max): use a newer build
                    """
            )
        }
        let free = NodeStorage.freeBytes(near: path)
        guard free >= manifest.stateBytes else {
            throw Problem(
                description:
                    "the disk of \(target) has \(free) bytes free, and the database needs \(manifest.stateBytes)")
        }
    }

    /// Verifies the restored store against the manifest. The manifest's digests come from the live database, so a match
    /// also proves that the backup is complete.
    private static func compare(_ store: MemoryStore, _ manifest: BackupManifest) throws {
        let found = try store.readAtAnyLevel { reader throws(StoreError) in try reader.tableDigests() }
            .map(BackupManifest.Table.init)
        let differing = Set(found).symmetricDifference(manifest.tables).map(\.name)
        if let table = differing.min() {
            throw BackupError.damaged(
                "its table '\(table)' differs from the source node's table at index \(manifest.index)")
        }
        let digest = hexadecimal(store.applied().digest)
        guard digest == manifest.digest else {
            throw BackupError.damaged("its state has digest \(digest), but its manifest lists \(manifest.digest)")
        }
    }

    /// Returns the suffix that makes the new cluster's name unique. Several initial members must compute the same
    /// suffix, so they hash the backup's checksum and the member list. A node that restored a different backup or
    /// listed different members gets a different cluster name and is rejected.
    private func nameSuffix(of manifest: BackupManifest) -> UInt64 {
        guard initialMembers.count > 1 else { return UInt64.random(in: .min ... .max) }
        let source = manifest.stateSHA256 + (detachment.map { "/\($0.rawValue)" } ?? "")
        let common = [source] + initialMembers.map { "\($0.id)=\($0.address?.description ?? "")" }
        return SHA256Digest.of(Array(common.joined(separator: " ").utf8)).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Applies one more entry, the new cluster's configuration, to the state machine, and starts a new log after it.
    private func bootstrapCluster(_ clusterName: String, on machine: MemoryMachine, in work: String) throws {
        let address = initialMembers.first { $0.id == nodeID }?.address
        let bootstrap = BootstrapRecord(
            isJoining: false, nodeID: nodeID, clusterName: clusterName, address: address, members: initialMembers)
        let incarnation = UInt64.random(in: 1 ... .max)
        var members = bootstrap.configuration.members
        // An incarnation is the random ID of a data directory. A sole member records its own here. With several
        // members, the first leader records them all, which is safe because its election needs every vote.
        if members.count == 1 { members[0].incarnation = incarnation }
        try machine.endLeases()
        let applied = machine.appliedPosition()
        let level = try NodeRecovery.configuration(of: applied)?.configuration.featureLevel ?? 0
        let entry = Configuration(restoredMembers: members, featureLevel: level)
        let position = LogPosition(index: applied.position.index.next, term: applied.position.term.next)
        _ = try machine.apply([CommittedCommand(position: position, kind: .configuration, command: entry.encode())])
        _ = try machine.checkpoint()

        let forcedCluster = ForcedNewCluster(of: bootstrap, in: work, segmentBytes: segmentBytes)
        let disk = try PosixDisk(path: "\(work)/log")
        try forcedCluster.createLog(disk: disk, after: position, incarnation: incarnation)
        try DataDirectory.write(bootstrap, disk: disk)
    }
}
