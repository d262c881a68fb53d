import TextFormats

/// The addresses that the command line of one start gives for the other nodes.
public struct PeerFlags: Hashable, Sendable {
    /// What the list says about the cluster.
    public enum Meaning: Sendable {
        /// Each number is the id of a node.
        case members
        /// The numbers need not be ids, because a node that is replaced keeps its address and gets another id.
        case places
        /// The list is that of the initial members, and this node joined later. It is not dialled.
        case unused
    }

    public var addresses: [NodeID: PeerAddress]
    public var meaning: Meaning

    public init(_ addresses: [NodeID: PeerAddress] = [:], meaning: Meaning = .members) {
        self.addresses = addresses
        self.meaning = meaning
    }

    /// The addresses that are known to be those of the node with that id.
    var named: [NodeID: PeerAddress] { meaning == .members ? addresses : [:] }
}

/// What a data directory remembers about addresses between its starts, besides the cluster's configuration.
///
/// A start with a new address for the node and for a peer is a *group move*. It cannot be told from the start of a copy
/// whose originals still run, so the node forgets every address that it is not given again. `AddressBook` has the rules
/// that follow from it.
public struct AddressRecord: Hashable, Sendable {
    /// The address that `--peer` last gave for each node. A flag is new only if it differs.
    public var lastFlags: [NodeID: PeerAddress]
    /// The addresses to dial where the configuration has no usable one.
    public var fallbacks: [NodeID: PeerAddress]
    /// This node's address since a group move, or nil if the configuration's addresses are known to be later than that.
    public var movedTo: PeerAddress?
    /// Former addresses that release 0.7.0 left in the configuration after a group move.
    public var formerAddresses: Set<PeerAddress> = []

    /// - Parameter seeds: The addresses of the other nodes at the directory's first start.
    public init(seeds: [NodeID: PeerAddress]) {
        lastFlags = seeds
        fallbacks = seeds
    }

    /// Takes in the command line of one start.
    /// - Parameters:
    ///   - address: The node's own address in this start.
    ///   - configuration: The last one that the node has applied, or else the one that it was bootstrapped with.
    public mutating func start(
        _ node: NodeID, at address: PeerAddress?, flags: PeerFlags, in configuration: Configuration
    ) {
        let recordedAddress = configuration.address(of: node)
        let recorded = Set(configuration.memberIDs.compactMap(configuration.address))
        if let earlier = movedTo, earlier != address { movedTo = earlier == recordedAddress ? nil : address }
        let changed = flags.addresses.filter { $0.value != lastFlags[$0.key] }.values
        let hasNewPeer =
            switch flags.meaning {
            case .members: changed.contains { !recorded.contains($0) }
            case .places: !changed.isEmpty
            case .unused: false
            }
        if hasNewPeer, address != recordedAddress {
            movedTo = address
            fallbacks = [:]
            didListen(with: flags)
        }
        fallbacks.merge(flags.named) { $1 }
        if !configuration.isFree(node) { fallbacks = fallbacks.filter { configuration.isMember($0.key) } }
        formerAddresses = formerAddresses.intersection(recorded).subtracting(flags.addresses.values)
    }

    /// Call it once the node listens. The flags of a start that failed before are still new at the next one, as when a
    /// copy was first given its original's address.
    public mutating func didListen(with flags: PeerFlags) { lastFlags.merge(flags.addresses) { $1 } }
}

extension Configuration {
    /// Returns nil if the node is no member, or has no valid address.
    public func address(of node: NodeID) -> PeerAddress? {
        // An empty address means that none is known, and addresses are validated when they are proposed.
        member(node).flatMap { try? PeerAddress(parsing: $0.address) }
    }
}
