@testable import RaftCore

/// A seeded run of random faults on a `TestCluster`, followed by a fault-free phase that must converge (invariant 20).
struct ChaosRun {
    var cluster: TestCluster
    var random: SplitMix64
    var proposed: [ProposalID] = []
    /// Swarm testing: each seed chooses its own fault rates.
    let dropPercent: Int
    let duplicatePercent: Int
    let reorderPercent: Int
    let faultPermille: Int
    let tickPercent: Int
    let messagesAtOnce: Int
    let workIsSlow: Bool
    let kind: Kind
    /// New members are added only until this many nodes exist.
    let nodesMax: Int

    enum Kind { case plain, membership, leases }

    init(seed: UInt64, nodes: Int, kind: Kind = .plain) {
        self.kind = kind
        random = SplitMix64(seed: seed)
        var options = TestCluster.smallOptions
        if kind != .plain {
            options.leaderLeaseReads = kind == .leases
            options.clockDriftPerThousand = 20
            options.preVote = random.next(below: 4) > 0
        }
        nodesMax = nodes + 4
        cluster = TestCluster(nodes: nodes, seed: random.next(), options: options)
        dropPercent = random.next(below: 4) * 4
        duplicatePercent = random.next(below: 3) * 5
        reorderPercent = random.next(below: 3) * 30
        faultPermille = 2 + random.next(below: 3) * (kind == .plain ? 6 : 3)
        tickPercent = 4 + random.next(below: 3) * 6
        workIsSlow = kind == .plain ? false : random.next(below: 3) == 0
        messagesAtOnce = kind == .plain ? 1 : 1 + random.next(below: 6)
        if kind != .plain { prepareMembers() }
    }

    mutating func run(events: Int) {
        for _ in 0..<events {
            event()
            if !cluster.problems.isEmpty { return }
        }
        healAndConverge()
    }

    private mutating func event() {
        let nodeIndex = random.next(below: cluster.nodes.count)
        if random.next(below: 1000) < faultPermille { fault(nodeIndex) }
        if kind != .plain && memberEvent(nodeIndex) { return }
        if random.next(below: 100) < tickPercent {
            for node in cluster.nodes.indices where random.next(below: 10) > 0 { cluster.tick(node) }
            return
        }
        switch random.next(below: 20) {
        case 0..<10: for _ in 0..<messagesAtOnce { network() }
        case 10..<13: cluster.write(nodeIndex, count: 1 + random.next(below: 3))
        case 13..<15: cluster.apply(nodeIndex, count: 1 + random.next(below: 5))
        case 15:
            cluster.load(nodeIndex)
            cluster.sendSnapshot(nodeIndex, fails: random.next(below: 3) == 0)
        case 16..<18:
            let count = 1 + random.next(below: 3)
            let proposals = (0..<count).map { _ in cluster.makeProposal(nodeIndex, bytes: random.next(below: 60)) }
            if cluster.nodes[nodeIndex].isActive { proposed.append(contentsOf: proposals.map(\.id)) }
            cluster.step(nodeIndex, .propose(proposals))
        case 18:
            if cluster.nodes[nodeIndex].isActive {
                cluster.read(nodeIndex, byLease: kind == .leases && random.next(below: 2) == 0)
            }
        default: if random.next(below: 5) == 0 { cluster.compact(nodeIndex, keeping: random.next(below: 20)) }
        }
    }

    private mutating func network() {
        guard !cluster.network.isEmpty else { return }
        while cluster.network.count > 300 { cluster.network.removeFirst() }
        let offset = random.next(below: 100) < reorderPercent ? random.next(below: cluster.network.count) : 0
        if random.next(below: 100) < dropPercent {
            cluster.network.remove(at: offset)
            return
        }
        if random.next(below: 100) < duplicatePercent { cluster.network.append(cluster.network[offset]) }
        cluster.deliver(offset)
    }

    private mutating func fault(_ nodeIndex: Int) {
        switch random.next(below: kind == .plain ? 6 : 10) {
        case 6: cluster.nodes[nodeIndex].isPaused = cluster.nodes[nodeIndex].isRunning
        case 0, 1:
            if cluster.nodes[nodeIndex].isRunning { cluster.crash(nodeIndex) } else { cluster.restart(nodeIndex) }
        case 2: cluster.isolate(nodeIndex)
        case 3: cluster.cut[nodeIndex][random.next(below: cluster.nodes.count)] = true
        default:
            cluster.heal()
            for other in cluster.nodes.indices { cluster.nodes[other].isPaused = false }
            for other in cluster.nodes.indices
            where other == nodeIndex || (kind != .plain && random.next(below: 2) == 0) {
                if !cluster.nodes[other].isRunning { cluster.restart(other) }
            }
        }
    }

    private mutating func healAndConverge() {
        cluster.heal()
        for nodeIndex in cluster.nodes.indices {
            cluster.nodes[nodeIndex].isPaused = false
            cluster.step(nodeIndex, .storageLow(false))
        }
        for nodeIndex in cluster.nodes.indices where !cluster.nodes[nodeIndex].isRunning { cluster.restart(nodeIndex) }
        cluster.tickAll(times: 12 * cluster.options.electionTimeoutTicks)
        guard var leader = cluster.leaderIndex else {
            cluster.problems.append("invariant 20: no leader after healing: \(cluster.summary)")
            return
        }
        // A leader refuses proposals during a leadership transfer, so retry on the next leader.
        for _ in 0..<5 {
            let id = cluster.propose(leader)
            proposed.append(id)
            guard cluster.nodes[leader].proposalsRefused[id] != nil else { break }
            cluster.tickAll(times: 2 * cluster.options.electionTimeoutTicks)
            leader = cluster.leaderIndex ?? leader
        }
        let reader = memberIndices(leader).first { $0 != leader } ?? leader
        let read = cluster.read(reader)
        cluster.tickAll(times: 8 * cluster.options.electionTimeoutTicks)
        if cluster.nodes[reader].ready[read] == nil {
            cluster.problems.append("invariant 20: a read is still waiting")
        }
        // Leadership may have moved to a higher-priority voter in the meantime.
        leader = cluster.leaderIndex ?? leader
        finalChecks(leader)
        if kind != .plain { finalMemberChecks(leader) }
    }

    func memberIndices(_ leader: Int) -> [Int] {
        cluster.nodes[leader].core.configuration.memberIDs.map { cluster.nodeIndex(of: $0) }
    }

    private mutating func finalChecks(_ leader: Int) {
        let all = cluster.nodes[leader].appliedProposals
        let members = memberIndices(leader).map { cluster.nodes[$0] }
        for node in members where node.appliedProposals != all || node.digests != cluster.nodes[leader].digests {
            cluster.problems.append("invariant 20: \(node.id) applied \(node.applied), leader \(all.count)")
        }
        if all.last(where: { $0 != .none }) != proposed.last {
            cluster.problems.append("invariant 20: the last proposal is not applied")
        }
        var applied: Set<ProposalID> = []
        for id in all where id != .none {
            if !applied.insert(id).inserted { cluster.problems.append("\(id) was applied twice") }
        }
        for node in cluster.nodes {
            for id in proposed where node.proposalsRefused[id] != nil && applied.contains(id) {
                cluster.problems.append("\(id) was refused and applied")
            }
        }
        for node in cluster.nodes where node.core.ignoredMessages > 0 {
            cluster.problems.append("\(node.id) ignored \(node.core.ignoredMessages) messages of correct nodes")
        }
    }
}
