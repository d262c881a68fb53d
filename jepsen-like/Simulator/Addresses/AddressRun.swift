import Raft
import TextFormats

/// Moves, copies, grows and restarts clusters at random, and checks the invariant of `AddressBook`.
///
/// Operators follow the manual, with lists that are as stale or partial as it allows. A copy is a cluster like any other,
/// so it is moved and copied in turn.
struct AddressRun {
    private enum Move { case toNewMachines, swapping, leavingOne }

    private static let clustersMax = 3
    private static let nodesMax = 7

    private var random: SplitMix64
    private var clusters: [AddressedCluster] = []
    private var addressCount = 0
    private let trace: (String) -> Void

    init(seed: UInt64, trace: @escaping (String) -> Void) {
        random = SplitMix64(seed: seed)
        self.trace = trace
    }

    /// - Throws: The first violation.
    mutating func perform(steps: Int) throws(ScenarioError) {
        let addresses = (0..<random.pick([3, 3, 5])).map { _ in newAddress() }
        clusters = [AddressedCluster(addresses: addresses, discovers: random.chance(1, of: 5))]
        for place in clusters[0].nodes.indices { clusters[0].start(place) }
        for _ in 0..<steps {
            let number = random.next(below: clusters.count)
            try act(on: number)
            try run(number, rounds: random.next(below: 4))
        }
        for number in clusters.indices { try settle(number) }
    }

    private mutating func act(on number: Int) throws(ScenarioError) {
        let place = random.next(below: clusters[number].nodes.count)
        let name = "node \(clusters[number].nodes[place].id.rawValue) of cluster \(number)"
        switch random.next(below: 10) {
        case 0, 1:
            trace("stop \(name)")
            stopIfSpare(place, of: number)
        case 2, 3:
            trace("restart \(name)")
            if random.chance(1, of: 4), !clusters[number].discovers {
                clusters[number].nodes[place].flags = PeerFlags()
            }
            start(place, of: number)
        case 4, 5:
            guard clusters[number].nodes.count < Self.nodesMax else { return }
            trace("join through \(name)")
            let address = newAddress()
            clusters[number].join(at: address, through: place, isVoter: random.chance(1, of: 2))
        case 6, 7:
            // The flags for the others stay as they are, so they become stale.
            start(place, of: number)
            try settle(number)
            trace("move \(name)")
            clusters[number].nodes[place].address = newAddress()
            clusters[number].start(place)
            try settle(number)
        case 8:
            trace("move cluster \(number)")
            try moveAll(of: number, random.pick([.toNewMachines, .toNewMachines, .swapping, .leavingOne]))
        default:
            guard clusters.count < Self.clustersMax else { return }
            trace("copy cluster \(number)")
            clusters.append(clusters[number])
            try moveAll(of: clusters.count - 1, .toNewMachines)
        }
    }

    private mutating func stopIfSpare(_ place: Int, of number: Int) {
        let cluster = clusters[number]
        let others = cluster.running.filter { $0 != place }.map { cluster.nodes[$0].id }
        if cluster.newest.hasQuorum(of: others.contains) { clusters[number].stop(place) }
    }

    private mutating func start(_ place: Int, of number: Int) {
        if clusters[number].nodes[place].needsAddresses { clusters[number].giveCurrentAddresses(to: place) }
        clusters[number].start(place)
    }

    /// Starts the voters at new addresses, in any order. Their lists may omit the learners, which then stay down.
    private mutating func moveAll(of number: Int, _ move: Move) throws(ScenarioError) {
        let places = clusters[number].nodes.indices.shuffled(using: &random)
        let former = clusters[number].nodes.map(\.address)
        for place in places {
            clusters[number].stop(place)
            clusters[number].nodes[place].needsAddresses = true
            if move == .leavingOne, place == places.last { continue }
            clusters[number].nodes[place].address = move == .swapping ? former[places[place]] : newAddress()
        }
        let omits = move == .toNewMachines && !clusters[number].discovers && random.chance(1, of: 2)
        let omitted = omits ? clusters[number].newest.learners : []
        for place in places where !omitted.contains(clusters[number].nodes[place].id) {
            clusters[number].giveCurrentAddresses(to: place, omitting: omitted)
            if random.chance(1, of: 10) { clusters[number].failToStart(place, at: former[place]) }
            clusters[number].start(place)
            try run(number, rounds: random.next(below: 3))
        }
        // A node whose own address is not a new one has not moved, so it needs its flags until the others' are recorded.
        if move != .toNewMachines { try settle(number) }
    }

    private mutating func run(_ number: Int, rounds: Int) throws(ScenarioError) {
        for _ in 0..<rounds {
            for (node, address) in clusters[number].dial() {
                let owner = clusters.indices.first { clusters[$0].nodes.contains { $0.address == address } }
                guard let owner, owner != number else { continue }
                throw ScenarioError("\(node) of cluster \(number) contacts another cluster at \(address)")
            }
            clusters[number].replicate(&random)
        }
    }

    /// Requires that all running nodes connect to each other, and that the configuration has their addresses.
    private mutating func settle(_ number: Int) throws(ScenarioError) {
        for _ in 0..<400 {
            try run(number, rounds: 1)
            if Self.problem(in: clusters[number]) == nil { return }
        }
        throw ScenarioError(
            "nodes do not find each other in cluster \(number): \(Self.problem(in: clusters[number]) ?? "")")
    }

    private static func problem(in cluster: AddressedCluster) -> String? {
        let newest = cluster.newest
        for place in cluster.running {
            let node = cluster.nodes[place]
            if let other = cluster.running.first(where: { !cluster.follows(place, $0) }) {
                return "\(node.id) and \(cluster.nodes[other].id) are not connected"
            }
            if newest.address(of: node.id) != node.address { return "the address of \(node.id) is not recorded" }
            if node.configuration != newest || node.appliedCount < node.log.count { return "\(node.id) is behind" }
        }
        return nil
    }

    private mutating func newAddress() -> PeerAddress {
        addressCount += 1
        return PeerAddress(host: "machine-\(addressCount)", port: 9177)
    }
}
