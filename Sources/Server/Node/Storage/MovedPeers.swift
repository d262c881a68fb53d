import Raft
import TextFormats

/// The peers whose address in the cluster's configuration this node must not dial.
///
/// **A node that was given new addresses for itself and for a peer dials only the addresses that it was given.** It may be
/// a copy, whose originals still run at the former addresses and would take it for the node of its id. The configuration
/// has those addresses until the peers have met, so the file `moved` overrides it until then, also without `--peer`.
struct MovedPeers: Hashable {
    static let fileName = "moved"

    /// The value is nil for a member that `--peer` did not list.
    private(set) var addresses: [NodeID: PeerAddress?] = [:]

    init() {}

    /// Reads the file, which has a line such as `2=10.0.0.2:9177` or `4=` for each peer.
    init(disk: PosixDisk) throws {
        guard try disk.exists(Self.fileName) else { return }
        let file = try disk.open(Self.fileName, mode: .readOnly)
        defer { file.close() }
        for line in String(decoding: try file.read(atBytes: 0, count: 65_536), as: UTF8.self).split(separator: "\n") {
            let parts = line.split(separator: "=", omittingEmptySubsequences: false)
            // An invalid address is reported below, with the file's name.
            let address = parts.last.flatMap { try? PeerAddress(parsing: String($0)) }
            guard parts.count == 2, let id = UInt64(parts[0]), address != nil || parts[1].isEmpty else {
                throw DataDirectory.Problem(
                    description: "\(disk.path)/\(Self.fileName) is damaged. Write each peer on a line, as ID=HOST:PORT")
            }
            addresses[NodeID(id)] = .some(address)
        }
    }

    var encoded: [UInt8] {
        let lines = addresses.sorted { $0.key < $1.key }.map { "\($0.key.rawValue)=\($0.value?.description ?? "")\n" }
        return Array(lines.joined().utf8)
    }

    /// Tells the operator of the members that this node does not dial at all.
    var warnings: [String] {
        addresses.filter { $0.value == nil }.keys.sorted().map(\.rawValue).map {
            "this node has moved with its peers, and has no address for node \($0): add --peer \($0)=HOST:PORT, or in a "
                + "copy of the cluster run `mneme cluster remove \($0)`"
        }
    }

    /// Takes in the addresses of one start.
    /// - Parameters:
    ///   - named: The addresses that `--peer` gives the other nodes.
    ///   - ownAddress: This node's address in this start.
    ///   - recorded: The bootstrap record of the last start.
    ///   - replicated: The configuration in the state machine, or nil if none has been applied yet.
    mutating func update(
        named: [NodeID: PeerAddress], ownAddress: PeerAddress?, recorded: BootstrapRecord, replicated: Configuration?
    ) {
        func isConfigured(_ address: PeerAddress?, for node: NodeID) -> Bool {
            address != nil && replicated?.member(node)?.address == address?.description
        }
        let own = NodeID(recorded.nodeID)
        let isOwnConfigured = replicated?.isMember(own) != true || isConfigured(ownAddress, for: own)
        // A flag that has never changed may be outdated, as for a peer that has moved by itself.
        let hasNewPeer = named.contains { $0.value != recorded.seeds[$0.key] && !isConfigured($0.value, for: $0.key) }
        if hasNewPeer, ownAddress != recorded.ownAddress || !isOwnConfigured {
            let peers = (replicated?.memberIDs ?? []) + recorded.seeds.keys + named.keys
            for node in peers where node != own && addresses[node] == nil { addresses[node] = .some(nil) }
        }
        for (node, address) in named where addresses[node] != nil { addresses[node] = address }
        addresses = addresses.filter { !isConfigured($0.value, for: $0.key) && replicated?.wasRemoved($0.key) != true }
    }
}
