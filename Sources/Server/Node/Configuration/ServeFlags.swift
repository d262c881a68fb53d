import Raft
import RaftTCP
import TextFormats

/// The flags of `mneme serve` that identify this node and configure its listeners. Omitted flags are nil.
///
/// This type validates the flags on their own. `ServeConfiguration` compares them with the data directory.
public struct ServeFlags: Sendable {
    public static let clusterNameDefault = "mneme"
    static let clusterNameBytesMax = 64
    /// The maximum number of initial members. More members can be added later.
    static let initialMembersMax = 9

    public var dataDirectory: String
    public var host: String
    public var port: Int
    public var nodeID: UInt64?
    /// Whether `nodeID` comes from the node's certificate.
    var isNodeIDInferred = false
    public var clusterName: String?
    /// `ID=HOST:PORT` of every initial member, including this node. Empty for a single-node cluster, or if the data
    /// directory already records the members.
    public var peers: [String]
    /// The other nodes in the `--peer` list of a node with `--discover`. Their numbers need not be their ids.
    var discoveredPeers: [NodeID: PeerAddress] = [:]
    public var raftPort: Int?
    /// The host that the Raft listener binds to, if it differs from the one that other nodes dial.
    public var raftHost: String?
    /// The `HOST:PORT` at which other nodes reach this one. Only for a node that joins or whose address changed.
    public var advertise: String?
    /// The PEM files for the HTTP listener, and the allowlist of client certificates.
    public var tlsCertificate: String?
    public var tlsKey: String?
    public var mtlsAllowlist: String?
    /// The directory with the CA certificate and this node's certificate and key, used for both ports.
    public var certificates: String?
    public var plainCallers: ListenerSecurity.PlainCallers?
    public var requiresClientCertificate = false
    /// Host names under which browsers may access this node.
    public var allowedHosts: [String] = []
    /// Dial overrides, each `HOST:PORT=HOST:PORT`: a peer's advertised address, then the address to dial instead.
    public var detours: [String] = []

    public init(
        dataDirectory: String, host: String, port: Int, nodeID: UInt64? = nil, clusterName: String? = nil,
        peers: [String] = [], raftPort: Int? = nil, advertise: String? = nil
    ) {
        self.dataDirectory = dataDirectory
        self.host = Self.unbracketed(host)
        self.port = port
        self.nodeID = nodeID
        self.clusterName = clusterName
        self.peers = peers
        self.raftPort = raftPort
        self.advertise = advertise
    }

    typealias Problem = ServeConfiguration.Problem

    /// Removes the brackets around an IPv6 address.
    static func unbracketed(_ host: String) -> String {
        host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : host
    }

