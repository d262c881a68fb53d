/// The number of rows that contain any phrase of a group, for the groups that reads have counted. A group is a token, a
/// phrase, or the inflected forms of a word.
struct TrackedCounts {
    private struct Group {
        var phrases: [TokenSequence.Phrase]
        var rows: Int

        var heapBytes: Int { phrases.reduce(112) { $0 + 136 + 8 * $1.count } }
    }
    /// These two limits bound the work for each token that is written.
    private static let groupsPerTokenMax = 16
    private static let tokensPerGroupMax = 32
    /// Groups in this many rows are evicted last, because counting them again takes longest.
    private static let commonRowsMin = 1_000

    private var groups: [Int: Group] = [:]
    /// The keys of the groups with a phrase that starts with a token, oldest first.
    private var keysByToken: [Int: [Int]] = [:]
    private(set) var heapBytes = 0

    /// Hashes the phrases regardless of their order, which depends on the form that a query used.
    private static func key(_ phrases: [TokenSequence.Phrase]) -> Int { phrases.reduce(0) { $0 &+ $1.hashValue } }

    func rows(with phrases: [TokenSequence.Phrase]) -> Int? { groups[Self.key(phrases)]?.rows }

    mutating func track(_ phrases: [TokenSequence.Phrase], rows: Int, bytesMax: Int) {
        let key = Self.key(phrases)
        let group = Group(phrases: phrases, rows: rows)
        guard groups[key] == nil, phrases.joined().count <= Self.tokensPerGroupMax else { return }
        insert(group, key: key)
        guard heapBytes > bytesMax else { return }
        let common = groups.filter { $0.value.rows >= Self.commonRowsMin }
        self = TrackedCounts()
        for (key, group) in common where heapBytes + group.heapBytes <= bytesMax / 2 { insert(group, key: key) }
    }

    private mutating func insert(_ group: Group, key: Int) {
        for token in Set(group.phrases.map { $0[0] }) {
            if let keys = keysByToken[token], keys.count >= Self.groupsPerTokenMax { remove(key: keys[0]) }
            keysByToken[token, default: []].append(key)
        }
        groups[key] = group
        heapBytes += group.heapBytes
    }

    private mutating func remove(key: Int) {
        guard let group = groups.removeValue(forKey: key) else { return }
        heapBytes -= group.heapBytes
        for phrase in group.phrases {
            let others = keysByToken[phrase[0], default: []].filter { $0 != key }
            keysByToken[phrase[0]] = others.isEmpty ? nil : others
        }
    }

    mutating func apply(_ edit: TextEdits.Edit) {
        guard !groups.isEmpty else { return }
        var matched: Set<Int> = []
        for offset in edit.text.offsets {
            for key in keysByToken[edit.text[offset]] ?? [] {
                let isMatch = groups[key]?.phrases.contains { edit.text.matchLength(of: $0, at: offset) == $0.count }
                if isMatch == true, matched.insert(key).inserted { groups[key]?.rows += edit.step }
            }
        }
    }
}
