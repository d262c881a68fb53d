import Raft

/// Breaks links between followers at random, disables the leader, and checks the invariant of `RaftCore+Transfer`.
struct HandoverRun {
    private enum Fault: CaseIterable { case fullDisk, hungApply, hungLog, slowLog, stopping }

    private let fixture: ScenarioFixture
    private var random: SplitMix64
    private var cluster: SimulatedCluster { fixture.cluster }

    init(_ fixture: ScenarioFixture) {
        self.fixture = fixture
        random = fixture.rng
    }

    mutating func perform() throws {
        let followers = fixture.others(than: try fixture.leader())
        let perThousand = random.pick([150, 300, 500])
        for one in followers {
            for other in followers where one < other && random.chance(perThousand: perThousand) {
                fixture.trace?("\(one) and \(other) cannot connect")
                cluster.network.isolate(one, from: [other])
            }
        }
        fixture.advance(timeouts: 12)
        if random.chance(1, of: 4) { try checkRequestedTransfer() } else { try checkFault(random.pick(Fault.allCases)) }
    }

    private func reached(by node: NodeID) -> [NodeID] {
        fixture.nodes.filter { !cluster.network.isCut(from: node, to: $0) }
    }

    private func reachesAll(_ node: NodeID) -> Bool { reached(by: node) == fixture.nodes }

    private func checkRequestedTransfer() throws {
        let old = try fixture.leader()
        // A voter that is stopping would decline, after which writes have waited for an election timeout.
        let suitable = fixture.others(than: old).filter(reachesAll)
        if suitable.count > 1 { cluster.raft(suitable[0])?.beginStopping() }
        fixture.advance(timeouts: 1)
        cluster.raft(old)?.transferLeadership(to: nil)
        fixture.advance(timeouts: 0.5)
        let new = try fixture.leader()
        if !reachesAll(new) { fixture.recordFinding(.liveness, "\(new) leads, which cuts off a voter") }
        if new == old, !suitable.isEmpty {
            fixture.recordFinding(.liveness, "\(old) still leads, although another voter reaches all")
        }
    }

    private mutating func checkFault(_ fault: Fault) throws {
        let old = try fixture.leader()
        // A leader with a slow log calls an election, which cannot consider the disks of the candidates' peers.
        let choosesSuccessor = fault != .hungLog && fault != .slowLog
        var unable = fault == .hungApply || fault == .slowLog ? [] : [old]
        if choosesSuccessor, random.chance(1, of: 3) {
            let full = random.pick(fixture.others(than: old))
            fillDisk(of: full)
            fixture.advance(timeouts: 5)
            unable.append(full)
        }
        let able = fixture.others(than: old).filter { node in
            !unable.contains(node) && reached(by: node).count { !unable.contains($0) } > fixture.nodes.count / 2
        }
        fixture.trace?("\(old) has the fault \(fault); \(unable) store nothing, and \(able) could lead")
        inject(fault, into: old)
        fixture.writeSteadily(on: fixture.others(than: old), seconds: 20)
        guard !able.isEmpty else { return }
        guard let new = cluster.leader, new != old, fixture.write(on: new) else {
            return fixture.recordFinding(
                .liveness, "the cluster takes no writes after \(fault), although \(able) could")
        }
        if choosesSuccessor, !reachesAll(new), able.contains(where: reachesAll) {
            fixture.recordFinding(.liveness, "\(new) leads after \(fault), which cuts off a voter")
        }
    }

    private func inject(_ fault: Fault, into leader: NodeID) {
        switch fault {
        case .fullDisk: fillDisk(of: leader)
        case .hungApply: cluster.stall(leader, .apply, forNanoseconds: 200 * fixture.electionTimeout)
        case .hungLog: cluster.stall(leader, .log, forNanoseconds: 200 * fixture.electionTimeout)
        case .slowLog: fixture.slowDisks(of: [leader], milliseconds: 700)
        case .stopping:
            cluster.raft(leader)?.beginStopping()
            fixture.advance(timeouts: 1)
            cluster.crash(leader, .kill)
        }
    }

    private func fillDisk(of node: NodeID) { cluster.node(node).disk.fill(leavingBytes: 512 << 10) }
}
