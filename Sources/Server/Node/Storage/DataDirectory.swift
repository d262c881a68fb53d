import Foundation
import Posix
import Raft

/// A node's data directory: `log/` holds the Raft log and the bootstrap record (`members`), and `store/` the database.
///
/// Opening it checks that it belongs to this node and cluster. Until its node has voted or held an entry, flags can
/// correct all of the bootstrap record. After that, they can only change addresses.
struct DataDirectory {
    var storePath: String
    var logDisk: PosixDisk
    let logSyncs = SyncTimes()
    var identity: LogIdentity
    var storage: NodeStorage
    /// The contents of the `members` file. In a new directory it is nil until `reconcile` is called.
    private var recorded: BootstrapRecord?
    /// Whether its node has never voted or held an entry.
    private(set) var isUnused: Bool

    /// It knows no address until `reconcile` is called.
    private(set) var addressBook: AddressBook

    /// The members with which the node was first started, or none if it joined.
    var initialMembers: [NodeID] { recorded?.configuration.memberIDs ?? [] }

    struct Problem: Error, CustomStringConvertible {
        var description: String
    }

    static func open(_ configuration: ServeConfiguration) throws -> DataDirectory {
        let root = configuration.dataDirectory
        let disk = try PosixDisk(path: "\(root)/log")
        GitExclusion.add(to: root, ifOnly: ["log", "store"])
        // A log may be open to its group. Only its owner can close it, and others run the node with the owner's consent.
        chmod(disk.path, 0o700)
        let recorded = try read(disk: disk, nodeID: configuration.nodeID)
        // A joined node's id is in the cluster's configuration, even if its log is still empty.
        let isUnused = try recorded?.isJoining != true && LogIdentity.isReplaceable(disk: disk)
        if isUnused, let recorded, !recorded.hasIdentity(of: configuration.bootstrap) {
            try LogIdentity.remove(disk: disk)
        }
        let identity = try LogIdentity.readOrCreate(
            disk: disk, clusterID: configuration.clusterIDBytes, nodeID: NodeID(configuration.nodeID),
            random: { UInt64.random(in: .min ... .max) })
        // On a full disk, removing the preallocated (spare) log segments frees the space that the store needs to open.
        try WriteAheadLog.removeSpares(disk: disk)
        return DataDirectory(
            storePath: "\(root)/store", logDisk: disk, identity: identity, storage: NodeStorage(configuration),
            recorded: recorded, isUnused: isUnused,
            addressBook: AddressBook(node: identity.nodeID, record: AddressRecord(seeds: [:])))
    }

    /// Reads the bootstrap record of the directory at `root`, without opening anything for writing.
    /// - Returns: Nil if the directory has no record yet.
    static func readBootstrap(at root: String, nodeID: UInt64) throws -> BootstrapRecord? {
        if let problem = RestoreStaging.interruptedRestoreMessage(root) { throw Problem(description: problem) }
        let path = "\(root)/log/\(BootstrapRecord.fileName)"
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        guard let bytes = FileManager.default.contents(atPath: path) else {
            throw Problem(description: "cannot read \(path)")
        }
        return try BootstrapRecord.decode([UInt8](bytes), path: path, nodeID: nodeID)
    }

    static func read(disk: PosixDisk, nodeID: UInt64) throws -> BootstrapRecord? {
        guard try disk.exists(BootstrapRecord.fileName) else { return nil }
        let file = try disk.open(BootstrapRecord.fileName, mode: .readOnly)
        defer { file.close() }
        // Even a record with 64 members of 320 bytes each takes only a third of this size.
        let bytes = try file.read(atBytes: 0, count: 65_536)
        return try BootstrapRecord.decode(bytes, path: "\(disk.path)/\(BootstrapRecord.fileName)", nodeID: nodeID)
    }

    /// Whether `log/` holds nothing that identifies the node. If the database has content, the flags must not supply an
    /// identity instead, because it may be another node's.
    var isLogMissing: Bool {
        get throws { try recorded == nil && LogIdentity.read(disk: logDisk) == nil }
    }

