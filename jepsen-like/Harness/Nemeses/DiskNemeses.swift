import JSON
import Randomness
import ShimState

/// Shared code of the nemeses that make disks fill up, fail to sync or stall.
///
/// A node is allowed to exit when its disk fails, and is restarted once the disk is healed. The disk shim injects the
/// faults, and its counters are the evidence. A majority of disks must stay healthy, because data that no node stored
/// cannot be recovered.
extension Nemesis {
    /// - Parameters:
    ///   - nodeIndices: The nodes whose disks get the faults.
    ///   - count: Selects the shim counter that proves that the fault occurred.
    fileprivate func injectDiskFaults(
        _ nodeIndices: [Int], _ faults: disk_shim_faults, _ bed: TestBed, _ what: String,
        count: @escaping @Sendable (disk_shim_counters) -> UInt64
    ) async throws(HarnessError) -> InjectedFault? {
        guard let shims = bed.mneme?.options.shims, !nodeIndices.isEmpty else { return nil }
        var before: [UInt64] = []
        for nodeIndex in nodeIndices {
            before.append(count(try shims.diskCounters(nodeIndex)))
            bed.database.nodes[nodeIndex].allowExit()
            try shims.setDisk(nodeIndex, faults)
        }
        let counts = before
        return InjectedFault(nodes: nodeIndices) { () async throws(HarnessError) in
            var injected: UInt64 = 0
            for (nodeIndex, count0) in zip(nodeIndices, counts) {
                injected += count(try shims.diskCounters(nodeIndex)) - count0
                try shims.setDisk(nodeIndex, disk_shim_faults())
            }
            for nodeIndex in nodeIndices {
                // A node that kept running must also survive a restart, which exposes any data that it failed to write.
                try await bed.database.nodes[nodeIndex].kill()
                try await bed.database.start(nodeIndex)
            }
            return injected > 0 ? [what: .integer(Int64(injected))] : nil
        }
    }

    /// Picks a minority of the nodes, with a bias towards the leader.
    fileprivate func minority(_ bed: TestBed, _ rng: inout SplitMix64) async -> [Int] {
        guard let first = await Targets.one(bed, &rng) else { return [] }
        let most = (bed.database.initialMemberCount - 1) / 2
        let others = Targets.running(bed).filter { $0 != first }.shuffled(using: &rng)
        return [first] + others.prefix(max(0, Int.random(in: 0..<max(1, most), using: &rng)))
    }
}

/// Makes writes fail with a full disk on a minority of the nodes.
public struct DiskFullNemesis: Nemesis {
    public let name = "disk-full"
    public let summary = "a node's disk is full"
    public let holdMilliseconds = 2_000...6_000
    public init() {}
    public func skipReason(in bed: TestBed) async -> String? { needsShims(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        var faults = disk_shim_faults()
        faults.space_is_limited = 1
        faults.space_is_copied = rng.chance(1, of: 2) ? 1 : 0
        // The disk can fill up at any byte, including in the middle of a record.
        faults.space_bytes = UInt64.random(in: 0...50_000, using: &rng)
        return try await injectDiskFaults(await minority(bed, &rng), faults, bed, "writes_refused") {
            $0.space_errors_injected
        }
    }
}

/// Makes the next one to three syncs fail on a minority of the nodes.
public struct SyncErrorNemesis: Nemesis {
    public let name = "sync-error"
    public let summary = "a disk sync fails, and the unsynced data is lost"
    public let holdMilliseconds = 500...2_000
    public init() {}
    public func skipReason(in bed: TestBed) async -> String? { needsShims(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        var faults = disk_shim_faults()
        faults.sync_errors_next = UInt64.random(in: 1...3, using: &rng)
        faults.seed = rng.next()
        return try await injectDiskFaults(await minority(bed, &rng), faults, bed, "syncs_failed") {
            $0.sync_errors_injected
        }
    }
}

/// Delays every disk sync by 30 ms to about two seconds on a minority of the nodes.
public struct DiskStallNemesis: Nemesis {
    public let name = "disk-stall"
    public let summary = "every disk sync on a node stalls for up to a few seconds"
    public let holdMilliseconds = 1_000...6_000
    public init() {}
    public func skipReason(in bed: TestBed) async -> String? { needsShims(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        var faults = disk_shim_faults()
        faults.sync_stall_milliseconds = UInt64(30) << UInt64.random(in: 0...6, using: &rng)
        return try await injectDiskFaults(await minority(bed, &rng), faults, bed, "syncs_stalled") { $0.stalls }
    }
}
