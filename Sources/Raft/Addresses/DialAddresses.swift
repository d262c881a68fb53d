import TextFormats

/// The addresses at which a peer may listen. While it is unreachable, they are tried in turn.
public struct DialAddresses: Hashable, Sendable {
    /// The address on this node's command line. It comes first, so that a cluster whose machines have all moved can
    /// start, but it may have a typo.
    public let named: PeerAddress?
    /// The address in the peer's hello. The peer may have moved, or may advertise a name that only its machine resolves.
    public let advertised: PeerAddress?
    /// The address that a new link tries first.
    public let first: PeerAddress
    /// All of them in the order of their turns, without duplicates.
    public private(set) var all: [PeerAddress] = []

    /// Returns nil if there is no address at all.
    /// - Parameter known: The addresses from any other source, with the most likely one first.
    init?(named: PeerAddress?, advertised: PeerAddress?, known: [PeerAddress]) {
        guard let first = named ?? known.first ?? advertised else { return nil }
        self.named = named
        self.advertised = advertised
        self.first = first
        for case let address? in [named, advertised] + known where !all.contains(address) { all.append(address) }
    }

    /// Returns the address to try after a failure at `failed`.
    public func address(after failed: PeerAddress) -> PeerAddress {
        all.firstIndex(of: failed).map { all[($0 + 1) % all.count] } ?? first
    }
}
