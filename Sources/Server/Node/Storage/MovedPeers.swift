import Raft
import RaftTCP
import TextFormats

/// The peers whose address in the cluster's configuration this node must not dial.
///
/// **A node that was given new addresses for itself and for a peer dials only the addresses that it was given.** It may be
/// a copy, whose originals still run at the former addresses and would take it for the node of its id. The configuration
/// has those addresses until the peers have met, so the file `moved` overrides it until then, also without `--peer`.
struct MovedPeers: Hashable {
    static let fileName = "moved"

    private(set) var addresses: [NodeID: MovedAddress] = [:]

    init() {}

    /// Reads the file, which has a line such as `2 at 10.0.0.2:9177` or `4 left 10.0.0.4:9177` for each peer.
    init(disk: PosixDisk) throws {
        guard try disk.exists(Self.fileName) else { return }
        let file = try disk.open(Self.fileName, mode: .readOnly)
        defer { file.close() }
        for line in String(decoding: try file.read(atBytes: 0, count: 65_536), as: UTF8.self).split(separator: "\n") {
            let words = line.split(separator: " ")
            let listed = words.dropFirst(2).compactMap { Self.address(String($0)) }
            guard let first = listed.first, listed.count == words.count - 2, let id = UInt64(words[0]),
                ["at", "left"].contains(words[1])
            else {
                throw DataDirectory.Problem(
                    description:
                        "\(disk.path)/\(Self.fileName) is damaged. Write each peer on a line, as: ID at HOST:PORT")
            }
            addresses[NodeID(id)] = words[1] == "at" ? .at(first) : .left(listed)
        }
    }

    var encoded: [UInt8] {
        addresses.sorted { $0.key < $1.key }.flatMap { node, moved in
            switch moved {
            case .at(let address): "\(node.rawValue) at \(address)\n".utf8
            case .left(let former): "\(node.rawValue) left \(former.map(\.description).joined(separator: " "))\n".utf8
            }
        }
    }

    /// Tells the operator what a moved node still contacts, and which members it does not dial.
    var warnings: [String] {
        guard !addresses.isEmpty else { return [] }
        let move =
            "this node has moved with its peers, and keeps its cluster's webhooks and fleet. If it is a copy for tests "
            + "and the cluster has either, stop it, and use mneme restore --rehearsal"
        return [move]
            + addresses.sorted { $0.key < $1.key }.compactMap { node, moved in
                guard case .left = moved else { return nil }
                return "this node dials node \(node.rawValue) only once it learns a new address. If that node has not "
                    + "moved, add --peer \(node.rawValue)=HOST:PORT"
            }
    }

    /// Takes in the addresses of one start.
    /// - Parameters:
    ///   - listed: The addresses that `--peer` gives the other nodes. With `--discover`, a replaced node has another id.
    ///   - ownAddress: This node's address in this start.
    ///   - recorded: The bootstrap record of the last start.
    ///   - replicated: The configuration in the state machine, or nil if none has been applied yet.
    mutating func update(
        listed: [NodeID: PeerAddress], ownAddress: PeerAddress?, recorded: BootstrapRecord, replicated: Configuration?
    ) {
        let own = NodeID(recorded.nodeID)
        var configured = recorded.seeds
        if let replicated {
            configured = [:]
            for member in replicated.members { configured[member.id] = Self.address(member.address) }
        }
        let hasMoved = ownAddress != recorded.ownAddress || (configured[own] ?? ownAddress) != ownAddress
        // A flag that has never changed may be outdated, as for a peer that has moved by itself.
        let hasNewPeer = listed.contains { $0.value != recorded.seeds[$0.key] && !configured.values.contains($0.value) }
        for (node, address) in configured where hasMoved && hasNewPeer && node != own && addresses[node] == nil {
            addresses[node] = .left([address] + [recorded.seeds[node]].compactMap { $0 == address ? nil : $0 })
        }
        for (node, address) in listed where addresses[node] != nil { addresses[node] = .at(address) }
        addresses = addresses.filter { node, moved in
            guard let address = configured[node] else { return replicated == nil }
            if case .left(let former) = moved { return former.contains(address) && !listed.values.contains(address) }
            return moved != .at(address) && !listed.values.contains(address)
        }
    }

    private static func address(_ text: String) -> PeerAddress? {
        // A member may have no address, and the reader of the file reports an invalid one.
        try? PeerAddress(parsing: text)
    }
}
