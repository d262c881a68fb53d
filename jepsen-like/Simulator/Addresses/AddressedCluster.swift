import Raft
import TextFormats

/// A cluster reduced to its addresses: the real `AddressRecord` and `AddressBook`, and a log of configurations only.
///
/// Entries reach a follower one at a time, with dials in between, so that it acts on every configuration of the log.
struct AddressedCluster {
    /// A data directory, and the command line of its next start.
    struct Node {
        let id: NodeID
        var address: PeerAddress
        var flags = PeerFlags()
        var record: AddressRecord
        var log: [Configuration]
        var appliedCount: Int
        /// Set if the others have moved while it was down, so that its operator gives it all addresses.
        var needsAddresses = false
        /// Nil while it is down.
        var book: AddressBook?
        var reached: [NodeID: PeerAddress] = [:]

        var configuration: Configuration { log.last ?? .none }
        var applied: Configuration { appliedCount > 0 ? log[appliedCount - 1] : .none }
    }

    var nodes: [Node]
    /// Whether the nodes are started with `--discover`.
    let discovers: Bool

    init(addresses: [PeerAddress], discovers: Bool) {
        self.discovers = discovers
        let members = addresses.enumerated().map { Member(id: NodeID(UInt64($0 + 1)), address: "\($1)") }
        let first = Configuration(members: members, voters: members.map(\.id))
        nodes = zip(members, addresses).map {
            Node(id: $0.id, address: $1, record: AddressRecord(seeds: [:]), log: [first], appliedCount: 1)
        }
        for place in nodes.indices {
            nodes[place].record = AddressRecord(seeds: currentAddresses(for: place))
            giveCurrentAddresses(to: place)
        }
    }

    var running: [Int] { nodes.indices.filter { nodes[$0].book != nil } }
    /// The newest configuration, which every later one follows.
    var newest: Configuration { nodes.max { $0.log.count < $1.log.count }?.configuration ?? .none }

    // MARK: Operators

    private func currentAddresses(for place: Int) -> [NodeID: PeerAddress] {
        Dictionary(uniqueKeysWithValues: nodes.filter { $0.id != nodes[place].id }.map { ($0.id, $0.address) })
    }

    mutating func giveCurrentAddresses(to place: Int, omitting omitted: [NodeID] = []) {
        let addresses = currentAddresses(for: place).filter { !omitted.contains($0.key) }
        // With discovery, a replaced node has another id than its number in the list.
        let shifted = Dictionary(uniqueKeysWithValues: addresses.map { (NodeID($0.key.rawValue + 1), $0.value) })
        nodes[place].flags = discovers ? PeerFlags(shifted, meaning: .places) : PeerFlags(addresses)
        nodes[place].needsAddresses = false
    }

    /// A start that cannot listen, because it was given an address that is in use.
    mutating func failToStart(_ place: Int, at address: PeerAddress) {
        let node = nodes[place]
        nodes[place].record.start(node.id, at: address, flags: node.flags, in: node.applied)
    }

    mutating func start(_ place: Int) {
        stop(place)
        var node = nodes[place]
        let applied = node.applied
        node.record.start(node.id, at: node.address, flags: node.flags, in: applied)
        node.record.didListen(with: node.flags)
        node.book = AddressBook(node: node.id, record: node.record, flags: node.flags)
        node.book?.follow(applied)
        nodes[place] = node
    }

    mutating func stop(_ place: Int) {
        nodes[place].book = nil
        nodes[place].reached = [:]
        let id = nodes[place].id
        for other in nodes.indices { nodes[other].reached[id] = nil }
    }

    /// Adds a node through a running one, unless that would refuse it.
    mutating func join(at address: PeerAddress, through place: Int, isVoter: Bool) {
        let old = newest
        guard let leader, follows(place, leader), nodes[place].log.count == nodes[leader].log.count,
            nodes[place].book?.isCurrent(old) == true
        else { return }
        let member = Member(id: old.nextFreeID, address: "\(address)")
        let next = Configuration(members: old.members + [member], voters: old.voters + (isVoter ? [member.id] : []))
        guard commit(next, by: leader) else { return }
        var seeds: [NodeID: PeerAddress] = [:]
        for id in old.memberIDs { seeds[id] = old.address(of: id) }
        nodes.append(
            Node(id: member.id, address: address, record: AddressRecord(seeds: seeds), log: [], appliedCount: 0))
        if discovers { giveCurrentAddresses(to: nodes.count - 1) }
        start(nodes.count - 1)
    }

    // MARK: Nodes

    /// Lets every node dial its peers, and returns all addresses that were dialled.
    mutating func dial() -> [(node: NodeID, address: PeerAddress)] {
        var dialled: [(node: NodeID, address: PeerAddress)] = []
        for place in running {
            guard let book = nodes[place].book else { continue }
            for peer in book.peers.union(book.strangers).sorted() {
                let addresses = book.addresses(of: peer)?.all ?? []
                dialled += addresses.map { (book.node, $0) }
                let target = running.first { nodes[$0].id == peer && addresses.contains(nodes[$0].address) }
                nodes[place].reached[peer] = target.map { nodes[$0].address }
                let own = nodes[place].address
                if let target { nodes[target].book?.setAdvertised(own, of: book.node) }
            }
        }
        return dialled
    }

    /// Sends each follower one entry, and lets one node propose addresses.
    mutating func replicate(_ random: inout SplitMix64) {
        for place in running {
            let configuration = nodes[place].configuration
            nodes[place].book?.follow(configuration)
            if random.chance(1, of: 2) { nodes[place].appliedCount = nodes[place].log.count }
        }
        guard let leader else { return }
        for place in running where follows(place, leader) && nodes[place].log.count < nodes[leader].log.count {
            append(nodes[leader].log[nodes[place].log.count], on: place)
        }
        let place = random.pick(running)
        let proposer = nodes[place]
        guard follows(place, leader), let book = proposer.book else { return }
        let moved = book.relocations(
            in: proposer.configuration, reached: proposer.reached, isSettledLeader: place == leader)
        // The leader refuses a change without an effect.
        if let next = try? newest.applying(MembershipChange(relocate: moved)) { commit(next, by: leader) }
    }

    func follows(_ place: Int, _ leader: Int) -> Bool {
        place == leader
            || (nodes[place].reached[nodes[leader].id] != nil && nodes[leader].reached[nodes[place].id] != nil)
    }

    private var leader: Int? {
        let newest = newest
        return running.first { place in
            nodes[place].configuration == newest && newest.isVoter(nodes[place].id)
                && newest.hasQuorum { id in running.contains { nodes[$0].id == id && follows($0, place) } }
        }
    }

    /// Appends the entry on a majority at once, if one has all earlier entries.
    @discardableResult
    private mutating func commit(_ next: Configuration, by leader: Int) -> Bool {
        let level = running.filter { follows($0, leader) && nodes[$0].log.count == nodes[leader].log.count }
        guard next.hasQuorum(of: { id in level.contains { nodes[$0].id == id } }) else { return false }
        for place in level { append(next, on: place) }
        return true
    }

    private mutating func append(_ configuration: Configuration, on place: Int) {
        nodes[place].log.append(configuration)
        nodes[place].book?.follow(configuration)
    }
}
