import Raft
import SimulationCheckers

/// Tracks the keys in use, and retires each after a number of operations.
///
/// Keys are short-lived for two reasons: the linearizability search grows with the number of open operations on one
/// key, and retiring keys keeps the state machine small in runs of any length.
///
/// Each slot has one live key and never returns to an earlier one.
struct KeySpace {
    struct Live {
        var key: UInt32
        var operations = 0
        var open = 0
        var operationsMax: Int
        /// The value that a client last read or wrote, used as the expected value of compare-and-set.
        var lastValue: UInt32 = 0
    }
    private static let openMax = 5

    private(set) var live: [Live]
    private let operationsPerKeyMax: Int
    private var valueCount: UInt32 = 0

    init(slots: Int, operationsPerKeyMax: Int, random: inout SplitMix64) {
        self.operationsPerKeyMax = operationsPerKeyMax
        live = []
        for slot in 0..<slots {
            live.append(Live(key: UInt32(slot), operationsMax: Self.draw(operationsPerKeyMax, &random)))
        }
    }

    /// Draws a key's operation limit. Limits vary so that keys do not all retire at the same time.
    private static func draw(_ limit: Int, _ random: inout SplitMix64) -> Int {
        let count = max(4, limit / 2 + random.next(below: limit / 2 + 1))
        return random.next(below: 10) == 0 ? count * 8 : count
    }

    mutating func nextKey(_ random: inout SplitMix64) -> UInt32 {
        let slot = random.next(below: live.count)
        // Occasionally use a key that has already been retired, like a slow client.
        let isLate = live[slot].key >= UInt32(live.count) && random.next(below: 50) == 0
        if isLate { return live[slot].key - UInt32(live.count) }
        if live[slot].operations >= live[slot].operationsMax || live[slot].open >= Self.openMax {
            live[slot] = Live(
                key: live[slot].key + UInt32(live.count), operationsMax: Self.draw(operationsPerKeyMax, &random))
        }
        live[slot].operations += 1
        return live[slot].key
    }

    /// Picks a live key without counting an operation against its limit.
    func currentKey(_ random: inout SplitMix64) -> UInt32 { live[random.next(below: live.count)].key }

    mutating func uniqueValue() -> UInt32 {
        valueCount += 1
        return valueCount
    }

    func lastValue(of key: UInt32) -> UInt32 {
        let entry = live[Int(key) % live.count]
        return entry.key == key ? entry.lastValue : 0
    }

    mutating func recordValue(_ value: UInt32, at key: UInt32) {
        let slot = Int(key) % live.count
        if live[slot].key == key { live[slot].lastValue = value }
    }

    mutating func recordOpenOperation(_ key: UInt32) {
        let slot = Int(key) % live.count
        if live[slot].key == key { live[slot].open += 1 }
    }
}
