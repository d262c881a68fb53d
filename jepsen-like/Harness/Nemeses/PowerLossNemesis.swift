import JSON
import Randomness
import ShimState

/// Simulates power loss: kills nodes and discards data that they had written but not synced.
///
/// The nodes restart after this rollback. `kill -9` alone does not test durability, because unsynced writes survive it
/// in the page cache.
public struct PowerLossNemesis: Nemesis {
    public let name = "power"
    public let summary = "one, some or all nodes lose power, and with it their unsynced data"
    public let holdMilliseconds = 100...2_000
    public init() {}
    public func skipReason(in bed: TestBed) async -> String? { needsShims(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let nodeIndices = await Targets.some(bed, &rng)
        return nodeIndices.isEmpty ? nil : try await Self.cut(nodeIndices, bed, &rng)
    }

    /// Cuts the power of these nodes, either simultaneously or staggered by up to three seconds each.
    static func cut(
        _ nodeIndices: [Int], _ bed: TestBed, _ rng: inout SplitMix64
    ) async throws(HarnessError) -> InjectedFault {
        guard let mneme = bed.mneme, let shims = mneme.options.shims else {
            throw HarnessError("a power loss needs the disk shim")
        }
        let isStaggered = nodeIndices.count > 1 && rng.chance(1, of: 3)
        // A write is normally synced within a millisecond. Stalling syncs widens that window so that the power loss can
        // hit it.
        if rng.chance(1, of: 2) {
            for nodeIndex in nodeIndices {
                var hanging = disk_shim_faults()
                hanging.sync_stall_milliseconds = 2_000
                try shims.setDisk(nodeIndex, hanging)
            }
            await pause(.milliseconds(Int.random(in: 50...700, using: &rng)))
        }
        for nodeIndex in nodeIndices {
            mneme.nodes[nodeIndex].killWithoutWaiting()
            if isStaggered { await pause(rng.exponentialDelay(meanMilliseconds: 300)) }
        }
        let loss = try await UnsyncedLoss.cutPower(from: nodeIndices, mneme, shims, &rng)
        return InjectedFault(nodes: nodeIndices, detail: ["staggered": .bool(isStaggered)]) {
            () async throws(HarnessError) in
            for nodeIndex in nodeIndices { try await bed.database.start(nodeIndex) }
            return loss.evidence
        }
    }
}

/// The amount of unsynced data that nodes lost in a simulated power loss.
struct UnsyncedLoss: Sendable {
    var writes: UInt64 = 0
    var blocks: UInt64 = 0
    var names: UInt64 = 0

    /// Nil if the nodes bypassed the shim or had synced everything, because such a power loss proves nothing.
    var evidence: JSONValue? {
        guard writes > 0, blocks + names > 0 else { return nil }
        return ["blocks_lost": .integer(Int64(blocks)), "names_lost": .integer(Int64(names))]
    }

    /// Kills the nodes, discards their unsynced data and clears their disk faults.
    /// - Parameter isTotal: Whether all unsynced data is lost. Otherwise a random part of it survives.
    static func cutPower(
        from nodeIndices: [Int], _ mneme: MnemeDatabase, _ shims: Shims, isTotal: Bool = false, _ rng: inout SplitMix64
    ) async throws(HarnessError) -> UnsyncedLoss {
        for nodeIndex in nodeIndices { mneme.nodes[nodeIndex].killWithoutWaiting() }
        var loss = UnsyncedLoss()
        for nodeIndex in nodeIndices {
            try await mneme.nodes[nodeIndex].kill()
            loss.writes += try shims.diskCounters(nodeIndex).writes
            try shims.setDisk(nodeIndex, disk_shim_faults())
            let report = try shims.losePower(
                nodeIndex, data: mneme.nodeDirectory(of: nodeIndex), isTotal: isTotal, &rng)
            loss.blocks += report.blocks_restored + report.lengths_restored
            loss.names += report.files_removed + report.names_undone
        }
        return loss
    }
}

/// Cuts the power of all nodes at once, repeatedly, while clients write.
public struct BlackoutNemesis: Nemesis {
    public let name = "blackout"
    public let summary = "all nodes lose power at once, and with it their unsynced data"
    public let holdMilliseconds = 0...300
    public init() {}
    public func skipReason(in bed: TestBed) async -> String? { needsShims(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let nodeIndices = Array(0..<bed.database.initialMemberCount)
        var fault = try await PowerLossNemesis.cut(nodeIndices, bed, &rng)
        let start = fault.undo
        fault.undo = { () async throws(HarnessError) in
            let evidence = try await start()
            try await bed.database.waitUntilSettled(nodeIndices, within: .seconds(60))
            return evidence
        }
        return fault
    }
}
