import InvariantCheckers
import Testing

@testable import RaftCore

/// A whole cluster as one value: cores, disks and a network that is an array of messages.
///
/// `ClusterInvariants` is checked after every event. The cluster advances only when a test or `ChaosRun` drives it.
struct TestCluster {
    static let smallOptions = CoreOptions(
        heartbeatTicks: 2, electionTimeoutTicks: 10, appendBytesMax: 200, inflightBytesMax: 400,
        inflightMessagesMax: 4, uncommittedBytesMax: 4000, unappliedBytesMax: 2000, tailBytesMax: 500,
        entryBytesMax: 1000, readsMax: 100)

    var nodes: [TestNode]
    var network: [Message] = []
    var random: SplitMix64
    var invariants: ClusterInvariants
    var problems: [String] = []
    /// `cut[from][to]` is true if that directed link drops all messages.
    var cut: [[Bool]]
    var nextNonce: UInt64 = 1
    var nextRead: UInt64 = 1
    /// The lowest index at which each read may be served: the commit index when it was submitted.
    var readFloor: [ReadID: LogIndex] = [:]
    let options: CoreOptions
    let configuration: Configuration
    /// If set, every step receives its node's monotonic time, and ticks follow that clock.
    var usesClocks = false
    var realNanoseconds: UInt64 = 1_000_000_000
    var coverage = Coverage()
    var messagesDelivered = 0

    init(
        nodes count: Int = 3, seed: UInt64 = 1, options: CoreOptions = CoreOptions(), disks: [SimulatedDisk] = [],
        applied: [Int] = []
    ) {
        let ids = (1...count).map { NodeID(UInt64($0)) }
        let configuration = Configuration(voters: ids)
        self.options = options
        self.configuration = configuration
        invariants = ClusterInvariants(initialConfiguration: configuration)
        random = SplitMix64(seed: seed)
        cut = Array(repeating: Array(repeating: false, count: count), count: count)
        nodes = []
        for (nodeIndex, id) in ids.enumerated() {
            var disk = nodeIndex < disks.count ? disks[nodeIndex] : SimulatedDisk()
            let count = nodeIndex < applied.count ? applied[nodeIndex] : 0
            let entries = Array(disk.entries.prefix(count))
            let position = entries.last?.position ?? disk.base
            let core = RaftCore(
                options: options, nodeID: id, configuration: configuration, seed: random.next(),
                recovered: disk.recover(applied: position))
            var node = TestNode(id: id, options: options, initialConfiguration: configuration, core: core, disk: disk)
            for entry in entries { node.apply(entry) }
            nodes.append(node)
        }
    }

    // MARK: Events

    mutating func step(_ nodeIndex: Int, _ inputs: Input...) { step(nodeIndex, inputs: inputs) }

    mutating func step(_ nodeIndex: Int, inputs: [Input]) {
        guard nodes[nodeIndex].isActive else { return }
        var effects: [Effect] = []
        let before = nodes[nodeIndex].core.history.newest
        let clock: [Input] = usesClocks ? [.clock(nanoseconds: clock(nodeIndex))] : []
        nodes[nodeIndex].core.step(clock + inputs, into: &effects)
        var persists = 0
        for effect in effects {
            if case .persist = effect { persists += 1 }
            coverage.count(effect)
            take(effect, from: nodeIndex)
        }
        let after = nodes[nodeIndex].core.history.newest
        if after.index < before.index { coverage.truncatedConfigurations += 1 }
        if after.index > before.index && after.configuration.learners.count < before.configuration.learners.count
            && after.configuration.isJoint
        {
            coverage.promotions += 1
        }
        if persists > 1 { problems.append("one step requested \(persists) writes") }
        check()
    }

