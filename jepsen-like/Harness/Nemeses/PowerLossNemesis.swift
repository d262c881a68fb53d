import JSON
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
    public func problem(in bed: TestBed) async -> String? { needsShims(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        let places = await Targets.some(bed, &dice)
        return places.isEmpty ? nil : try await Self.cut(places, bed, &dice)
    }

    /// Cuts the power of these nodes, either simultaneously or staggered by up to three seconds each.
    static func cut(_ places: [Int], _ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike {
        guard let mneme = bed.mneme, let shims = mneme.options.shims else {
            throw HarnessError("a power loss needs the disk shim")
        }
        let isStaggered = places.count > 1 && dice.chance(1, of: 3)
        // A write is normally synced within a millisecond. Stalling syncs widens that window so that the power loss can
        // hit it.
        if dice.chance(1, of: 2) {
            for place in places {
                var hanging = disk_shim_faults()
                hanging.sync_stall_milliseconds = 2_000
                try shims.setDisk(place, hanging)
            }
            await pause(.milliseconds(Int.random(in: 50...700, using: &dice)))
        }
        for place in places {
            mneme.nodes[place].killAtOnce()
            if isStaggered { await pause(dice.wait(meanMilliseconds: 300)) }
        }
        let loss = try await UnsyncedLoss.take(from: places, mneme, shims, &dice)
        return Strike(nodes: places, detail: ["staggered": .bool(isStaggered)]) { () async throws(HarnessError) in
            for place in places { try await bed.database.start(place) }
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
    static func take(
        from places: [Int], _ mneme: MnemeDatabase, _ shims: Shims, isTotal: Bool = false, _ dice: inout Dice
    ) async throws(HarnessError) -> UnsyncedLoss {
        for place in places { mneme.nodes[place].killAtOnce() }
        var loss = UnsyncedLoss()
        for place in places {
            try await mneme.nodes[place].kill()
            loss.writes += try shims.diskCounters(place).writes
            try shims.setDisk(place, disk_shim_faults())
            let report = try shims.losePower(place, data: mneme.nodeDirectory(of: place), isTotal: isTotal, &dice)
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
    public func problem(in bed: TestBed) async -> String? { needsShims(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        let places = Array(0..<bed.database.founderCount)
        var fault = try await PowerLossNemesis.cut(places, bed, &dice)
        let start = fault.undo
        fault.undo = { () async throws(HarnessError) in
            let evidence = try await start()
            try await bed.database.settled(places, within: .seconds(60))
            return evidence
        }
        return fault
    }
}
