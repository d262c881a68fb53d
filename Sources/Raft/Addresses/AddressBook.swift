import TextFormats

/// Decides which addresses a node dials, and which it asks the cluster to record. It does no I/O.
///
/// **Nodes that were given current addresses find each other, and no node of a copy contacts an original.** The log of a
/// copy has the originals' addresses, and a node that lags or joins receives those entries only after its start. Two
/// rules keep it from dialling them:
///
/// 1. A node uses a configuration's addresses only if that configuration `isCurrent`: it is from after the node joined,
///    and from after its last group move (`AddressRecord`).
/// 2. The first leader after a group move replaces all addresses in one entry, and removes those that it has neither
///    reached nor been given. No member is added and no other address is recorded before that, so a current
///    configuration has no former address.
///
/// The simulator's scenario `addresses` checks this.
public struct AddressBook: Hashable, Sendable {
    public let node: NodeID
    private let flags: PeerFlags
    public var record: AddressRecord
    /// The active configuration, which may be uncommitted.
    private var configuration = Configuration.none
    /// The addresses in the other nodes' hellos. They show that a member has moved, and lead to a leader that this
    /// node's configuration does not have yet.
    private var advertised: [NodeID: PeerAddress] = [:]

    public init(node: NodeID, record: AddressRecord, flags: PeerFlags = PeerFlags()) {
        self.node = node
        self.record = record
        self.flags = flags
    }

    /// Whether this node may dial the addresses of a configuration.
    public func isCurrent(_ configuration: Configuration) -> Bool {
        if configuration.isFree(node) { return false }
        return record.movedTo == nil || record.movedTo == configuration.address(of: node)
    }

    // MARK: Dialling

    /// The nodes to stay connected to: the members, and given nodes that the configuration may not have yet.
    public var peers: Set<NodeID> {
        let given = Array(record.fallbacks.keys) + (dependsOnPlaces ? record.lastFlags : flags.named).keys
        return Set(configuration.memberIDs + given.filter { !configuration.wasRemoved($0) }).subtracting([node])
    }

    /// The nodes that are known only from their hellos.
    public var strangers: Set<NodeID> { Set(advertised.keys).subtracting(peers) }

    /// Makes a configuration the active one.
    public mutating func follow(_ next: Configuration) {
        let before = peers
        configuration = next
        for peer in before.subtracting(peers) { advertised[peer] = nil }
    }

    /// Records the address in a node's hello, or forgets it.
    public mutating func setAdvertised(_ address: PeerAddress?, of peer: NodeID) { advertised[peer] = address }

    /// Returns nil if no address of the node may be dialled.
    public func addresses(of peer: NodeID) -> DialAddresses? {
        guard peers.contains(peer) else { return DialAddresses(named: nil, advertised: advertised[peer], known: []) }
        let known = usableAddress(of: peer, in: configuration) ?? record.fallbacks[peer]
        let other = advertised[peer].flatMap { known.map($0.mayReplace) == false ? nil : $0 }
        let listed = [known].compactMap(\.self) + places(of: peer)
        return DialAddresses(named: flags.named[peer], advertised: other, known: listed)
    }

    private func usableAddress(of peer: NodeID, in configuration: Configuration) -> PeerAddress? {
        guard isCurrent(configuration), let address = configuration.address(of: peer) else { return nil }
        return record.formerAddresses.contains(address) ? nil : address
    }

    /// Whether the list is all that this node has. Its configuration may not even name a running member.
    private var dependsOnPlaces: Bool { flags.meaning == .places && record.movedTo != nil && !isCurrent(configuration) }

    /// A member may be at any place of the list that no other has. A wrong one refuses the connection.
    private func places(of peer: NodeID) -> [PeerAddress] {
        guard flags.meaning == .places else { return [] }
        let taken = configuration.memberIDs.compactMap { usableAddress(of: $0, in: configuration) }
        let all = (flags.addresses[peer].map { [$0] } ?? []) + flags.addresses.sorted { $0.key < $1.key }.map(\.value)
        return all.filter { !taken.contains($0) }
    }

    // MARK: Recording

    /// Returns the addresses that this node should propose.
    ///
    /// Every node with a current configuration reports moved members: if the leader and another node move at once, only
    /// a third can reach both.
    /// - Parameters:
    ///   - reached: The address at which each connected peer has responded.
    ///   - isSettledLeader: Whether this node leads and has committed an entry of its term. Only then can no entry from
    ///     before a move still follow `configuration`.
    public func relocations(
        in configuration: Configuration, reached: [NodeID: PeerAddress], isSettledLeader: Bool
    ) -> [MembershipChange.Location] {
        guard isCurrent(configuration) || (isSettledLeader && record.movedTo != nil) else { return [] }
        return configuration.members.compactMap { member in
            let wanted =
                member.id == node
                ? record.movedTo ?? configuration.address(of: node)
                : addressToRecord(of: member.id, in: configuration, reachedAt: reached[member.id])
            guard wanted != configuration.address(of: member.id) else { return nil }
            return MembershipChange.Location(id: member.id, address: wanted?.description ?? "")
        }
    }

    private func addressToRecord(
        of peer: NodeID, in configuration: Configuration, reachedAt reached: PeerAddress?
    ) -> PeerAddress? {
        let recorded = usableAddress(of: peer, in: configuration)
        guard let reached else { return recorded ?? addressToKeep(of: peer, in: configuration) }
        guard let own = advertised[peer] else { return recorded ?? reached }
        // The peer recognizes a current configuration by its own spelling of its address.
        guard let recorded else { return own.mayReplace(reached) ? own : reached }
        return reached == own && own.mayReplace(recorded) ? own : recorded
    }

    /// Returns what to record for an absent member whose address in the configuration is not usable. Operators find a
    /// member by its address to replace it, so one that they have given is kept.
    private func addressToKeep(of peer: NodeID, in configuration: Configuration) -> PeerAddress? {
        guard let address = configuration.address(of: peer) else { return nil }
        if flags.addresses.values.contains(address), flags.meaning == .places { return address }
        // A current configuration has a former address only after 0.7.0, whose file could also take a later one for that.
        return record.fallbacks[peer].map { isCurrent(configuration) ? address : $0 }
    }
}