    var missingLog: Problem {
        Problem(
            description:
                """
                \(logDisk.path) holds no log, but \(storePath) holds a database, so log files are missing. Put them \
                back, or replace the node with mneme serve --join URL --replaces ID, which keeps the database under \
                another name
                """
        )
    }

    /// Reconciles the command line, the directory's bootstrap record and the replicated configuration.
    ///
    /// - Parameter replicated: The configuration in the state machine, or nil if none has been applied yet.
    /// - Returns: Warnings to log.
    /// - Throws: `Problem` if they definitely contradict each other.
    mutating func reconcile(_ configuration: ServeConfiguration, replicated: Configuration?) throws -> [String] {
        let wanted = configuration.bootstrap
        try checkMembers(configuration, replicated: replicated)
        // This comes first, because the new bootstrap record no longer has the earlier flags.
        let addresses = try updateAddressRecord(configuration, replicated: replicated)
        addressBook = AddressBook(node: identity.nodeID, record: addresses, flags: configuration.peerFlags)
        guard let recorded else {
            try write(wanted)
            return []
        }
        if replicated != nil || wanted.isJoining || !configuration.peersWereNamed, let own = wanted.ownAddress,
            let before = recorded.ownAddress, own != before
        {
            // Save the new address, so that the next start does not need the flag.
            var moved = recorded
            moved.move(to: own)
            try write(moved)
        }
        guard configuration.peersWereNamed || recorded.clusterName.isEmpty else {
            return portMismatchWarnings(configuration)
        }
        if let replicated { return compare(wanted, replicated) }
        // No configuration is replicated yet, so the record can still be corrected.
        guard !recorded.isJoining, wanted != recorded else { return [] }
        try write(wanted)
        guard !recorded.hasIdentity(of: wanted) else { return [] }
        return [
            """
            this directory was node \(recorded.nodeID) of '\(recorded.clusterName)', but never voted, so the flags have \
            made it node \(wanted.nodeID) of '\(wanted.clusterName)'
            """
        ]
    }

    /// Refuses a `--peer` list that contradicts the members, before anything is written.
    private func checkMembers(_ configuration: ServeConfiguration, replicated: Configuration?) throws {
        let wanted = configuration.bootstrap
        if replicated == nil, !wanted.isJoining, wanted.members.count > 1,
            let unreachable = wanted.members.first(where: { $0.address == nil })
        {
            throw Problem(
                description: "the address of node \(unreachable.id) is unknown: list every initial member with --peer")
        }
        guard let recorded, configuration.peersWereNamed || recorded.clusterName.isEmpty else { return }
        if let replicated {
            // A node that is a quorum on its own takes part in every change, so it cannot have missed an added member.
            guard replicated.hasQuorum(of: { $0 == identity.nodeID }),
                let stranger = wanted.members.first(where: { replicated.isFree(NodeID($0.id)) })
            else { return }
            throw ServeConfiguration.Problem(
                """
                --peer lists node \(stranger.id), which was never a member of this cluster; --peer only sets the \
                initial members. Start node \(stranger.id) with --join and this node without --peer. If this node was \
                started alone by mistake, give it an empty --data-dir
                """,
                isUsage: false)
        }
        if recorded.isJoining || isUnused || wanted.members.map(\.id) == recorded.members.map(\.id) { return }
        let names = { (members: [BootstrapRecord.Member]) in members.map { "\($0.id)" }.joined(separator: " ") }
        throw ServeConfiguration.Problem(
            """
            --data-dir \(configuration.dataDirectory) was bootstrapped with nodes \(names(recorded.members)), \
            but --peer lists nodes \(names(wanted.members)); --peer only sets the initial members. Start with \
            the original members, then use mneme cluster add and mneme cluster remove
            """,
            isUsage: false)
    }

