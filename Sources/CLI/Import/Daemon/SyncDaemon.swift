import Client
import ClusterTools
import Posix
import Retry
import TLS

/// Implements `mneme sync-daemon`, which keeps a cluster and v0.6.3 nodes in sync through the public HTTP API of both.
///
/// Each peer has its own loop, so a slow or failing peer neither delays the others nor ends the daemon.
public struct SyncDaemon: Sendable {
    /// The daemon's settings, from its command line.
    public struct Options: Sendable {
        public var peers: [SyncPeer]
        /// The addresses of the cluster's nodes.
        public var endpoints: [Endpoint]
        /// Their key is sent to the own cluster.
        public var cluster = ClientOptions(apiKey: nil)
        /// The API key that is sent to the peers.
        public var apiKey: String?
        /// The daemon's agent id on both sides. It should stay the same, because peers keep a row of sync progress for
        /// every id that they see.
        public var agentID = "mneme-sync"
        public var interval: Duration = .seconds(2)
        public var batchSize = 500
        public var stateFile: String
        /// The pause between two full passes over all rows.
        public var fullPassInterval: Duration = .seconds(30)
        public var certificateFile: String?
        public var keyFile: String?
        public var caFile: String?
        public var verifiesServers = true
        /// Whether a peer that is a Mneme store ends the daemon. It would get every namespace, and no correction.
        public var refusesMnemePeers = false

        public init(peers: [SyncPeer], endpoints: [Endpoint], stateFile: String) {
            self.peers = peers
            self.endpoints = endpoints
            self.stateFile = stateFile
        }
    }

    private let options: Options
    private let log: @Sendable (String) -> Void
    private let ledger: SyncLedger
    private let tls: TLSContext
    private let client: MemoryClient

    /// Loads the certificates and opens the state file, creating it if necessary.
    /// - Throws: `ToolError` if the state file or a certificate cannot be used.
    public init(_ options: Options, log: @escaping @Sendable (String) -> Void) throws(ToolError) {
        guard options.verifiesServers || options.certificateFile != nil else {
            throw ToolError("--insecure-skip-server-verify needs --client-cert and --client-key")
        }
        self.options = options
        self.log = log
        do throws(TLSError) {
            tls = try TLSContext.client(
                authorityFile: options.caFile, certificateFile: options.certificateFile,
                keyFile: options.keyFile, verifiesServer: options.verifiesServers)
        } catch {
            throw ToolError("\(error)")
        }
        ledger = try SyncLedger(path: options.stateFile)
        var own = ClientOptions(agentID: options.agentID, limits: HTTPConnection.Limits(responseBytesMax: 1 << 30))
        own.useKey(of: options.cluster)
        client = MemoryClient(endpoints: options.endpoints, options: own)
    }

    /// Syncs with all peers until the task is cancelled.
    /// - Returns: The peer that was refused, if that has ended the sync.
    @discardableResult
    public func run() async -> SyncPeer? {
        await withTaskGroup(of: SyncPeer?.self) { group in
            for peer in options.peers { group.addTask { await run(peer) } }
            for await case let refused? in group {
                group.cancelAll()
                return refused
            }
            return nil
        }
    }

    private func run(_ peer: SyncPeer) async -> SyncPeer? {
        let connection = connection(to: peer)
        // A pending request does not observe task cancellation, so close its connection to end it.
        let refused = await withTaskCancellationHandler {
            await run(peer, sync(with: peer, over: connection))
        } onCancel: {
            Task { await connection.close() }
        }
        await connection.close()
        return refused
    }

    private func run(_ peer: SyncPeer, _ sync: PeerSync) async -> SyncPeer? {
        var sync = sync
        var lastError: String?
        while !Task.isCancelled {
            do throws(ToolError) {
                // Each cycle asks, because a peer may be upgraded in place.
                if options.refusesMnemePeers, try await sync.isPeerMneme() { return peer }
                let result = try await sync.cycle()
                if lastError != nil { log("\(peer): sync has recovered") }
                lastError = nil
                if result.pulled + result.pushed > 0 {
                    log("\(peer): pulled \(result.pulled), pushed \(result.pushed)")
                }
            } catch {
                // Log an error only when it changes, or it would flood the log at every interval.
                if !Task.isCancelled, lastError != error.description { log("\(peer): \(error)") }
                lastError = error.description
            }
            guard await Task.pause(for: options.interval) else { break }
        }
        return nil
    }

    func connection(to peer: SyncPeer) -> SyncPeerConnection {
        SyncPeerConnection(peer, tls: tls, agentID: options.agentID, apiKey: options.apiKey)
    }

    func sync(with peer: SyncPeer, over connection: SyncPeerConnection) -> PeerSync {
        let log = log
        return PeerSync(peer, options: options, client: client, ledger: ledger, connection: connection) {
            log("\(peer): \($0)")
        }
    }
}