    private mutating func take(_ effect: Effect, from nodeIndex: Int) {
        switch effect {
        case .send(let message): network.append(message)
        case .persist(let request): nodes[nodeIndex].disk.submit(request)
        case .apply(let entries): nodes[nodeIndex].toApply.append(contentsOf: entries)
        case .readReady(let reads, let index):
            for read in reads {
                nodes[nodeIndex].ready[read] = index
                if let floor = readFloor[read], index < floor {
                    problems.append("invariant 10: read at \(index), but \(floor) was committed before it started")
                }
            }
        case .readRefused(let reads, let reason):
            for read in reads { nodes[nodeIndex].readsRefused[read] = reason }
        case .proposalsRefused(let proposals, let reason):
            for proposal in proposals { nodes[nodeIndex].proposalsRefused[proposal] = reason }
        case .loadEntries(let peer, let from, let bytesMax): nodes[nodeIndex].loads.append((peer, from, bytesMax))
        case .sendSnapshot(let peer): nodes[nodeIndex].pendingSnapshots.append(peer)
        case .stateChanged(let role, let term, let leader):
            nodes[nodeIndex].roles.append(ReportedState(role: role, term: term, leader: leader))
        case .configurationChanged(let configuration): nodes[nodeIndex].configurations.append(configuration)
        case .removedFromCluster: nodes[nodeIndex].wasNotifiedOfRemoval = true
        case .rollbackDetected(let contradiction):
            problems.append("\(nodes[nodeIndex].id) would stop: \(contradiction)")
        }
    }

    private mutating func check() {
        for violation in invariants.check(nodes.map(\.view)) { problems.append(violation.description) }
        for nodeIndex in nodes.indices where !nodes[nodeIndex].disk.problems.isEmpty {
            problems.append(contentsOf: nodes[nodeIndex].disk.problems.map { "disk of \(nodes[nodeIndex].id): \($0)" })
            nodes[nodeIndex].disk.problems.removeAll()
        }
    }

    mutating func tick(_ nodeIndex: Int) { step(nodeIndex, .tick) }

    func nodeIndex(of id: NodeID) -> Int { Int(id.rawValue) - 1 }

    func clock(_ nodeIndex: Int) -> UInt64 {
        nodes[nodeIndex].clockOffset + realNanoseconds / 1000 * nodes[nodeIndex].clockPermille
    }

    func isCut(_ message: Message) -> Bool { cut[nodeIndex(of: message.from)][nodeIndex(of: message.to)] }

    mutating func deliver(_ offset: Int) {
        let message = network.remove(at: offset)
        guard !isCut(message) else { return }
        messagesDelivered += 1
        step(nodeIndex(of: message.to), .message(message))
    }

    mutating func write(_ nodeIndex: Int, count: Int = .max) {
        guard nodes[nodeIndex].isActive, !nodes[nodeIndex].disk.waiting.isEmpty else { return }
        if let sequence = nodes[nodeIndex].disk.write(count: min(count, nodes[nodeIndex].disk.waiting.count)) {
            step(nodeIndex, .persisted(sequence: sequence))
        }
    }

    mutating func apply(_ nodeIndex: Int, count: Int = .max) {
        guard nodes[nodeIndex].isActive, !nodes[nodeIndex].toApply.isEmpty else { return }
        let entries = Array(nodes[nodeIndex].toApply.prefix(count))
        nodes[nodeIndex].toApply.removeFirst(entries.count)
        for entry in entries { nodes[nodeIndex].apply(entry) }
        step(nodeIndex, .applied(nodes[nodeIndex].applied))
    }

    mutating func load(_ nodeIndex: Int) {
        guard nodes[nodeIndex].isActive, !nodes[nodeIndex].loads.isEmpty else { return }
        let (peer, from, bytesMax) = nodes[nodeIndex].loads.removeFirst()
        var bytes = 0
        var loaded: [Entry] = []
        for entry in nodes[nodeIndex].disk.entries where entry.index >= from {
            if loaded.isEmpty && entry.index != from { break }
            if !loaded.isEmpty && bytes + entry.costBytes > bytesMax { break }
            bytes += entry.costBytes
            loaded.append(entry)
        }
        step(nodeIndex, .entriesLoaded(peer: peer, from: from, entries: loaded.isEmpty ? nil : loaded))
    }

