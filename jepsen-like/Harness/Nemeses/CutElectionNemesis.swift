import JSON
import ShimState

/// Power is cut for everybody in the middle of an election in which no disk keeps anything.
///
/// A vote counts only when it is durable: a node that forgets one gives a second in the same term, and then there may
/// be two leaders of one term.
///  1. Nobody hears anybody, and the leader is started anew. All logs end alike, nobody leads, and nothing is being
///     written: a node whose disk hangs in the middle of a write would not stand.
///  2. Every sync hangs. Then the links are whole again, and somebody stands.
///  3. A right node gives no vote before it is durable, so nobody is elected. Power goes before a single sync has
///     ended.
///  4. Everybody starts again and votes, some for another than before. The proxy reads along and sees who leads in
///     which term.
///
/// No disk may be left hanging afterwards.
public struct CutElectionNemesis: Nemesis {
    public let name = "cut-election"
    public let summary = "an election while no disk keeps anything, and a power cut for all nodes in the middle of it"
    public let holdMilliseconds = 0...200
    private static let stallMilliseconds: UInt64 = 5_000
    private static let startLimit = Duration.seconds(5)
    public init() {}

    public func problem(in bed: TestBed) async -> String? {
        needsShims(bed) ?? needsProxy(bed) ?? needsNodes(3, bed)
    }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let mneme = bed.mneme, let proxy = mneme.proxy, let shims = mneme.options.shims,
            Targets.running(bed).count == mneme.nodes.count, let leader = await mneme.leader()
        else { return nil }
        let everybody = Array(mneme.nodes.indices)
        let outcome: (loss: UnsyncedLoss, stalls: UInt64)?
        do throws(HarnessError) {
            outcome = try await Self.elect(mneme, proxy, shims, leader, &dice)
        } catch {
            shims.healDisks(everybody)
            await proxy.set(Link.all(of: everybody.count), .open)
            throw error
        }
        guard let result = outcome else { return nil }
        return Strike(nodes: everybody) { () async throws(HarnessError) in
            for place in everybody { try await mneme.start(place) }
            try await mneme.settled(everybody, within: .seconds(60))
            guard result.stalls > 0 || result.loss.evidence != nil else { return nil }
            return ["syncs_stalled": .integer(Int64(result.stalls)), "lost": result.loss.evidence ?? .null]
        }
    }

    /// - Returns: nil when the node that led did not come back in time; everything is well then.
    private static func elect(
        _ mneme: MnemeDatabase, _ proxy: FaultProxy, _ shims: Shims, _ leader: Int, _ dice: inout Dice
    ) async throws(HarnessError) -> (loss: UnsyncedLoss, stalls: UInt64)? {
        let everybody = Array(mneme.nodes.indices)
        let links = Link.all(of: everybody.count)
        // The one that starts is dialled meanwhile. Those connections wait, so that they are there when the links are whole.
        let own = Link.around([leader], of: everybody.count)
        await proxy.set(links.subtracting(own), LinkRule(cut: .drop))
        await proxy.set(own, LinkRule(cut: .hold))
        try await mneme.nodes[leader].kill()
        try await mneme.start(leader)
        let deadline = ContinuousClock.now + startLimit
        while await mneme.standing(of: leader) == nil {
            guard ContinuousClock.now < deadline, await pause(.milliseconds(20)) else {
                await proxy.set(links, .open)
                return nil
            }
        }
        var before: UInt64 = 0
        for place in everybody {
            before += try shims.diskCounters(place).stalls
            var hanging = disk_shim_faults()
            hanging.sync_stall_milliseconds = stallMilliseconds
            try shims.setDisk(place, hanging)
        }
        await proxy.set(links, .open)
        // Who finds no leader asks again after one to two election timeouts.
        await pause(.milliseconds(Int.random(in: 1_200...1_600, using: &dice)))
        var stalls: UInt64 = 0
        for place in everybody { stalls += try shims.diskCounters(place).stalls }
        let loss = try await UnsyncedLoss.take(from: everybody, mneme, shims, isTotal: true, &dice)
        return (loss, stalls - before)
    }
}
