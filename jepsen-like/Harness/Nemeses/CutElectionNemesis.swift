import JSON
import Randomness
import ShimState

/// Cuts the power of all nodes in the middle of an election during which no disk sync completes.
///
/// A vote must be durable before it is granted. A node that forgets its vote can vote twice in one term, which can
/// elect two leaders for that term.
///  1. All links are cut and the leader is restarted. There is now no leader and no write in progress, and all logs end
///     at the same entry. This matters because a node whose disk stalls during a write would not campaign.
///  2. Every sync is made to stall. The links are healed, and a node campaigns.
///  3. A correct node grants no vote before it is durable, so no leader is elected. Power is cut before any sync
///     completes.
///  4. All nodes restart and vote again, some for a different candidate. The proxy observes which node leads in each
///     term.
///
/// No disk may be left stalled afterwards.
public struct CutElectionNemesis: Nemesis {
    public let name = "cut-election"
    public let summary = "all nodes lose power during an election in which no disk sync completes"
    public let holdMilliseconds = 0...200
    private static let stallMilliseconds: UInt64 = 5_000
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? {
        needsShims(bed) ?? needsProxy(bed) ?? needsNodes(3, bed)
    }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, let proxy = mneme.proxy, let shims = mneme.options.shims,
            Targets.running(bed).count == mneme.nodes.count, let leader = await mneme.leader()
        else { return nil }
        let everybody = Array(mneme.nodes.indices)
        let outcome: (loss: UnsyncedLoss, stalls: UInt64)?
        do throws(HarnessError) {
            outcome = try await Self.elect(mneme, proxy, shims, leader, &rng)
        } catch {
            shims.healDisks(everybody)
            await proxy.set(Link.all(of: everybody.count), .open)
            throw error
        }
        guard let result = outcome else { return nil }
        return InjectedFault(nodes: everybody) { () async throws(HarnessError) in
            for nodeIndex in everybody { try await mneme.start(nodeIndex) }
            try await mneme.waitUntilSettled(everybody, within: .seconds(60))
            guard result.stalls > 0 else { return nil }
            return ["syncs_stalled": .integer(Int64(result.stalls)), "lost": result.loss.evidence ?? .null]
        }
    }

    /// Performs steps 1 to 3.
    /// - Returns: Nil if a node did not start. The links are then already healed.
    private static func elect(
        _ mneme: MnemeDatabase, _ proxy: FaultProxy, _ shims: Shims, _ leader: Int, _ rng: inout SplitMix64
    ) async throws(HarnessError) -> (loss: UnsyncedLoss, stalls: UInt64)? {
        let everybody = Array(mneme.nodes.indices)
        let links = Link.all(of: everybody.count)
        // Peers connect to the restarting node in the meantime. Hold those connections, so that they are ready when the
        // links heal.
        let own = Link.around([leader], of: everybody.count)
        await proxy.set(links.subtracting(own), LinkRule(cut: .drop))
        await proxy.set(own, LinkRule(cut: .hold))
        try await mneme.nodes[leader].kill()
        try await mneme.start(leader)
        for nodeIndex in everybody where await !mneme.awaitResponse(of: nodeIndex) {
            await proxy.set(links, .open)
            return nil
        }
        var before: UInt64 = 0
        for nodeIndex in everybody {
            before += try shims.diskCounters(nodeIndex).stalls
            var hanging = disk_shim_faults()
            hanging.sync_stall_milliseconds = stallMilliseconds
            try shims.setDisk(nodeIndex, hanging)
        }
        await proxy.set(links, .open)
        // A node without a leader campaigns again after one to two election timeouts.
        await pause(.milliseconds(Int.random(in: 1_200...1_600, using: &rng)))
        var stalls: UInt64 = 0
        for nodeIndex in everybody { stalls += try shims.diskCounters(nodeIndex).stalls }
        let loss = try await UnsyncedLoss.cutPower(from: everybody, mneme, shims, isTotal: true, &rng)
        return (loss, stalls - before)
    }
}