    func check() throws(Problem) {
        if nodeID == 0 { throw Problem("--node-id must be at least 1 (got 0)") }
        if let clusterName {
            guard (1...ServeFlags.clusterNameBytesMax).contains(clusterName.utf8.count) else {
                throw Problem(
                    "--cluster-id must have 1 to \(ServeFlags.clusterNameBytesMax) bytes "
                        + "(got \(clusterName.utf8.count))")
            }
            guard clusterName.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7f }) else {
                throw Problem("--cluster-id must not contain control characters")
            }
        }
        guard (0...65_535).contains(port) else { throw Problem("--port must be 0 to 65535 (got \(port))") }
        if let raftPort, !(0...65_535).contains(raftPort) {
            throw Problem("--raft-port must be 0 to 65535 (got \(raftPort))")
        }
        _ = try ListenerSecurity(self)
        _ = try browserRule()
    }

    /// The initial members from `--peer`, sorted by ID, or nil if the flag was not given.
    /// - Parameter storedID: The id in the data directory, which a restart need not repeat.
    func members(storedID: UInt64? = nil) throws(Problem) -> [BootstrapRecord.Member]? {
        guard !peers.isEmpty else { return nil }
        var members: [BootstrapRecord.Member] = []
        for peer in peers { members.append(try Self.member(peer)) }
        members.sort { $0.id < $1.id }
        for (left, right) in zip(members, members.dropFirst()) where left.id == right.id {
            throw Problem("--peer lists node \(left.id) twice")
        }
        let own = nodeID ?? storedID ?? 1
        // A node that joined later may restart with the list of the initial members.
        guard members.contains(where: { $0.id == own || $0.id == nodeID ?? 1 }) else {
            throw Problem("--peer must also list this node: add --peer \(own)=HOST:PORT")
        }
        guard members.count <= ServeFlags.initialMembersMax else {
            throw Problem(
                "a cluster can have at most \(ServeFlags.initialMembersMax) initial members (got \(members.count))")
        }
        return members
    }

    private static func member(_ text: String) throws(Problem) -> BootstrapRecord.Member {
        guard let separator = text.firstIndex(of: "="), let id = UInt64(text[..<separator]), id > 0 else {
            throw Problem("--peer '\(text)' is not ID=HOST:PORT with an ID of at least 1")
        }
        let address = String(text[text.index(after: separator)...])
        do throws(PeerAddressError) {
            return BootstrapRecord.Member(id: id, address: try PeerAddress(parsing: address))
        } catch {
            throw Problem("--peer '\(text)': \(error)")
        }
    }

    func advertisedAddress() throws(Problem) -> PeerAddress? {
        guard let advertise else { return nil }
        do throws(PeerAddressError) { return try PeerAddress(parsing: advertise) } catch {
            throw Problem("--advertise: \(error)")
        }
    }

    /// The address that a joining node registers with the cluster, at which the other nodes will reach it.
    public func joinAddress() throws(ServeConfiguration.Problem) -> String {
        try check()
        guard peers.isEmpty else {
            throw Problem(
                "--peer and --join cannot be combined: --peer creates a new cluster, and --join joins an existing one")
        }
        if let address = try advertisedAddress() { return "\(address)" }
        guard let raftPort, raftPort > 0 else {
            throw Problem(
                """
                --join needs --raft-port PORT (with the host of --host) or --advertise HOST:PORT: the other nodes need \
                a fixed address for this node
                """
            )
        }
        return "\(PeerAddress(host: Self.unbracketed(raftHost ?? host), port: raftPort))"
    }

    /// Returns the flags for a node with `--discover` that joins or resumes. `--node-id` then only selects its address
    /// in `--peer`, because its id changes when it is replaced.
    public func asDiscoveredMember() throws(ServeConfiguration.Problem) -> ServeFlags {
        try check()
        guard advertise == nil, let address = try members()?.first(where: { $0.id == nodeID ?? 1 })?.address else {
            throw Problem("--discover needs a --peer for each node, this one included, and takes no --advertise")
        }
        var flags = self
        for member in try members() ?? [] where member.address != address {
            flags.discoveredPeers[NodeID(member.id)] = member.address
        }
        flags.nodeID = nil
        flags.peers = []
        flags.advertise = "\(address)"
        return flags
    }

    /// Returns the bootstrap record for a node that has just been added to a cluster.
    /// - Parameter seeds: The members of that cluster, with the addresses of their Raft listeners.
    public func joined(
        nodeID: UInt64, clusterName name: String, identity: UInt64 = 0, address: String,
        seeds: [(id: UInt64, address: String)]
    ) throws(ServeConfiguration.Problem) -> BootstrapRecord {
        do throws(PeerAddressError) {
            var members: [BootstrapRecord.Member] = []
            for seed in seeds where !seed.address.isEmpty && seed.id != nodeID {
                members.append(BootstrapRecord.Member(id: seed.id, address: try PeerAddress(parsing: seed.address)))
            }
            var bootstrap = BootstrapRecord(
                isJoining: true, nodeID: nodeID, clusterName: name, address: try PeerAddress(parsing: address),
                members: members)
            bootstrap.identity = identity
            return bootstrap
        } catch {
            throw Problem("the cluster returned an invalid member address: \(error)", isUsage: false)
        }
    }
}
