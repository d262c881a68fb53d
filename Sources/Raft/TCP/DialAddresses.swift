import TextFormats

/// The addresses at which a peer may listen. While it is unreachable, they are tried in turn.
struct DialAddresses: Hashable {
    /// The address on this node's command line. It comes first, so that a cluster whose machines have all moved can
    /// start, but it may have a typo.
    var named: PeerAddress?
    /// The address in the cluster's configuration, or its replacement if this node has moved together with the peer.
    var configured: PeerAddress
    /// The address in the peer's hello. The peer may have moved, or may advertise a name that only its machine resolves.
    var advertised: PeerAddress?

    var first: PeerAddress { named ?? configured }

    /// Returns the address to try after a failure at `failed`.
    func address(after failed: PeerAddress) -> PeerAddress {
        var distinct: [PeerAddress] = []
        for case let address? in [named, advertised, configured] where !distinct.contains(address) {
            distinct.append(address)
        }
        return distinct.firstIndex(of: failed).map { distinct[($0 + 1) % distinct.count] } ?? first
    }
}

/// What is known about a peer that has moved together with this node.
public enum MovedAddress: Hashable, Sendable {
    /// Its new address, which replaces the one in the configuration.
    case at(PeerAddress)
    /// Only its former addresses, which must not be dialled.
    case left([PeerAddress])

    func replacing(_ configured: PeerAddress) -> PeerAddress? {
        switch self {
        case .at(let address): address
        case .left(let former): former.contains(configured) ? nil : configured
        }
    }
}
