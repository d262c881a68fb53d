// Deterministic sampling: the same seed gives the same numbers on every system and with every compiler.
//
// All sampling is implemented here, because the standard library may change how it maps random bits to ranges. This
// file also divides the word tables into the development and held-out splits. It must not use system randomness or
// depend on the iteration order of hash tables.

import Randomness

extension SplitMix64 {
    /// Returns a random integer in `range`. For the small ranges used here, the bias is below 2^-40.
    mutating func integer(_ range: ClosedRange<Int>) -> Int {
        let span = UInt64(range.upperBound - range.lowerBound) + 1
        return range.lowerBound + Int(next().multipliedFullWidth(by: span).high)
    }

    /// Returns a random number that is at least 0 and less than 1.
    mutating func fraction() -> Double { Double(next() >> 11) * 0x1p-53 }

    mutating func chance(_ probability: Double) -> Bool { fraction() < probability }
}

/// Samples from word tables, using only the entries that belong to its split.
struct Sampler: Sendable {
    var random: SplitMix64
    let split: WordSplit

    init(seed: UInt64, split: WordSplit) {
        random = SplitMix64(seed: seed)
        self.split = split
    }

    /// Samples one entry from this split's part of `table`.
    /// - Precondition: `table` is not empty.
    mutating func one<Entry>(of table: [Entry]) -> Entry {
        let part = split.part(of: table)
        return part[random.integer(0...(part.count - 1))]
    }

    /// Samples one entry from the whole of `list`, ignoring the split.
    mutating func any<Entry>(of list: [Entry]) -> Entry { list[random.integer(0...(list.count - 1))] }

    /// Samples `count` entries without replacement from this split's part of `table`, or all of them if it has fewer.
    mutating func several<Entry>(_ count: Int, of table: [Entry]) -> [Entry] {
        Array(shuffled(split.part(of: table)).prefix(count))
    }

    mutating func shuffled<Entry>(_ list: [Entry]) -> [Entry] {
        var list = list
        for index in list.indices.reversed() where index > 0 {
            list.swapAt(index, random.integer(0...index))
        }
        return list
    }

    mutating func integer(_ range: ClosedRange<Int>) -> Int { random.integer(range) }
    mutating func chance(_ probability: Double) -> Bool { random.chance(probability) }
    mutating func fraction() -> Double { random.fraction() }
}

/// The part of the word tables that a set uses. A ranking tuned on the development split can be evaluated on the
/// held-out split, which has different words.
enum WordSplit: String, Sendable, CaseIterable {
    case all
    case development
    case heldOut = "held-out"

    /// Tables with fewer entries are not split, because half of such a table would have too little variety.
    static let divisibleMin = 8

    /// The part of a table that this split may use.
    func part<Entry>(of table: [Entry]) -> [Entry] {
        guard table.count >= WordSplit.divisibleMin, self != .all else { return table }
        let wanted = self == .development ? 0 : 1
        return table.indices.filter { $0 % 2 == wanted }.map { table[$0] }
    }
}

enum Words {
    /// Parses a comma-separated list. Entries are trimmed, and whitespace within an entry becomes a single space.
    static func list(_ text: String) -> [String] {
        text.split(separator: ",").map { entry in
            entry.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        }.filter { !$0.isEmpty }
    }
}
