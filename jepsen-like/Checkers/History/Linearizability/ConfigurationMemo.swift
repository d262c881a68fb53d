/// A cache of the configurations that a linearizability search has visited, so that none is explored twice.
///
/// A configuration consists of a key (the set of linearized completed operations, and the state) and the number of
/// spent indeterminate operations of each kind. One that has spent at least as many of every kind as another with the
/// same key is dominated by it, so it counts as visited.
///
/// All data is stored in two flat arrays, so that the memory use is known. Keys are compared in full, not only by hash.
struct ConfigurationMemo {
    /// An entry consists of four header words (next entry in the bucket, hash, key length, counts length), the key and
    /// the counts.
    private static let headerLength = 4
    private var words: [UInt32] = [0]
    /// The offset of each bucket's first entry in `words`; 0 for an empty bucket.
    private var buckets = [UInt32](repeating: 0, count: 256)
    private var entryCount = 0
    /// The number of comparisons between configurations with the same key.
    private(set) var comparisonCount = 0

    /// Whether the cache is about to exceed `bytesMax`. Check this before inserting, because growth doubles the
    /// storage.
    func isFull(bytesMax: Int) -> Bool {
        words.capacity - words.count < 4_096 && (words.capacity * 2 + buckets.capacity) * 4 > bytesMax
    }

    /// - Parameter spent: the counts of spent operations, without trailing zeros.
    /// - Returns: false if this configuration, or one that dominates it, is already cached.
    mutating func insert(key: [UInt32], spent: [UInt32]) -> Bool {
        let hash = ConfigurationMemo.hash(key)
        let bucket = Int(hash) & (buckets.count - 1)
        var previous = 0
        var entry = Int(buckets[bucket])
        while entry != 0 {
            let next = Int(words[entry])
            if words[entry + 1] == hash, hasKey(entry, key) {
                comparisonCount += 1
                switch compare(entry, spent) {
                case .better: return false
                case .worse:
                    // The new configuration dominates this entry, so unlink the entry.
                    if previous == 0 { buckets[bucket] = UInt32(next) } else { words[previous] = UInt32(next) }
                    entryCount -= 1
                    entry = next
                    continue
                case .different: break
                }
            }
            previous = entry
            entry = next
        }
        append(key, spent, hash, bucket)
        return true
    }

    private enum Comparison { case better, worse, different }

    private func hasKey(_ entry: Int, _ key: [UInt32]) -> Bool {
        guard Int(words[entry + 2]) == key.count else { return false }
        let start = entry + ConfigurationMemo.headerLength
        for offset in key.indices where words[start + offset] != key[offset] { return false }
        return true
    }

    /// Compares an entry's counts with `spent`. An entry with equal counts is `better`.
    private func compare(_ entry: Int, _ spent: [UInt32]) -> Comparison {
        let count = Int(words[entry + 3])
        let start = entry + ConfigurationMemo.headerLength + Int(words[entry + 2])
        var isBetter = count <= spent.count
        var isWorse = spent.count <= count
        for offset in 0..<min(count, spent.count) where isBetter || isWorse {
            let there = words[start + offset]
            if there > spent[offset] { isBetter = false }
            if there < spent[offset] { isWorse = false }
        }
        return isBetter ? .better : isWorse ? .worse : .different
    }

    private mutating func append(_ key: [UInt32], _ spent: [UInt32], _ hash: UInt32, _ bucket: Int) {
        let entry = UInt32(words.count)
        words.append(buckets[bucket])
        words.append(hash)
        words.append(UInt32(key.count))
        words.append(UInt32(spent.count))
        words.append(contentsOf: key)
        words.append(contentsOf: spent)
        buckets[bucket] = entry
        entryCount += 1
        if entryCount > buckets.count { grow() }
    }

    private mutating func grow() {
        var larger = [UInt32](repeating: 0, count: buckets.count * 4)
        for first in buckets {
            var entry = Int(first)
            while entry != 0 {
                let next = Int(words[entry])
                let bucket = Int(words[entry + 1]) & (larger.count - 1)
                words[entry] = larger[bucket]
                larger[bucket] = UInt32(entry)
                entry = next
            }
        }
        buckets = larger
    }

    private static func hash(_ key: [UInt32]) -> UInt32 {
        var hash: UInt64 = 0x9e37_79b9_7f4a_7c15
        for word in key {
            hash = (hash ^ UInt64(word)) &* 0xff51_afd7_ed55_8ccd
            hash ^= hash >> 32
        }
        return UInt32(truncatingIfNeeded: hash)
    }
}
