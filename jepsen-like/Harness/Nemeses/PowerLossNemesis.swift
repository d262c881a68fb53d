import JSON
import ShimState

/// Power cuts: a node is killed, and everything it had written without syncing is taken away.
///
/// The node restarts after that roll-back. `kill -9` alone proves nothing about disks, because unsynced writes survive
/// it.
public struct PowerLossNemesis: Nemesis {
    public let name = "power"
    public let summary = "power is cut: one node, some, or all lose what they had not synced"
    public let holdMilliseconds = 100...2_000
    public init() {}
    public func problem(in bed: TestBed) async -> String? { needsShims(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        let places = await Targets.some(bed, &dice)
        return places.isEmpty ? nil : try await Self.cut(places, bed, &dice)
    }

    /// At these nodes, all at once or within three seconds of each other.
    static func cut(_ places: [Int], _ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike {
        guard let mneme = bed.mneme, let shims = mneme.options.shims else {
            throw HarnessError("a power loss needs the disk shim")
        }
        let isStaggered = places.count > 1 && dice.chance(1, of: 3)
        // Between a write and its sync lies less than a millisecond; a disk that hangs makes room for the cut to fall there.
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

/// What nodes had written and not synced when their power went.
struct UnsyncedLoss: Sendable {
    var writes: UInt64 = 0
    var blocks: UInt64 = 0
    var names: UInt64 = 0

    /// Nodes that wrote past the shim, or had synced everything at that moment, lost nothing and prove nothing.
    var evidence: JSONValue? {
        guard writes > 0, blocks + names > 0 else { return nil }
        return ["blocks_lost": .integer(Int64(blocks)), "names_lost": .integer(Int64(names))]
    }

    /// Ends these nodes, takes it away, and leaves their disks well.
    /// - Parameter isTotal: nothing of it survives; otherwise the dice say how much does.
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

/// The worst case: everybody loses power, again and again, while clients write.
public struct BlackoutNemesis: Nemesis {
    public let name = "blackout"
    public let summary = "power is cut for all nodes at once, and each loses what it had not synced"
    public let holdMilliseconds = 0...300
    public init() {}
    public func problem(in bed: TestBed) async -> String? { needsShims(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        let places = Array(0..<bed.database.founderCount)
        var strike = try await PowerLossNemesis.cut(places, bed, &dice)
        let start = strike.undo
        strike.undo = { () async throws(HarnessError) in
            let evidence = try await start()
            try await bed.database.settled(places, within: .seconds(60))
            return evidence
        }
        return strike
    }
}
