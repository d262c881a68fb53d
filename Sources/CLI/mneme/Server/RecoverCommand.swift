import ArgumentParser
import Client
import ClusterTools
import PersonalNode
import Server

/// `mneme recover`: replaces a damaged node with a new one that gets its data from the peers.
///
/// The directory is changed only after it has been checked and the cluster has accepted the replacement.
struct RecoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Rebuild a damaged node from its peers.",
        discussion: """
            mneme recover --from-peers http://10.0.0.1:9077,http://10.0.0.2:9077 --data-dir /var/lib/mneme
            mneme recover --from-peers http://10.0.0.1:9077 --data-dir n3 --replaces 3 --advertise 10.0.0.3:9177

            Use this for a stopped node that cannot start because its log or database is damaged, while a majority of \
            the cluster is running. The node is replaced by one with a new id, and its old directory is moved aside. \
            Then start it with: mneme serve --data-dir DIR. No acknowledged write is lost, because a majority has each \
            one.
            """)

    @Option(name: .long, help: ArgumentHelp("Running nodes of the cluster.", valueName: "http://a,b"))
    var fromPeers: String
    @Option(name: .customLong("data-dir"), help: "Directory of the damaged node.")
    var dataDirectory = "./mneme-data"
    @Option(help: "Id of the damaged node, if it cannot be read from the directory.")
    var replaces: UInt64?
    @Option(help: "HOST:PORT of the node's Raft listener. (default: its previous address)")
    var advertise: String?
    @Option(help: "The node's --region. Needed if a subtree is bound to regions.")
    var region: String?
    @Option(help: ArgumentHelp("Bytes of one log segment.", visibility: .hidden))
    var segmentBytes = 64 << 20

    func run() async throws {
        let endpoints: [Endpoint]
        do { endpoints = try Endpoint.list(parsing: fromPeers) } catch {
            throw ValidationError("--from-peers: \(error)")
        }
        let directory: String
        do { directory = try SetAsideCheck.run(dataDirectory) } catch { throw ServeFailure(message: "\(error)") }
        let found = storedIdentity()
        guard let address = advertise ?? found?.address.map({ "\($0)" }) else {
            throw ValidationError(
                "the node's address cannot be read from the directory: give --advertise HOST:PORT")
        }
        let traces = ClusterJoin.ClusterEvidence(
            identity: found?.identity ?? 0, incarnations: NodeRebuild.knownIncarnations(in: directory),
            addresses: Set((found?.members ?? []).compactMap { $0.address?.description }))
        do {
            let apiKey = try StoreConnection(nodes: fromPeers).options().apiKey
            let ticket = try await ClusterJoin(endpoints: endpoints, apiKey: apiKey).rejoin(
                replacing: replaces ?? found?.nodeID, at: address, in: found?.clusterName,
                previousAddress: replaces == nil ? found?.address?.description : nil,
                evidence: replaces == nil ? traces : nil, region: region)
            let flags = ServeFlags(dataDirectory: directory, host: "127.0.0.1", port: 0)
            let bootstrap = try flags.joined(
                nodeID: ticket.nodeID, clusterName: ticket.clusterID, identity: ticket.identity, address: address,
                seeds: ticket.members.map { ($0.id, $0.address) })
            var configuration = try ServeConfiguration(flags: flags, bootstrap: bootstrap)
            configuration.segmentBytes = segmentBytes
            let outcome = try NodeRebuild.run(configuration)
            if let old = outcome.setAside { print("the old directory is now \(old)") }
            print(
                "node \(outcome.nodeID) replaces the old node; start it with: "
                    + "mneme serve --data-dir \(dataDirectory.shellWord) and the --host and --port it had"
                    + (region.map { ", and --region \($0.shellWord)" } ?? ""))
            if endpoints.contains(where: { $0.trust != nil }) {
                print("its --certs must be for the new node id: mneme certs create --nodes \(outcome.nodeID)=HOST")
            }
        } catch {
            throw ServeFailure(message: "\(error)")
        }
    }

    /// Reads the node's identity from its directory. Returns nil if that file is damaged.
    private func storedIdentity() -> BootstrapRecord? {
        let flags = ServeFlags(dataDirectory: dataDirectory, host: "127.0.0.1", port: 0)
        do {
            return try ServeConfiguration.readBootstrap(of: flags)
        } catch {
            Console.error(block: "warning: \(error)")
            return nil
        }
    }
}
