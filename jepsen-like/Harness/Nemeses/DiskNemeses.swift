import JSON
import ShimState

/// Disks that are full, fail to sync, or hang.
///
/// A node may end itself when its disk fails: that is what it promises. It is started again when the disk is well. The
/// disk shim injects the faults, and its counters are the evidence. A majority of disks must stay healthy, since data
/// that nobody stored cannot be recovered.
extension Nemesis {
    /// - Parameters:
    ///   - places: the nodes whose disks get these faults.
    ///   - count: which counter proves that it happened.
    fileprivate func hurt(
        _ places: [Int], _ faults: disk_shim_faults, _ bed: TestBed, _ what: String,
        count: @escaping @Sendable (disk_shim_counters) -> UInt64
    ) async throws(HarnessError) -> Strike? {
        guard let shims = bed.mneme?.options.shims, !places.isEmpty else { return nil }
        var before: [UInt64] = []
        for place in places {
            before.append(count(try shims.diskCounters(place)))
            bed.database.nodes[place].expectItsEnd()
            try shims.setDisk(place, faults)
        }
        let counts = before
        return Strike(nodes: places) { () async throws(HarnessError) in
            var injected: UInt64 = 0
            for (place, count0) in zip(places, counts) {
                injected += count(try shims.diskCounters(place)) - count0
                try shims.setDisk(place, disk_shim_faults())
            }
            for place in places {
                // One that lived on has to come through a restart as well: what it could not write is not there.
                try await bed.database.nodes[place].kill()
                try await bed.database.start(place)
            }
            return injected > 0 ? [what: .integer(Int64(injected))] : nil
        }
    }

    /// A minority, the leader more often than others.
    fileprivate func minority(_ bed: TestBed, _ dice: inout Dice) async -> [Int] {
        guard let first = await Targets.one(bed, &dice) else { return [] }
        let most = (bed.database.founderCount - 1) / 2
        let others = Targets.running(bed).filter { $0 != first }.shuffled(using: &dice)
        return [first] + others.prefix(max(0, Int.random(in: 0..<max(1, most), using: &dice)))
    }
}

public struct DiskFullNemesis: Nemesis {
    public let name = "disk-full"
    public let summary = "the disk of a node takes no more"
    public let holdMilliseconds = 2_000...6_000
    public init() {}
    public func problem(in bed: TestBed) async -> String? { needsShims(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        var faults = disk_shim_faults()
        faults.space_is_limited = 1
        faults.space_is_copied = dice.chance(1, of: 2) ? 1 : 0
        // At any byte, also in the middle of a record.
        faults.space_bytes = UInt64.random(in: 0...50_000, using: &dice)
        return try await hurt(await minority(bed, &dice), faults, bed, "writes_refused") { $0.space_errors_injected }
    }
}

public struct SyncErrorNemesis: Nemesis {
    public let name = "sync-error"
    public let summary = "a sync fails, and what it should have saved is lost"
    public let holdMilliseconds = 500...2_000
    public init() {}
    public func problem(in bed: TestBed) async -> String? { needsShims(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        var faults = disk_shim_faults()
        faults.sync_errors_next = UInt64.random(in: 1...3, using: &dice)
        faults.seed = dice.next()
        return try await hurt(await minority(bed, &dice), faults, bed, "syncs_failed") { $0.sync_errors_injected }
    }
}

public struct DiskStallNemesis: Nemesis {
    public let name = "disk-stall"
    public let summary = "every sync of a node takes up to some seconds"
    public let holdMilliseconds = 1_000...6_000
    public init() {}
    public func problem(in bed: TestBed) async -> String? { needsShims(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        var faults = disk_shim_faults()
        faults.sync_stall_milliseconds = UInt64(30) << UInt64.random(in: 0...6, using: &dice)
        return try await hurt(await minority(bed, &dice), faults, bed, "syncs_stalled") { $0.stalls }
    }
}
