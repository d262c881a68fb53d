/// The number of rows that contain each token of the store, or any of several forms of one word.
///
/// A row with two forms is in the counts of both. Few rows are like that, so the combinations of forms that occur are
/// counted too, and subtracted from the sum.
struct TokenCounts {
    private struct Combination {
        var endings: UInt64
        var rows: Int
    }

    private static let bytesPerToken = 16
    private static let bytesPerCombination = 64

    private var rowsByToken: [IntegerKey: Int32] = [:]
    /// The combinations of each stem, or nil once there have been too many.
    private var combinations: [IntegerKey: [Combination]]? = [:]
    private var combinationCount = 0

    var heapBytes: Int { rowsByToken.count * Self.bytesPerToken + combinationCount * Self.bytesPerCombination }

    /// Returns the number of rows with any of the tokens, or nil if that is not known.
    func rows(withAnyOf tokens: [Int]) -> Int? {
        guard let forms = WordForms(tokens) else { return nil }
        var rows = 0
        forms.forEachToken { rows += Int(rowsByToken[IntegerKey($0)] ?? 0) }
        guard forms.areSeveral else { return rows }
        guard let combinations else { return nil }
        for combination in combinations[IntegerKey(forms.stem)] ?? [] {
            rows -= combination.rows * max(0, (combination.endings & forms.endings).nonzeroBitCount - 1)
        }
        return rows
    }

    /// Counts the words of rows that were added, or with a step of -1 removed.
    /// - Parameter bytesMax: Three quarters of it are for tokens, and the rest for combinations.
    /// - Returns: False if there are too many tokens. The counts are then wrong.
    mutating func add(_ words: [WordForms], step: Int, bytesMax: Int) -> Bool {
        for forms in words {
            forms.forEachToken { add(token: IntegerKey($0), step: Int32(step)) }
            if forms.areSeveral { add(combination: forms, step: step) }
        }
        if combinationCount * Self.bytesPerCombination > bytesMax / 4 {
            combinations = nil
            combinationCount = 0
        }
        return rowsByToken.count * Self.bytesPerToken <= bytesMax / 4 * 3
    }

    private mutating func add(token: IntegerKey, step: Int32) {
        guard let slot = rowsByToken.index(forKey: token) else {
            rowsByToken[token] = step
            return
        }
        rowsByToken.values[slot] += step
        if rowsByToken.values[slot] == 0 { rowsByToken.remove(at: slot) }
    }

    private mutating func add(combination forms: WordForms, step: Int) {
        guard combinations != nil else { return }
        var known = combinations?.removeValue(forKey: IntegerKey(forms.stem)) ?? []
        combinationCount -= known.count
        if let position = known.firstIndex(where: { $0.endings == forms.endings }) {
            known[position].rows += step
            if known[position].rows == 0 { known.remove(at: position) }
        } else {
            known.append(Combination(endings: forms.endings, rows: step))
        }
        combinationCount += known.count
        if !known.isEmpty { combinations?[IntegerKey(forms.stem)] = known }
    }
}

/// Some tokens that have the same stem. See `TokenSequence.hash`.
struct WordForms {
    let stem: Int
    /// A bit for the ending of each token.
    fileprivate(set) var endings: UInt64

    fileprivate var areSeveral: Bool { endings.nonzeroBitCount > 1 }

    fileprivate init(token: Int) {
        stem = token & ~TokenSequence.endingMask
        endings = 1 << UInt64((token & TokenSequence.endingMask) >> TokenSequence.endingShift)
    }

    /// Returns nil unless the tokens have one stem.
    fileprivate init?(_ tokens: [Int]) {
        guard let first = tokens.first else { return nil }
        self.init(token: first)
        for token in tokens.dropFirst() {
            let other = WordForms(token: token)
            guard other.stem == stem else { return nil }
            endings |= other.endings
        }
    }

    fileprivate func forEachToken(_ body: (Int) -> Void) {
        var rest = endings
        while rest != 0 {
            body(stem | rest.trailingZeroBitCount << TokenSequence.endingShift)
            rest &= rest - 1
        }
    }
}

extension TokenSequence {
    /// The distinct tokens, grouped by their stems.
    var words: [WordForms] {
        var byStem = [IntegerKey: WordForms](minimumCapacity: entries.count)
        for offset in offsets where entries[offset] != Self.gap {
            let forms = WordForms(token: self[offset])
            byStem[IntegerKey(forms.stem), default: forms].endings |= forms.endings
        }
        return Array(byStem.values)
    }
}