    /// Performs one pending snapshot transfer immediately: copies the state machine, installs it and notifies both
    /// cores.
    mutating func sendSnapshot(_ nodeIndex: Int, fails: Bool = false) {
        guard nodes[nodeIndex].isActive, !nodes[nodeIndex].pendingSnapshots.isEmpty else { return }
        let peer = nodes[nodeIndex].pendingSnapshots.removeFirst()
        let target = self.nodeIndex(of: peer)
        let position = nodes[nodeIndex].appliedPosition
        let isReachable = nodes[target].isActive && !cut[nodeIndex][target] && !cut[target][nodeIndex]
        guard !fails, isReachable else {
            step(nodeIndex, .snapshotSent(peer: peer, position: nil))
            return
        }
        if position.index > nodes[target].applied {
            nodes[target].digests = nodes[nodeIndex].digests
            nodes[target].appliedTerms = nodes[nodeIndex].appliedTerms
            nodes[target].appliedProposals = nodes[nodeIndex].appliedProposals
            nodes[target].appliedConfiguration = nodes[nodeIndex].appliedConfiguration
            step(
                target,
                .snapshotInstalled(position: position, configuration: nodes[nodeIndex].appliedConfiguration))
        }
        step(nodeIndex, .snapshotSent(peer: peer, position: nodes[target].appliedPosition))
    }

    mutating func compact(_ nodeIndex: Int, keeping: Int = 0) {
        guard nodes[nodeIndex].isActive else { return }
        let applied = Int(nodes[nodeIndex].core.status.applied.rawValue)
        guard applied > keeping, nodes[nodeIndex].disk.waiting.isEmpty else { return }
        if let base = nodes[nodeIndex].disk.compact(through: LogIndex(UInt64(applied - keeping))) {
            step(nodeIndex, .compacted(through: base))
        }
    }

    /// Stops the node and discards its unwritten requests.
    mutating func crash(_ nodeIndex: Int) {
        nodes[nodeIndex].isRunning = false
        nodes[nodeIndex].isPaused = false
        nodes[nodeIndex].incarnation += 1
        nodes[nodeIndex].disk.waiting.removeAll()
        nodes[nodeIndex].toApply.removeAll()
        nodes[nodeIndex].loads.removeAll()
        nodes[nodeIndex].pendingSnapshots.removeAll()
        check()
    }

    mutating func restart(_ nodeIndex: Int) {
        precondition(!nodes[nodeIndex].isRunning, "restart of a running node")
        let recovered = nodes[nodeIndex].disk.recover(
            applied: nodes[nodeIndex].appliedPosition, configuration: nodes[nodeIndex].appliedConfiguration)
        nodes[nodeIndex].core = RaftCore(
            options: nodes[nodeIndex].options, nodeID: nodes[nodeIndex].id,
            configuration: nodes[nodeIndex].initialConfiguration,
            seed: random.next(), recovered: recovered)
        nodes[nodeIndex].isRunning = true
        nodes[nodeIndex].wasNotifiedOfRemoval = false
        nodes[nodeIndex].ticksGiven = clock(nodeIndex) / nodes[nodeIndex].options.tickNanoseconds
        nodes[nodeIndex].incarnation += 1
        check()
    }

    // MARK: Clients

    @discardableResult
    mutating func propose(_ nodeIndex: Int, bytes: Int = 8) -> ProposalID {
        let proposal = makeProposal(nodeIndex, bytes: bytes)
        step(nodeIndex, .propose([proposal]))
        return proposal.id
    }

    mutating func makeProposal(_ nodeIndex: Int, bytes: Int = 8) -> Proposal {
        let id = ProposalID(origin: nodes[nodeIndex].id, nonce: nextNonce)
        nextNonce += 1
        return Proposal(id: id, payload: Array(repeating: UInt8(truncatingIfNeeded: nextNonce), count: bytes))
    }

    @discardableResult
    mutating func read(_ nodeIndex: Int, byLease: Bool = false) -> ReadID {
        let read = ReadID(nextRead)
        nextRead += 1
        readFloor[read] = invariants.committedThrough
        if byLease && nodes[nodeIndex].core.leaderLeaseIsValid { coverage.leaseReads += 1 }
        step(nodeIndex, byLease ? .leaderLeaseRead(read) : .read(read))
        return read
    }

    // MARK: Whole rounds

