/// The rows that contain a token, with its frequency in each, in ascending order.
struct PostingList: Sendable {
    /// Longer lists are not kept, because each write of their token would move too many entries.
    static let rowsMax = 8_192
    private static let frequencyBits: Int64 = 24
    private static let frequencyMask: Int64 = 1 << frequencyBits - 1

    private var entries: [Int64]

    init(descending postings: [(row: Int64, frequency: Int)]) { entries = postings.reversed().map(Self.entry) }

    var count: Int { entries.count }
    var heapBytes: Int { 80 + 8 * entries.capacity }

    private static func entry(row: Int64, frequency: Int) -> Int64 {
        row << frequencyBits | min(Int64(frequency), frequencyMask)
    }

    /// Adds or removes the row of an edit, if its text contains the token.
    /// - Parameter factor: -1 takes the edit back.
    mutating func apply(_ edit: TextEdits.Edit, token: Int, times factor: Int = 1) {
        let frequency = edit.text.offsets.count { edit.text[$0] == token }
        if frequency > 0 { set(edit.step * factor > 0 ? frequency : 0, of: edit.row) }
    }

    fileprivate mutating func set(_ frequency: Int, of row: Int64) {
        let position = entries.partitionPoint { $0 >> Self.frequencyBits < row }
        if position < count, entries[position] >> Self.frequencyBits == row { entries.remove(at: position) }
        if frequency > 0 { entries.insert(Self.entry(row: row, frequency: frequency), at: position) }
    }

    /// Calls `body` for each row of any list, from the highest down, until it returns false.
    /// - Parameter body: receives the row, and the sum of its frequencies in each group.
    static func merge(
        _ groups: [[PostingList]], _ body: (_ row: Int64, _ occurrences: [Int]) throws(StoreError) -> Bool
    ) throws(StoreError) {
        // In one array, each list is preceded by an entry for row 0, which does not exist.
        var entries: [Int64] = []
        var cursors: [(group: Int, position: Int)] = []
        for (group, lists) in groups.enumerated() {
            for list in lists {
                entries.append(0)
                entries += list.entries
                cursors.append((group, entries.count - 1))
            }
        }
        var occurrences = groups.map { _ in 0 }
        while true {
            let row = cursors.reduce(0) { max($0, entries[$1.position]) } >> frequencyBits
            guard row > 0 else { return }
            for group in occurrences.indices { occurrences[group] = 0 }
            for index in cursors.indices where entries[cursors[index].position] >> frequencyBits == row {
                occurrences[cursors[index].group] += Int(entries[cursors[index].position] & frequencyMask)
                cursors[index].position -= 1
            }
            guard try body(row, occurrences) else { return }
        }
    }
}

/// The posting lists of the tokens that recalls have looked up. Any of them may be evicted, and a list is dropped
/// with its last row.
struct PostingLists {
    private var lists: [IntegerKey: PostingList] = [:]
    private(set) var heapBytes = 0
    /// Tokens are divided into 16 groups by their hashes, which are evicted in turn.
    private var nextEvicted: UInt64 = 0

    subscript(token: Int) -> PostingList? { lists[IntegerKey(token)] }

    mutating func insert(_ list: PostingList, token: Int, bytesMax: Int) {
        heapBytes += list.heapBytes - (lists.updateValue(list, forKey: IntegerKey(token))?.heapBytes ?? 0)
        evict(beyond: bytesMax)
    }

    mutating func apply(_ edit: TextEdits.Edit, bytesMax: Int) {
        guard !lists.isEmpty else { return }
        let tokens = edit.text.offsets.lazy.map { (IntegerKey(edit.text[$0]), 1) }
        for (token, frequency) in Dictionary(tokens, uniquingKeysWith: +) {
            guard var list = lists.removeValue(forKey: token) else { continue }
            heapBytes -= list.heapBytes
            list.set(edit.step > 0 ? frequency : 0, of: edit.row)
            guard (1...PostingList.rowsMax).contains(list.count) else { continue }
            heapBytes += list.heapBytes
            lists[token] = list
        }
        evict(beyond: bytesMax)
    }

    /// Evicting in the dictionary's own order would crowd the remaining keys into adjacent buckets, and slow lookups.
    private mutating func evict(beyond bytesMax: Int) {
        guard heapBytes > bytesMax else { return }
        while heapBytes > bytesMax / 8 * 7 {
            for token in lists.keys.filter({ $0.value >> 60 == nextEvicted }) {
                heapBytes -= lists.removeValue(forKey: token)?.heapBytes ?? 0
            }
            nextEvicted = (nextEvicted + 1) % 16
        }
    }
}
