import ArgumentParser
import ClusterTools
import Foundation
import JSON
import MnemeStore
import Posix
import Raft
import RaftTCP
import Server

/// `mneme restore`: creates a new cluster from a backup, or from a data directory or a copy of one.
struct RestoreSubcommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Create a cluster from a backup or data directory.",
        discussion: """
            mneme restore --from mneme.tar --data-dir /var/lib/mneme-new
            mneme serve --data-dir /var/lib/mneme-new

            For several nodes, restore the same backup on each, with its own --node-id:
              mneme restore --from mneme.tar --data-dir /var/lib/mneme-new --node-id 1 \\
                --peer 1=10.0.0.1:9177 --peer 2=10.0.0.2:9177 --peer 3=10.0.0.3:9177

            The source is a file made by mneme backup, or a stopped node's directory whose log/ and store/ are from \
            the same moment. It is not changed. The new cluster has all of the source's data and a new name, so its \
            nodes and the old cluster's reject each other. Add further nodes with mneme serve --join.
            """)

    @Option(
        name: .customLong("from"),
        help: ArgumentHelp("A backup file, - for standard input, or a data directory.", valueName: "path"))
    var source: String
    @Option(name: .customLong("data-dir"), help: "Directory of the new node; must not exist, or be empty.")
    var dataDirectory: String
    @Option(
        name: .customLong("cluster-id"),
        help: "Name of the new cluster, to which 16 digits are appended. (default: the old name)")
    var clusterID: String?
    @Option(
        help: ArgumentHelp(
            "Address at which other nodes reach this one. (default for a directory: the source's address)",
            valueName: "host:port"))
    var advertise: String?
    @Option(
        name: .customLong("peer"), help: "With a backup: an initial member as ID=HOST:PORT; repeat for each member.")
    var peers: [String] = []
    @Option(help: "The node that this directory is for. (default for a directory: the source's id)")
    var nodeID: UInt64?
    @Flag(help: "Restore a shard as a cluster outside its fleet, to read or export its data.")
    var standalone = false
    @Flag(help: "Restore a copy for tests, which has no webhooks and cannot reach a live fleet.")
    var rehearsal = false
    @Flag(help: "Print one line of JSON.")
    var json = false
    @Option(help: ArgumentHelp("Bytes of one log segment.", visibility: .hidden))
    var segmentBytes = 64 << 20

    private static let nodeIDMax = Raft.Configuration.nodeIDMax.rawValue

    private var detachment: DetachCommand? { standalone ? .standalone : rehearsal ? .rehearsal : nil }

    func run() throws {
        if let clusterID, clusterID.isEmpty || clusterID.utf8.contains(where: { $0 < 0x20 || $0 == 0x7f }) {
            throw ValidationError("--cluster-id must have at least one byte and no control characters")
        }
        try require("--node-id", nodeID, in: 1...Self.nodeIDMax)
        if standalone, rehearsal { throw ValidationError("give either --standalone or --rehearsal") }
        var status = stat()
        let exists = stat(source, &status) == 0
        let isBackup = source == BackupRestore.standardInput || (exists && status.st_mode & S_IFMT != S_IFDIR)
        if !isBackup { try requireAccess(to: exists ? source + "/log" : source) }
        report(try isBackup ? restoreBackup() : restoreDirectory(exists: exists))
    }

    /// Throws if the path may exist but cannot be reached, so that it is not reported as missing.
    private func requireAccess(to path: String) throws {
        guard access(path, F_OK) != 0, errno != ENOENT else { return }
        let reason = SystemText.error(errno)
        throw ServeFailure(message: "cannot read \(path): \(reason)")
    }

    private func restoreBackup() throws -> DirectoryRestore.Outcome {
        let flags = ServeFlags(
            dataDirectory: dataDirectory, host: "127.0.0.1", port: 0, nodeID: nodeID, clusterName: clusterID,
            peers: peers, advertise: advertise)
        var restore: BackupRestore
        do { restore = try BackupRestore(source: source, flags) } catch { throw ValidationError("\(error)") }
        restore.detachment = detachment
        restore.segmentBytes = segmentBytes
        let progress = ProgressLine()
        defer { progress.finish() }
        return try restore.run(progress: progress.show).node
    }

    private func restoreDirectory(exists: Bool) throws -> DirectoryRestore.Outcome {
        guard !exists || peers.isEmpty else {
            throw ValidationError(
                """
                --peer works only with a backup file. A data directory is restored as a single node, \
                which other nodes can then join
                """
            )
        }
        var restore = DirectoryRestore(source: source, target: dataDirectory, name: clusterID)
        restore.nodeID = nodeID
        restore.detachment = detachment
        if let advertise {
            do throws(PeerAddressError) { restore.address = try PeerAddress(parsing: advertise) } catch {
                throw ValidationError("--advertise: \(error)")
            }
        }
        restore.segmentBytes = segmentBytes
        let progress = ProgressLine()
        defer { progress.finish() }
        progress.show("copying and checking")
        do { return try restore.run() } catch {
            throw ServeFailure(message: exists ? "\(error)" : "there is no backup at that path, and \(error)")
        }
    }

    private func warnAboutPeers(_ addresses: [String]) {
        print(
            "warning: federation peers will undo this restore: with --quorum-peers they delete and overwrite here "
                + "whatever was deleted or overwritten since the backup. To keep the restored memories:")
        print("  1. start without --quorum-peers, and run: mneme export > restored.json")
        print("  2. restart with --quorum-peers, and have all memories sent again (NODE is this node's address):")
        for address in addresses {
            print("     curl -G -X DELETE NODE/cluster/v1/peers --data-urlencode \("address=\(address)".shellWord)")
        }
        print("  3. wait a minute, and run: mneme import restored.json --on-conflict replace")
    }

    private func report(_ outcome: DirectoryRestore.Outcome) {
        guard !json else {
            var document = JSONObject()
            document["cluster_id"] = .string(outcome.clusterName)
            document["data_dir"] = .string(dataDirectory)
            document["expired"] = .integer(Int64(outcome.expired))
            document["index"] = .integer(Int64(clamping: outcome.lastIndex))
            document["memories"] = .integer(Int64(outcome.memories))
            document["node_id"] = .integer(Int64(clamping: outcome.nodeID))
            document["peers"] = .array(outcome.peers.map { .string($0) })
            return print(document.text)
        }
        print(
            "cluster \(outcome.clusterName) has \(outcome.memories) memories, everything up to index "
                + "\(outcome.lastIndex) of the old log; start node \(outcome.nodeID) with: "
                + "mneme serve --data-dir \(dataDirectory.shellWord)")
        if peers.count > 1 {
            print(
                """
                the cluster serves requests once all \(peers.count) initial members are running; the restore on each \
                must print this same cluster name
                """
            )
        }
        print("flags for TLS and keys are not restored: give them again, with --certs for node \(outcome.nodeID)")
        if !outcome.peers.isEmpty { warnAboutPeers(outcome.peers) }
        if outcome.expired > 0 {
            print(
                """
                already expired, and hidden from list and recall: \(outcome.expired) of \(outcome.memories) \
                memories
                """
            )
        }
    }
}
