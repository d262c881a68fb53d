/// The keys of all visited states, each with the number of the state from which it was first reached.
///
/// States are numbered in order of discovery. The table uses open addressing over flat arrays and takes 28 bytes per
/// state.
struct VisitedSet {
    private(set) var keys: ContiguousArray<StateKey> = []
    private(set) var parents: ContiguousArray<UInt32> = []
    private var slots = ContiguousArray<UInt32>(repeating: .max, count: 1 << 12)

    var count: Int { keys.count }

    /// Inserts a state and returns its number, or nil if it was already visited.
    mutating func insert(_ key: StateKey, parent: UInt32) -> UInt32? {
        if keys.count * 2 >= slots.count { grow() }
        let mask = slots.count - 1
        var slot = Int(truncatingIfNeeded: key.high) & mask
        while slots[slot] != .max {
            if keys[Int(slots[slot])] == key { return nil }
            slot = (slot + 1) & mask
        }
        let number = UInt32(keys.count)
        slots[slot] = number
        keys.append(key)
        parents.append(parent)
        return number
    }

    private mutating func grow() {
        slots = ContiguousArray<UInt32>(repeating: .max, count: slots.count * 2)
        let mask = slots.count - 1
        for (number, key) in keys.enumerated() {
            var slot = Int(truncatingIfNeeded: key.high) & mask
            while slots[slot] != .max { slot = (slot + 1) & mask }
            slots[slot] = UInt32(number)
        }
    }
}
