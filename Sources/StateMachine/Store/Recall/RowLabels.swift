/// Finds the few rows that have a tag, author, namespace or scope, so that writes need no SQL index for them.
///
/// Every row has a Bloom filter of its labels. The filters are stored transposed: a slice holds one bit of the filters
/// of consecutive rows, so a lookup rules out 64 rows with a word or two. It may return a row that lacks a label, and
/// SQL checks every row again. It never omits a row that has the label.
struct RowLabels {
    /// The slices in which a row with some property has its bit set. `+` requires two properties.
    typealias Label = [Int]
    /// Alternatives, of which a row must have at least one.
    typealias Choice = [Label]

    private static let sliceCount = 256
    private static let slicesPerLabel = 5
    /// The first slices are exact: one for each `RowScope`, and one for the rows that exist.
    private static let existing = Int(RowScope.other) + 1
    /// The words of one slice in a chunk. They fill a cache line.
    private static let sliceWords = 8
    private static let chunkRows = 64 * sliceWords

    /// A chunk without rows is empty.
    private var chunks: [[UInt64]] = []
    /// The last log index at which a row lost a label. Lookups are not valid for earlier snapshots.
    var validFrom: UInt64 = 0

    // MARK: labels

    static func scope(_ name: String) -> Label { [Int(RowScope.number(name))] }
    static func tag(_ tag: String) -> Label { label("t", ComposedText.of(tag).utf8) }
    static func namespace(_ name: String) -> Label { label("n", name.utf8) }
    static func subtree(_ root: String) -> Choice { [namespace(root), label("b", root.utf8)] }

    /// All processes of an author share one label.
    static func author(_ id: String) -> Label {
        id.withRawBytes { bytes in
            let suffix = bytes.indices.first {
                bytes[$0] == UInt8(ascii: ":") && bytes[$0...].starts(with: ":pid-".utf8)
            }
            return label("a", bytes[..<(suffix ?? bytes.endIndex)])
        }
    }

    /// Returns the labels that every row of a namespace has.
    static func labels(inNamespace name: String) -> Label {
        var all = [existing] + namespace(name)
        let bytes = name.utf8
        for end in bytes.indices where bytes[end] == UInt8(ascii: "/") { all += label("b", bytes[..<end]) }
        return all
    }

    /// Appends the other labels of a row.
    static func addOwnLabels(of row: RowAttributes, to all: inout Label) {
        if let id = row.author { all += author(id) }
        all.append(Int(row.scope))
        for name in row.tags { all += tag(name) }
    }

    private static func label(_ kind: Unicode.Scalar, _ text: some Sequence<UInt8>) -> Label {
        var hash = UInt64(kind.value) &* 0xcbf2_9ce4_8422_2325
        for byte in text { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
        return (0..<slicesPerLabel).map { _ in
            hash = (hash ^ (hash >> 32)) &* 0x9e37_79b9_7f4a_7c15
            return existing + 1 + Int(hash >> 40) % (sliceCount - existing - 1)
        }
    }

    // MARK: changes

    /// Gives a row further labels.
    mutating func add(_ labels: Label, to row: Int64) {
        guard row >= 0 else { return }
        let (number, offset) = Int(row).quotientAndRemainder(dividingBy: Self.chunkRows)
        while chunks.count <= number { chunks.append([]) }
        if chunks[number].isEmpty { chunks[number] = Array(repeating: 0, count: Self.sliceCount * Self.sliceWords) }
        chunks[number].withUnsafeMutableBufferPointer { words in
            for slice in labels { words[slice * Self.sliceWords + offset / 64] |= 1 << (offset % 64) }
        }
    }

    /// Replaces a row's labels.
    /// - Parameter attributes: nil if the row was removed.
    mutating func set(_ row: Int64, _ attributes: RowAttributes?, at index: UInt64) {
        guard let attributes else { return removeLabels(of: row, except: [], at: index) }
        var labels = Self.labels(inNamespace: attributes.namespace)
        Self.addOwnLabels(of: attributes, to: &labels)
        removeLabels(of: row, except: labels, at: index)
        add(labels, to: row)
    }

    private mutating func removeLabels(of row: Int64, except kept: Label, at index: UInt64) {
        let (number, offset) = Int(row).quotientAndRemainder(dividingBy: Self.chunkRows)
        guard row >= 0, number < chunks.count, !chunks[number].isEmpty else { return }
        let bit: UInt64 = 1 << (offset % 64)
        func word(_ slice: Int) -> Int { slice * Self.sliceWords + offset / 64 }
        guard chunks[number][word(Self.existing)] & bit != 0 else { return }
        var chunk = exchange(&chunks[number], with: [])
        for slice in 0..<Self.sliceCount where chunk[word(slice)] & bit != 0 && !kept.contains(slice) {
            chunk[word(slice)] &= ~bit
            validFrom = max(validFrom, index)
        }
        let hasRows = chunk[(Self.existing * Self.sliceWords)...].prefix(Self.sliceWords).contains { $0 != 0 }
        if hasRows { chunks[number] = chunk }
    }

    // MARK: lookups

    /// Returns the rows that may satisfy all choices in ascending order, or nil if there are more than `countMax`.
    func rows(satisfying choices: [Choice], countMax: Int) -> [Int64]? {
        var found: [Int64] = []
        for (number, chunk) in chunks.enumerated() where !chunk.isEmpty {
            for word in 0..<Self.sliceWords {
                var rows = chunk[Self.existing * Self.sliceWords + word]
                for choice in choices where rows != 0 {
                    rows = choice.reduce(0) { any, label in
                        any | label.reduce(rows) { $0 == 0 ? 0 : $0 & chunk[$1 * Self.sliceWords + word] }
                    }
                }
                guard found.count + rows.nonzeroBitCount <= countMax else { return nil }
                while rows != 0 {
                    found.append(Int64(number * Self.chunkRows + word * 64 + rows.trailingZeroBitCount))
                    rows &= rows - 1
                }
            }
        }
        return found
    }
}

extension NamespaceSet {
    /// The labels of which every row in the set has one.
    var labels: RowLabels.Choice { names.map(RowLabels.namespace) + roots.flatMap(RowLabels.subtree) }
}

extension Visibility {
    /// The labels of which every visible row has one.
    var labels: RowLabels.Choice {
        [RowLabels.scope("collective"), RowLabels.namespace(own)]
            + shared.flatMap { scope, root in RowLabels.subtree(root).map { RowLabels.scope(scope) + $0 } }
    }
}
