// Handles slots that were appended after a search began.
//
// A search scans these slots just before it returns. Otherwise it could miss a key whose vector was replaced:
//
// 1. A search begins, covering the slots below `first`.
// 2. A key's vector is replaced: slot `first` is published, then the old slot is marked as removed.
// 3. The search reaches the old slot and skips it.
// 4. The final scan finds the new slot. A replacement is always published before the old slot is
//    removed, so rescanning until no new slots appear finds the latest one.

import Synchronization

/// A filter for the slots that were appended after a `SlotBitmap` was built.
public struct SlotsAfter {
    /// The index's slot count when the bitmap was built.
    public let first: Int
    /// Whether a key whose vector is in a later slot may be returned.
    public let passes: (Int64) -> Bool

    public init(first: Int, passes: @escaping (Int64) -> Bool) {
        self.first = first
        self.passes = passes
    }
}

extension VectorIndex {
    func addSlotsAppendedDuringSearch(
        _ later: SlotsAfter, to matches: inout [VectorMatch], _ query: ExactQuery, wanted: Int
    ) {
        var next = max(0, later.first)
        var last = count.load(ordering: .acquiring)
        guard last > next else { return }
        while last > next {
            for slot in next..<last where !storage.isRemoved(slot) && later.passes(storage.keys[slot]) {
                guard let score = query.score(slot) else { continue }
                matches.append(VectorMatch(key: storage.keys[slot], slot: slot, score: score))
            }
            next = last
            last = count.load(ordering: .acquiring)
        }
        // If a key appears twice, its later slot wins.
        var latest: [Int64: Int] = [:]
        for match in matches { latest[match.key] = max(latest[match.key] ?? 0, match.slot) }
        matches.removeAll { latest[$0.key] != $0.slot }
        sort(&matches, wanted: wanted)
    }

    func sort(_ matches: inout [VectorMatch], wanted: Int) {
        matches.sort { $0.score != $1.score ? $0.score > $1.score : $0.key < $1.key }
        if matches.count > wanted { matches.removeLast(matches.count - wanted) }
    }
}
