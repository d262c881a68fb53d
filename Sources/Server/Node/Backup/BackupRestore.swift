import BackupFormat
import Foundation
import Posix
import Raft
import RaftAdapter
import RaftTCP
import StateMachine

/// Makes the data directory of one founder of a new cluster from a file of `mneme backup`.
///
/// The founders restore the same file, each by itself, and come to the same state without a word between them. No node
/// runs here and no port is opened, so nothing that waits in the backup is sent to webhooks or peers.
public struct BackupRestore: Sendable {
    public enum Step: Sendable {
        case reading(bytes: Int, wholeBytes: Int)
        case opening, comparing, examining
    }

    public struct Outcome: Sendable {
        public var manifest: BackupManifest
        public var node: DirectoryRestore.Outcome
    }

    private typealias Problem = DirectoryRestore.Problem
    /// In place of a path, this stands for standard input.
    public static let standardInput = "-"
    private static let pieceBytes = 1 << 20

    public var segmentBytes = 64 << 20
    private let source: String
    private let target: String
    private let name: String?
    private let nodeID: UInt64
    private let founders: [Founding.Member]

    /// - Parameter flags: directory, number, cluster name, founders and address, as `mneme serve` takes them.
    /// - Throws: when these contradict each other.
    public init(source: String, _ flags: ServeFlags) throws(ServeConfiguration.Problem) {
        try flags.check()
        guard !flags.dataDirectory.isEmpty else { throw .init("the new directory has no name") }
        guard flags.peers.count < 2 || flags.nodeID != nil else {
            throw .init("--peer names several founders: say by --node-id which of them this directory is for")
        }
        guard flags.peers.isEmpty || flags.advertise == nil else {
            throw .init("--peer says where this node is reached: leave out --advertise")
        }
        self.source = source
        target = RestorePlace.trimmed(flags.dataDirectory)
        name = flags.clusterName
        nodeID = flags.nodeID ?? 1
        let address = try flags.advertisedAddress()
        founders = try flags.members() ?? [Founding.Member(id: flags.nodeID ?? 1, address: address)]
    }

    private var sourceName: String { source == Self.standardInput ? "standard input" : source }

    /// Blocks until the directory is whole and durable.
    /// - Throws: `DirectoryRestore.Problem` about the backup or the target. Nothing is left at the target then.
    public func run(progress: (Step) -> Void) throws -> Outcome {
        guard source != Self.standardInput || isatty(STDIN_FILENO) == 0 else {
            throw Problem(description: "standard input is a terminal: pipe a backup into it, or name the file")
        }
        let input = source == Self.standardInput ? dup(STDIN_FILENO) : open(source, O_RDONLY | O_CLOEXEC)
        guard input >= 0 else { throw ContentCopy.failure("read", sourceName) }
        defer { close(input) }
        return try RestorePlace(target: target).fill(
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
        let summary = try DirectoryRestore.summary(of: store)
        let clusterName = DirectoryRestore.uniqueName(from: name ?? manifest.clusterName, random: mark(of: manifest))
        try found(clusterName, on: MemoryMachine(store: store), in: work)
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
        var piece = [UInt8](repeating: 0, count: Self.pieceBytes)
        while true {
            let count = read(input, &piece, piece.count)
            if count == 0 { return try decoder.finish() }
            guard count > 0 else {
                guard errno == EINTR || errno == EAGAIN else { throw ContentCopy.failure("read", sourceName) }
                Descriptor.wait(on: input, for: POLLIN)
                continue
            }
            let isFirst = decoder.manifest == nil
            let state = try decoder.take(piece[..<count])
            guard let manifest = decoder.manifest, let wholeBytes = decoder.wholeBytes else { continue }
            if isFirst { try requireFitting(manifest, near: path) }
            if let code = Descriptor.write(Array(state), to: output) { throw ContentCopy.failure("write", path, code) }
            progress(.reading(bytes: decoder.takenBytes, wholeBytes: wholeBytes))
        }
    }

    /// Refuses at the start what would fail after gigabytes.
    private func requireFitting(_ manifest: BackupManifest, near path: String) throws {
        guard manifest.featureLevel <= FeatureLevel.max,
            manifest.schemaVersion <= MemoryStore.snapshotFormatsRead.upperBound
        else {
            throw Problem(
                description: "\(sourceName) was made by mneme \(manifest.version) at feature level "
                    + "\(manifest.featureLevel), and this build follows at most \(FeatureLevel.max): use a newer build")
        }
        let free = NodeStorage.freeBytes(near: path)
        guard free >= manifest.stateBytes else {
            throw Problem(
                description:
                    "the disk of \(target) has \(free) bytes free, and the database needs \(manifest.stateBytes)")
        }
    }

    /// The manifest's digests were taken from the live database, so this also proves that the copy left out nothing.
    private static func compare(_ store: MemoryStore, _ manifest: BackupManifest) throws {
        let found = try store.read { reader throws(StoreError) in try reader.tableDigests() }
            .map(BackupManifest.Table.init)
        let differing = Set(found).symmetricDifference(manifest.tables).map(\.name)
        if let table = differing.min() {
            throw BackupError.damaged("its table '\(table)' is not what the node had at index \(manifest.index)")
        }
        let digest = hexadecimal(store.applied().digest)
        guard digest == manifest.digest else {
            throw BackupError.damaged("its state has the digest \(digest), and its manifest says \(manifest.digest)")
        }
    }

    /// What sets the new cluster's name apart. Several founders have to come to the same one, so they take it from what
    /// they must have in common: whoever restored another backup, or named other founders, is refused as a stranger.
    private func mark(of manifest: BackupManifest) -> UInt64 {
        guard founders.count > 1 else { return UInt64.random(in: .min ... .max) }
        let common = [manifest.stateSHA256] + founders.map { "\($0.id)=\($0.address?.description ?? "")" }
        return SHA256Digest.of(Array(common.joined(separator: " ").utf8)).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Tells the state of its new cluster by one more entry, and begins a log behind that entry.
    private func found(_ clusterName: String, on machine: MemoryMachine, in work: String) throws {
        let address = founders.first { $0.id == nodeID }?.address
        let founding = Founding(
            isJoining: false, nodeID: nodeID, clusterName: clusterName, address: address, members: founders)
        let incarnation = UInt64.random(in: 1 ... .max)
        var members = founding.configuration.members
        // Several founders learn each other's directories from their first leader, whom all of them have to elect.
        if members.count == 1 { members[0].incarnation = incarnation }
        let applied = machine.appliedPosition()
        let level = try NodeRecovery.configuration(of: applied)?.configuration.featureLevel ?? 0
        let entry = Configuration(members: members, voters: members.map(\.id), featureLevel: level)
        let position = LogPosition(index: applied.position.index.next, term: applied.position.term.next)
        _ = try machine.apply([CommittedCommand(position: position, kind: .configuration, command: entry.encode())])
        _ = try machine.checkpoint()

        let refounding = ClusterRefounding(of: founding, in: work, segmentBytes: segmentBytes)
        let disk = try PosixDisk(path: "\(work)/log")
        try refounding.found(disk: disk, after: position, incarnation: incarnation)
        try DataDirectory.write(founding, disk: disk)
    }
}