    private func updateAddressRecord(
        _ configuration: ServeConfiguration, replicated: Configuration?
    ) throws -> AddressRecord {
        guard let recorded, !isUnused else { return AddressRecord(seeds: configuration.bootstrap.seeds) }
        let known = replicated ?? recorded.configuration
        let stored = try AddressRecord(disk: logDisk) ?? AddressRecord(seeds: recorded.seeds)
        var record = stored
        try record.migrateMovedFile(disk: logDisk, address: recorded.ownAddress, configuration: known)
        record.start(identity.nodeID, at: configuration.bootstrap.ownAddress, flags: configuration.peerFlags, in: known)
        if record != stored { try Self.write(record.encoded, to: AddressRecord.fileName, disk: logDisk) }
        if try logDisk.exists(AddressRecord.movedFileName) {
            try logDisk.remove(AddressRecord.movedFileName)
            try logDisk.syncDirectory()
        }
        return record
    }

    /// Saves the flags of a start that has got as far as listening for peers.
    func recordListening(with flags: PeerFlags) throws {
        var record = addressBook.record
        record.didListen(with: flags)
        guard !isUnused, record != addressBook.record else { return }
        try Self.write(record.encoded, to: AddressRecord.fileName, disk: logDisk)
    }

    /// Tells the operator of a group move what the node still contacts, and which members it does not dial.
    func moveWarnings(replicated: Configuration?) -> [String] {
        guard addressBook.record.movedTo != nil, let replicated, !addressBook.isCurrent(replicated) else { return [] }
        var book = addressBook
        book.follow(replicated)
        let move =
            "this node has moved with its peers, and keeps its cluster's webhooks and fleet. If it is a copy for tests "
            + "and the cluster has either, stop it, and use mneme restore --rehearsal"
        let unknown = book.peers.sorted().filter { book.addresses(of: $0) == nil }.map(\.rawValue)
        return [move]
            + unknown.map {
                "this node dials node \($0) only once it learns a new address. If that node has not moved, "
                    + "add --peer \($0)=HOST:PORT"
            }
    }

    /// Warns if the listen port differs from the advertised one. That is correct behind NAT, but otherwise makes the
    /// node unreachable.
    private func portMismatchWarnings(_ configuration: ServeConfiguration) -> [String] {
        guard let listen = configuration.listen, let own = configuration.bootstrap.ownAddress, listen.port != own.port
        else { return [] }
        return [
            """
            this node listens on port \(listen.port), but the other nodes dial \(own): if that address does not reach \
            this node, start it with --advertise HOST:PORT
            """
        ]
    }

    /// Compares `--peer` with the replicated configuration, which alone determines membership, and returns warnings.
    private func compare(_ wanted: BootstrapRecord, _ replicated: Configuration) -> [String] {
        let nonMembers = wanted.members.filter { !replicated.isMember(NodeID($0.id)) }
        var notes = nonMembers.map { "ignoring node \($0.id) in --peer: it is not a member of the cluster" }
        for member in replicated.members {
            guard let named = wanted.members.first(where: { $0.id == member.id.rawValue })?.address,
                "\(named)" != member.address
            else { continue }
            let known = member.address.isEmpty ? "no address" : member.address
            let order = addressBook.isCurrent(replicated) ? "first" : "only, since both have moved"
            let (who, then) =
                member.id == identity.nodeID
                ? ("this node", "the other nodes will be notified")
                : ("node \(member.id.rawValue)", "this node dials the --peer address \(order)")
            notes.append("--peer gives \(named) for \(who), but the cluster configuration has \(known): \(then)")
        }
        return notes
    }

    private mutating func write(_ bootstrap: BootstrapRecord) throws {
        try Self.write(bootstrap, disk: logDisk)
        recorded = bootstrap
    }

    static func write(_ bootstrap: BootstrapRecord, disk: PosixDisk) throws {
        try write(bootstrap.encoded(), to: BootstrapRecord.fileName, disk: disk)
    }

    /// Writes a file atomically, through a temporary file and a rename.
    private static func write(_ bytes: [UInt8], to name: String, disk: PosixDisk) throws {
        let file = try disk.open("\(name).new", mode: .createIfMissing)
        try file.truncate(toBytes: 0)
        try file.write(bytes, atBytes: 0)
        try file.sync()
        file.close()
        try disk.rename("\(name).new", to: name)
        try disk.syncDirectory()
    }
}
