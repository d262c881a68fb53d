import Federation
import HTTPServer
import MnemeStore
import Operations
import Raft
import RaftTCP
import TextFormats

/// The validated settings of `mneme serve`.
///
/// The flags are checked against each other and against the data directory's bootstrap record, before anything is
/// opened. The checks neither write to disk nor use the network.
public struct ServeConfiguration: Sendable {
    public var dataDirectory: String
    public var host: String
    public var port: Int
    /// The port of a plain HTTP listener that serves only `/livez` and `/readyz`, or nil for none.
    public var probePort: Int?
    /// The wanted limit on client connections, or nil for the default. The open file limit can lower it.
    public var connectionsMax: Int?
    /// How long the node keeps serving after it was asked to stop, while `/readyz` already fails.
    public var shutdownDelay = Duration.zero
    /// This node's identity and the members that it starts with.
    public var bootstrap: BootstrapRecord
    /// Whether `--peer` was given, in which case its members are compared with the cluster's configuration.
    public var peersWereNamed: Bool
    /// The addresses that `--peer` gives the other nodes. A node that joined later dials them only if it also gets an
    /// address for itself, since it may restart with the list of the initial members.
    let peerFlags: PeerFlags
    /// What gives the node its id at a first start, such as `--node-id`.
    private let nodeIDSource: String
    /// The address of the Raft listener, or nil for a single-node cluster that cannot be joined.
    public var listen: PeerAddress?
    /// The host to listen on if the advertised host is not an address of this machine, as behind NAT.
    var fallbackListenHost: String?
    /// The TLS settings, or nil if the HTTP listener uses plain HTTP.
    public var security: ListenerSecurity?
    var browserRule: BrowserPolicy
    var transportOptions = TCPOptions()
    /// The feature levels that this node announces. Tests lower them to keep a store at an earlier level.
    var featureLevels = FeatureLevel.min...FeatureLevel.max
    /// If set, the node listens on a Unix socket. It also listens on `host` and `port` unless `isOnlyListener` is true.
    public var personal: PersonalListener?
    public var leaseReads = false
    public var tickMilliseconds: UInt64 = 10
    public var heartbeatMilliseconds: UInt64 = 50
    public var electionTimeoutMilliseconds: UInt64 = 500
    public var segmentBytes: Int = 64 << 20
    public var checkpointBytes: Int = 64 << 20
    public var compactionKeepEntries: Int = 20_000
    /// The interval between garbage collections of expired memories.
    public var collectSeconds: Int64 = 1_800
    public var timeToLive = TimeToLive()
    /// Whether expired and forgotten memories are moved to the archive.
    public var archivesOnCollect = true
    /// Archived memories older than this many days are purged; nil keeps them.
    public var archiveDaysMax: Int64?
    /// The embedding model for semantic recall.
    public var model = ModelChoice.automatic
    public var reranker = RerankerChoice()
    /// The options for federation (exchanging changes with other stores outside Raft), or nil if there are no peers.
    public var federation: FederationOptions?
    /// The client certificate presented to `https` peers, and the CA that verifies them.
    public var peerCertificates = PeerCertificates()
    public var auth = AuthOptions()
    public var site = SiteOptions()
    public var sharedIndex: SharedIndexOptions?

    public var nodeID: UInt64 { bootstrap.nodeID }
    public var clusterName: String { bootstrap.clusterName }

    /// A configuration error that prevents the node from starting.
    public struct Problem: Error, Sendable, CustomStringConvertible {
        public var description: String
        /// Whether the command line is invalid on its own, regardless of the data directory's contents.
        public var isUsage: Bool
        /// Whether a restart with the same settings would fail in the same way.
        public var isPermanent: Bool
        public init(_ description: String, isUsage: Bool = true, isPermanent: Bool = true) {
            self.isPermanent = isPermanent
            self.description = description
            self.isUsage = isUsage
        }
    }

