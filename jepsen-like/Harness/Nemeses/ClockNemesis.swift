import JSON
import ShimState

/// Wall clocks that jump, drift and go back, once or many times a second; some by hours to years.
///
/// Only the time of day is changed: leases and elections use a clock that cannot be set on a real machine either. The
/// evidence is that the node read the wrong time.
public struct ClockNemesis: Nemesis {
    public let name: String
    public let summary: String
    public let holdMilliseconds = 500...5_000
    /// Between two jumps of a clock that goes back and forth.
    private static let strobeInterval = Duration.milliseconds(20)
    /// Until a node has compared its clock with the others' it goes by its own, and nobody promises that it lies well then.
    private static let comparisonLimit = Duration.seconds(15)
    private let isOfLeader: Bool

    public init() {
        name = "clock"
        summary =
            "the time of day jumps by milliseconds to years, or back and forth, or runs up to two and a half times too fast"
        isOfLeader = false
    }

    /// - Parameter isOfLeader: always its clock alone, and far ahead.
    init(isOfLeader: Bool) {
        name = "clock-ahead"
        summary = "the leader's time of day jumps ahead by days to years"
        self.isOfLeader = isOfLeader
    }

    public func problem(in bed: TestBed) async -> String? { needsShims(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        let places = isOfLeader ? await bed.database.leader().map { [$0] } ?? [] : await Targets.some(bed, &dice)
        guard let shims = bed.mneme?.options.shims, !places.isEmpty else { return nil }
        let isStrobe = !isOfLeader && dice.chance(1, of: 4)
        var isFar = isOfLeader || !isStrobe && dice.chance(1, of: 2)
        if isFar { isFar = await bed.mneme?.withoutComparedClocks(within: Self.comparisonLimit).isEmpty ?? false }
        var offsets: [Int64] = []
        var readings: [UInt64] = []
        for (number, place) in places.enumerated() {
            let setting = isFar ? far(number, &dice) : Self.setting(isStrobe: isStrobe, &dice)
            readings.append(try shims.clock(place).counters.wall_readings)
            try shims.setClock(place, setting)
            offsets.append(setting.wall_offset)
        }
        let before = readings
        let strobing = isStrobe ? Self.strobing(places, offsets, shims) : nil
        let detail: JSONValue = [
            "offset_ms": .array(offsets.map { .integer($0 / 1_000_000) }), "back_and_forth": .bool(isStrobe),
        ]
        return Strike(nodes: places, detail: detail) { () async throws(HarnessError) in
            strobing?.cancel()
            // Two must never set one clock at the same time.
            let further = await strobing?.value
            var seen: UInt64 = 0
            for (place, count) in zip(places, before) {
                seen += try shims.clock(place).counters.wall_readings - count
                try shims.setClock(place, clock_shim_setting())
            }
            let jumps = try 1 + (further?.get() ?? 0)
            return seen > 0 ? ["wrong_readings": .integer(Int64(seen)), "jumps": .integer(Int64(jumps))] : nil
        }
    }

    /// A jump from 11 ms to three minutes, evenly by magnitude, in both directions; perhaps with a wrong rate.
    private static func setting(isStrobe: Bool, _ dice: inout Dice) -> clock_shim_setting {
        var setting = clock_shim_setting()
        // A wait by the time of day does not notice a jump, and may last longer by as much. Where there are many, some
        // come at such a moment, so they are small.
        let magnitude = Int64(11_000_000) << Int64.random(in: 0...(isStrobe ? 6 : 14), using: &dice)
        setting.wall_offset = dice.chance(1, of: 2) ? magnitude : -magnitude
        if !isStrobe, dice.chance(1, of: 3) {
            setting.wall_rate = Int64.random(in: -600_000_000...1_500_000_000, using: &dice)
        }
        return setting
    }

    /// An hour to five years, mostly ahead.
    /// - Parameter number: of the wrong clock, for no two of them may agree: who could know then?
    private func far(_ number: Int, _ dice: inout Dice) -> clock_shim_setting {
        let hour: Int64 = 3_600_000_000_000
        let units = [48 * hour, 720 * hour, 8_760 * hour] + (isOfLeader ? [] : [hour])
        let size = dice.pick(units) * Int64.random(in: 1...5, using: &dice)
        var setting = clock_shim_setting()
        setting.wall_offset = (!isOfLeader && dice.chance(1, of: 3) ? -size : size) + Int64(number) * hour / 4
        return setting
    }

    // MARK: back and forth

    private static func strobing(
        _ places: [Int], _ offsets: [Int64], _ shims: Shims
    ) -> Task<Result<Int, HarnessError>, Never> {
        Task {
            await strobe(offsets) { (clock: Int, offset: Int64) throws(HarnessError) -> Void in
                var setting = clock_shim_setting()
                setting.wall_offset = offset
                try shims.setClock(places[clock], setting)
            }
        }
    }

    /// Moves clocks to the other side of the truth and back, until the task is cancelled.
    /// - Parameters:
    ///   - offsets: where each of them stands.
    ///   - set: gives the clock of this number this offset.
    /// - Returns: how often they jumped.
    static func strobe(
        _ offsets: [Int64], set: @Sendable (_ clock: Int, _ offset: Int64) throws(HarnessError) -> Void
    ) async -> Result<Int, HarnessError> {
        var jumps = 0
        do throws(HarnessError) {
            while await pause(strobeInterval) {
                jumps += 1
                for (clock, offset) in offsets.enumerated() { try set(clock, jumps % 2 == 0 ? offset : -offset) }
            }
            return .success(jumps)
        } catch {
            return .failure(error)
        }
    }
}
