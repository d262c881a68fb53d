/// Numbers in an order that the caller defines, stored in short runs.
///
/// It has value semantics with copy-on-write per run, so an insertion copies one run while a read holds a copy.
struct SortedNumbers: Sendable {
    private static let runLengthMax = 512

    /// No run is empty.
    private(set) var runs: [[UInt32]] = []

    /// Inserts a number after all those for which `isBefore` holds, which must be a prefix of the order.
    mutating func insert(_ number: UInt32, after isBefore: (UInt32) -> Bool) {
        guard !runs.isEmpty else { return runs.append([number]) }
        let (run, offset) = position(after: isBefore)
        runs[run].insert(number, at: offset)
        guard runs[run].count > Self.runLengthMax else { return }
        let half = Self.runLengthMax / 2
        runs.insert(Array(runs[run].suffix(half)), at: run + 1)
        runs[run].removeLast(half)
    }

    /// Removes the last of the numbers for which `isBefore` holds, which must be a prefix of the order.
    mutating func removeLast(where isBefore: (UInt32) -> Bool) {
        guard !runs.isEmpty else { return }
        let (run, offset) = position(after: isBefore)
        guard offset > 0 else { return }
        runs[run].remove(at: offset - 1)
        if runs[run].isEmpty { runs.remove(at: run) }
    }

    /// Returns the numbers for which `isBeforeEnd` holds and `isBeforeStart` does not, in order.
    func numbers(after isBeforeStart: (UInt32) -> Bool, through isBeforeEnd: (UInt32) -> Bool) -> [UInt32] {
        guard !runs.isEmpty else { return [] }
        let start = position(after: isBeforeStart)
        let end = position(after: isBeforeEnd)
        var found: [UInt32] = []
        for run in start.run...end.run {
            found += runs[run][(run == start.run ? start.offset : 0)..<(run == end.run ? end.offset : runs[run].count)]
        }
        return found
    }

    private func position(after isBefore: (UInt32) -> Bool) -> (run: Int, offset: Int) {
        let run = runs.dropFirst().partitionPoint { isBefore($0[0]) } - 1
        return (run, runs[run].partitionPoint(isBefore))
    }
}