    /// - Parameters:
    ///   - flags: The command-line flags.
    ///   - bootstrap: The record from the data directory or from the cluster that this node just joined. Nil bootstraps
    ///     a new cluster.
    public init(flags: ServeFlags, bootstrap found: BootstrapRecord?) throws(Problem) {
        try flags.check()
        dataDirectory = flags.dataDirectory
        host = flags.host
        port = flags.port
        security = try ListenerSecurity(flags)
        browserRule = try flags.browserRule()
        transportOptions.addressOverrides = try flags.parsedDetours()
        transportOptions.requiresOwnPeers = flags.requiresOwnPeers
        peersWereNamed = !flags.peers.isEmpty
        nodeIDSource = flags.nodeIDSource
        var record = try Self.resolveBootstrap(flags, found)
        let listed = try flags.members(storedID: found?.nodeID) ?? []
        let listedOwn = listed.first { $0.id == record.nodeID }?.address
        if let listedOwn, record.isJoining, flags.advertise == nil { record.move(to: listedOwn) }
        var others: [NodeID: PeerAddress] = [:]
        for member in listed where member.id != record.nodeID { others[NodeID(member.id)] = member.address }
        peerFlags =
            listed.isEmpty
            ? PeerFlags(flags.discoveredPeers, meaning: .places)
            : PeerFlags(others, meaning: listedOwn != nil || flags.advertise != nil ? .members : .unused)
        let own = record.ownAddress
        if let own {
            listen = PeerAddress(host: Self.listenHost(flags, dialled: own), port: flags.raftPort ?? own.port)
            if flags.advertise != nil, flags.raftHost == nil { fallbackListenHost = flags.host }
        } else if let port = flags.raftPort, port > 0 {
            listen = PeerAddress(host: ServeFlags.unbracketed(flags.raftHost ?? flags.host), port: port)
        } else if flags.raftHost != nil {
            throw Problem("--raft-host needs --raft-port or --peer")
        }
        record.address = own ?? listen
        // A sole initial member advertises its listen address, so that other nodes can join it.
        if !record.isJoining, record.members.count == 1 { record.members[0].address = record.address }
        self.bootstrap = record
    }

    /// Configures a node that neither joins nor discovers its cluster.
    ///
    /// With `--peer`, a directory whose node has never voted or held an entry counts as
    /// empty. A restart can thus correct any mistake in the flags of a first start.
    public init(readingDirectoryOf flags: ServeFlags) throws(Problem) {
        var flags = flags
        var found = try Self.readBootstrap(of: flags)
        if let old = found, !old.isJoining, !flags.peers.isEmpty, flags.advertise == nil,
            ExistingDirectory.hasReplaceableLog(flags.dataDirectory)
        {
            try flags.inferNodeIDFromCertificate()
            // A restart may omit the id, and then keeps the name too.
            if flags.nodeID == nil {
                flags.clusterName = flags.clusterName ?? (old.clusterName.isEmpty ? nil : old.clusterName)
            }
            flags.nodeID = flags.nodeID ?? old.nodeID
            found = nil
        }
        if let found { try flags.checkCertificate(against: found) } else { try flags.inferNodeIDFromCertificate() }
        try self.init(flags: flags, bootstrap: found)
    }

    /// Explains a failure to listen at a first start, where a wrong id selects the address of another node.
    func firstStartProblem(_ error: TransportError) -> Problem {
        var cause = "\(error)"
        // The usual advice is for a machine whose address has changed.
        if case .addressNotAvailable(let address) = error {
            cause =
                "cannot listen for peers on \(address): this machine has no such address (behind NAT, set --raft-host)"
        }
        return Problem(
            """
            \(cause). \(nodeIDSource) makes this node \(nodeID), which listens at its own address in --peer. If it is \
            another node or that address is wrong, correct the flags; --data-dir \(dataDirectory) can be reused
            """,
            isUsage: false, isPermanent: false)
    }

    /// Chooses the host for the Raft listener. If the advertised and listen ports differ, the node is behind NAT and
    /// listens on `--host`. It listens on the advertised host instead if `--host` is a wildcard address, which would
    /// open the port on every network, or a loopback address, which would make it unreachable.
    private static func listenHost(_ flags: ServeFlags, dialled: PeerAddress) -> String {
        if let host = flags.raftHost { return ServeFlags.unbracketed(host) }
        guard flags.advertise != nil, let port = flags.raftPort, port != dialled.port else { return dialled.host }
        return PeerAddress(host: flags.host, port: port).mayReplace(dialled) ? flags.host : dialled.host
    }

