/// `mneme restore`: a new cluster from one data directory or a copy of it.
import ArgumentParser
import RaftTCP
import Server

struct RestoreSubcommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Found a new cluster from one data directory, or from a copy of it.",
        discussion: """
            mneme restore --from /backup/mneme-n2 --data-dir /var/lib/mneme-new
            mneme serve --data-dir /var/lib/mneme-new

            For a cluster of which no majority is left, or to look at what a copy holds. The source must be of a stopped
            node, log/ and store/ of one moment; it is not changed. The new cluster has one node, everything that the
            source had, and a name of its own, so its nodes and those of the old one refuse each other. Others join it
            with mneme serve --join.
            """)

    @Option(name: .customLong("from"), help: ArgumentHelp("Data directory or copy.", valueName: "dir"))
    var source: String
    @Option(name: .customLong("data-dir"), help: "Directory of the new node; must not exist, or be empty.")
    var dataDirectory: String
    @Option(
        name: .customLong("cluster-id"),
        help: "Name of the new cluster; random digits are added (default: the old name).")
    var clusterID: String?
    @Option(
        help: ArgumentHelp(
            "Where other nodes will reach this one (default: where they reached the source).", valueName: "host:port"))
    var advertise: String?
    @Option(help: ArgumentHelp("Bytes of one log segment.", visibility: .hidden))
    var segmentBytes = 64 << 20

    func run() throws {
        var restore = DirectoryRestore(source: source, target: dataDirectory, name: clusterID)
        if let clusterID, clusterID.isEmpty || clusterID.utf8.contains(where: { $0 < 0x20 || $0 == 0x7f }) {
            throw ValidationError("--cluster-id must have at least one byte and no control characters")
        }
        if let advertise {
            do throws(PeerAddressError) { restore.address = try PeerAddress(parsing: advertise) } catch {
                throw ValidationError("--advertise: \(error)")
            }
        }
        restore.segmentBytes = segmentBytes
        let outcome: DirectoryRestore.Outcome
        do { outcome = try restore.run() } catch { throw ServeFailure(message: "\(error)") }
        print(
            "cluster \(outcome.clusterName) has \(outcome.memories) memories, everything up to index "
                + "\(outcome.lastIndex) of the old log; start node \(outcome.nodeID) with: "
                + "mneme serve --data-dir \(dataDirectory)")
        print("flags for TLS and keys are not restored: give them again, with --certs for this number and cluster name")
        if outcome.expired > 0 {
            print(
                "expired already, so that no list or recall shows them: \(outcome.expired) of \(outcome.memories) memories"
            )
        }
    }
}