    /// Delivers messages and runs local work, in order, until none is left. Time does not advance.
    mutating func settle(stepsMax: Int = 5_000) {
        guard problems.isEmpty else { return }
        for _ in 0..<stepsMax {
            if !network.isEmpty {
                deliver(0)
                continue
            }
            if !doLocalWork() { return }
        }
        problems.append("did not settle in \(stepsMax) steps: \(network.prefix(3))")
    }

    private mutating func doLocalWork() -> Bool {
        var worked = false
        for nodeIndex in nodes.indices where nodes[nodeIndex].isActive {
            let node = nodes[nodeIndex]
            let isIdle =
                node.disk.waiting.isEmpty && node.toApply.isEmpty && node.loads.isEmpty && node.pendingSnapshots.isEmpty
            if isIdle { continue }
            worked = true
            write(nodeIndex)
            apply(nodeIndex)
            load(nodeIndex)
            sendSnapshot(nodeIndex)
        }
        return worked
    }

    /// Delivers the messages accepted by `shouldDeliver` and drops the others, until none are left. Disks write
    /// immediately.
    mutating func exchange(roundsMax: Int = 200, _ shouldDeliver: (Message) -> Bool) {
        for _ in 0..<roundsMax {
            for nodeIndex in nodes.indices { write(nodeIndex) }
            guard let message = network.first else { return }
            if shouldDeliver(message) { deliver(0) } else { network.removeFirst() }
        }
    }

    mutating func tickAll(times: Int = 1) {
        for _ in 0..<times {
            // Advance by more than a tick, so that a full tick also passes on the slowest clock.
            realNanoseconds += options.tickNanoseconds + options.tickNanoseconds / 20
            for nodeIndex in nodes.indices where nodes[nodeIndex].isRunning { tick(nodeIndex) }
            settle()
        }
    }

    /// Makes the given node the leader by ticking only that node. The other nodes must not have a live leader.
    mutating func elect(_ nodeIndex: Int) {
        for other in nodes.indices where other != nodeIndex && nodes[other].isRunning {
            // Expire contact with any previous leader without starting a campaign.
            nodes[other].core.electionElapsedTicks = options.electionTimeoutTicks
        }
        for _ in 0..<(6 * options.electionTimeoutTicks) where nodes[nodeIndex].core.role != .leader {
            realNanoseconds += options.tickNanoseconds + options.tickNanoseconds / 20
            tick(nodeIndex)
            settle()
        }
        if nodes[nodeIndex].core.role != .leader { problems.append("\(nodes[nodeIndex].id) did not become leader") }
    }

    var leaderIndex: Int? {
        var best: Int?
        for nodeIndex in nodes.indices where nodes[nodeIndex].isRunning && nodes[nodeIndex].core.role == .leader {
            if best.map({ nodes[nodeIndex].core.term > nodes[$0].core.term }) ?? true { best = nodeIndex }
        }
        return best
    }

    mutating func isolate(_ nodeIndex: Int) {
        for other in nodes.indices where other != nodeIndex {
            cut[nodeIndex][other] = true
            cut[other][nodeIndex] = true
        }
    }

    mutating func heal() {
        for row in cut.indices { for column in cut.indices { cut[row][column] = false } }
    }

    func positions(_ nodeIndex: Int) -> [LogPosition] { nodes[nodeIndex].disk.entries.map(\.position) }

    func expectNoProblems(_ comment: String = "", sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(problems.isEmpty, "\(comment) \(problems.prefix(5))", sourceLocation: sourceLocation)
    }
}

/// Returns a disk with one entry for each element of `terms`, starting at index 1.
func disk(terms: [UInt64], term: UInt64? = nil, vote: NodeID? = nil, commit: UInt64 = 0) -> SimulatedDisk {
    var disk = SimulatedDisk()
    for (offset, value) in terms.enumerated() {
        disk.entries.append(
            Entry(
                index: LogIndex(UInt64(offset) + 1), term: Term(value), kind: .command,
                payload: [UInt8(truncatingIfNeeded: value)]))
    }
    disk.hardState = HardState(term: Term(term ?? terms.last ?? 0), vote: vote, commit: LogIndex(commit))
    return disk
}