    private static func resolveBootstrap(
        _ flags: ServeFlags, _ found: BootstrapRecord?
    ) throws(Problem) -> BootstrapRecord {
        let members = try flags.members(storedID: found?.nodeID)
        if let found {
            try check(flags, found)
            var result = found
            if result.clusterName.isEmpty { result.clusterName = flags.clusterName ?? ServeFlags.clusterNameDefault }
            if let members, !found.isJoining { result.members = members }
            if let advertise = try flags.advertisedAddress() { result.move(to: advertise) }
            return result
        }
        guard flags.advertise == nil else {
            throw Problem(
                """
                --advertise requires --join, or an existing data directory whose node has a new address; an initial \
                member takes its address from --peer or --raft-port
                """
            )
        }
        let nodeID = flags.nodeID ?? 1
        return BootstrapRecord(
            isJoining: false, nodeID: nodeID, clusterName: flags.clusterName ?? ServeFlags.clusterNameDefault,
            address: nil, members: members ?? [BootstrapRecord.Member(id: nodeID, address: nil)])
    }

    /// Rejects flags that contradict the node ID or cluster name recorded in the data directory.
    private static func check(_ flags: ServeFlags, _ found: BootstrapRecord) throws(Problem) {
        let name = flags.clusterName ?? found.clusterName
        let id = flags.nodeID ?? found.nodeID
        guard found.clusterName.isEmpty || RestoredName.matches(name, cluster: found.clusterName), id == found.nodeID
        else {
            throw Problem(
                """
                --data-dir \(flags.dataDirectory) belongs to node \(found.nodeID) of cluster '\(found.clusterName)', \
                but --node-id and --cluster-id specify node \(id) of '\(name)'; a data directory cannot be reused for \
                another node
                """,
                isUsage: false)
        }
    }

    /// Reads the data directory's bootstrap record. Returns nil if there is none yet.
    /// - Throws: `Problem` if the record is unreadable or corrupt, or if a restore into the directory is unfinished.
    public static func readBootstrap(of flags: ServeFlags) throws(Problem) -> BootstrapRecord? {
        do {
            return try DataDirectory.readBootstrap(at: flags.dataDirectory, nodeID: flags.nodeID ?? 1)
        } catch {
            throw Problem("\(error)", isUsage: false, isPermanent: false)
        }
    }

    /// The 16-byte cluster ID used in the log, the wire protocol and snapshots: a hash of the cluster name.
    var clusterIDBytes: [UInt8] { Self.clusterIDBytes(of: clusterName) }
    static func clusterIDBytes(of name: String) -> [UInt8] {
        Array(SHA256Digest.of(Array("mneme cluster \(name)".utf8)).prefix(16))
    }

    var coreOptions: CoreOptions {
        var options = CoreOptions(
            heartbeatTicks: Int(max(1, heartbeatMilliseconds / tickMilliseconds)),
            electionTimeoutTicks: Int(max(4, electionTimeoutMilliseconds / tickMilliseconds)),
            leaderLeaseReads: leaseReads, tickNanoseconds: tickMilliseconds * 1_000_000,
            featureLevelMin: featureLevels.lowerBound, featureLevelMax: featureLevels.upperBound,
            bootstrapsUnanimously: true)
        options.probesVoters = true
        // A stall is known before the write that met it times out, unless a long election timeout asks for patience.
        options.stallTicks = max(Int(8_000 / tickMilliseconds), 4 * options.electionTimeoutTicks)
        return options
    }
    var nodeOptions: NodeOptions {
        var options = NodeOptions()
        options.tickNanoseconds = tickMilliseconds * 1_000_000
        options.holdsUnawaitedWork = true
        options.checkpointBytes = checkpointBytes
        options.compactionKeepEntries = compactionKeepEntries
        return options
    }
    var logOptions: LogOptions {
        LogOptions(segmentBytes: segmentBytes)
    }
}
