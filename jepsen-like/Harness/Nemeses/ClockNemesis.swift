import JSON
import Randomness
import ShimState

/// Makes wall clocks jump, drift or strobe back and forth, by milliseconds up to years.
///
/// Only the wall clock changes. Leader leases and elections use the monotonic clock, which cannot be set on a real
/// machine either. The evidence is the number of times that the nodes read the wrong time.
public struct ClockNemesis: Nemesis {
    public let name: String
    public let summary: String
    public let holdMilliseconds = 500...5_000
    /// The interval between two jumps of a strobing clock.
    private static let strobeInterval = Duration.milliseconds(20)
    /// How long to wait for the nodes to compare clocks before a large jump. Until then a node trusts its own clock,
    /// and is not guaranteed to tolerate a wrong one.
    private static let clockSyncTimeout = Duration.seconds(15)
    private let targetsLeader: Bool

    public init() {
        name = "clock"
        summary =
            "the wall clock jumps by milliseconds to years, strobes back and forth, or runs up to 2.5 times too fast"
        targetsLeader = false
    }

    /// Creates the `clock-ahead` nemesis.
    /// - Parameter targetsLeader: Whether to change only the leader's clock, and always to set it far ahead.
    init(targetsLeader: Bool) {
        name = "clock-ahead"
        summary = "the leader's wall clock jumps ahead by days to years"
        self.targetsLeader = targetsLeader
    }

    public func skipReason(in bed: TestBed) async -> String? { needsShims(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let nodeIndices = targetsLeader ? await bed.database.leader().map { [$0] } ?? [] : await Targets.some(bed, &rng)
        guard let shims = bed.mneme?.options.shims, !nodeIndices.isEmpty else { return nil }
        let isStrobe = !targetsLeader && rng.chance(1, of: 4)
        var isFar = targetsLeader || !isStrobe && rng.chance(1, of: 2)
        if isFar { isFar = await bed.mneme?.waitForClockSync(within: Self.clockSyncTimeout).isEmpty ?? false }
        var offsets: [Int64] = []
        var readings: [UInt64] = []
        for (number, nodeIndex) in nodeIndices.enumerated() {
            let setting = isFar ? largeJump(number, &rng) : Self.setting(isStrobe: isStrobe, &rng)
            readings.append(try shims.clock(nodeIndex).counters.wall_readings)
            try shims.setClock(nodeIndex, setting)
            offsets.append(setting.wall_offset)
        }
        let before = readings
        let strobing = isStrobe ? Self.strobing(nodeIndices, offsets, shims) : nil
        let detail: JSONValue = [
            "offset_ms": .array(offsets.map { .integer($0 / 1_000_000) }), "back_and_forth": .bool(isStrobe),
        ]
        return InjectedFault(nodes: nodeIndices, detail: detail) { () async throws(HarnessError) in
            strobing?.cancel()
            // Wait for the strobe task to end, so that two tasks never set a clock concurrently.
            let further = await strobing?.value
            var seen: UInt64 = 0
            for (nodeIndex, count) in zip(nodeIndices, before) {
                seen += try shims.clock(nodeIndex).counters.wall_readings - count
                try shims.setClock(nodeIndex, clock_shim_setting())
            }
            let jumps = try 1 + (further?.get() ?? 0)
            return seen > 0 ? ["wrong_readings": .integer(Int64(seen)), "jumps": .integer(Int64(jumps))] : nil
        }
    }

    /// Returns a jump of 11 ms to three minutes in either direction, uniform on a log scale, sometimes with a wrong
    /// rate.
    private static func setting(isStrobe: Bool, _ rng: inout SplitMix64) -> clock_shim_setting {
        var setting = clock_shim_setting()
        // A wait on the wall clock does not notice a jump and can last longer by the size of the jump. Strobing makes
        // so many jumps that some hit such a wait, so its jumps are small.
        let magnitude = Int64(11_000_000) << Int64.random(in: 0...(isStrobe ? 6 : 14), using: &rng)
        setting.wall_offset = rng.chance(1, of: 2) ? magnitude : -magnitude
        if !isStrobe, rng.chance(1, of: 3) {
            setting.wall_rate = Int64.random(in: -600_000_000...1_500_000_000, using: &rng)
        }
        return setting
    }

    /// Returns a jump of one hour to five years, usually forward.
    /// - Parameter number: The position of this clock among the wrong ones. Each gets a different offset, because the
    ///   nodes could not detect wrong clocks that agree with each other.
    private func largeJump(_ number: Int, _ rng: inout SplitMix64) -> clock_shim_setting {
        let hour: Int64 = 3_600_000_000_000
        let units = [48 * hour, 720 * hour, 8_760 * hour] + (targetsLeader ? [] : [hour])
        let size = rng.pick(units) * Int64.random(in: 1...5, using: &rng)
        var setting = clock_shim_setting()
        setting.wall_offset = (!targetsLeader && rng.chance(1, of: 3) ? -size : size) + Int64(number) * hour / 4
        return setting
    }

    // MARK: Strobing

    private static func strobing(
        _ nodeIndices: [Int], _ offsets: [Int64], _ shims: Shims
    ) -> Task<Result<Int, HarnessError>, Never> {
        Task {
            await strobe(offsets) { (clock: Int, offset: Int64) throws(HarnessError) -> Void in
                var setting = clock_shim_setting()
                setting.wall_offset = offset
                try shims.setClock(nodeIndices[clock], setting)
            }
        }
    }

    /// Alternates the sign of each clock's offset until the task is cancelled.
    /// - Parameters:
    ///   - offsets: The current offset of each clock.
    ///   - set: Applies an offset to the clock with the given index.
    /// - Returns: The number of jumps.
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
