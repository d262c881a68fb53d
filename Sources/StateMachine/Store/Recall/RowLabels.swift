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
    /// The words of one slice in a dense chunk. They fill a cache line.
    private static let denseSliceWords = 8
    private static let chunkRows = 64 * denseSliceWords
    /// A chunk is compacted when a removal leaves it this many rows or fewer.
    private static let compactedRowsMax = 32

    private var chunks: [Chunk] = []
    /// The last log index at which a row lost a label. Lookups are not valid for earlier snapshots.
    var validFrom: UInt64 = 0

    var heapBytes: Int { chunks.reduce(0) { $0 + MemoryLayout<Chunk>.stride + 8 * $1.words.capacity } }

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
        while chunks.count <= number { chunks.append(Chunk()) }
        chunks[number].add(labels, at: offset)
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
        guard row >= 0, number < chunks.count else { return }
        if chunks[number].removeLabels(at: offset, except: kept) { validFrom = max(validFrom, index) }
    }

    // MARK: lookups

    /// Returns the rows that may satisfy all choices in ascending order, or nil if there are more than `countMax`.
    func rows(satisfying choices: [Choice], countMax: Int) -> [Int64]? {
        var found: [Int64] = []
        for (number, chunk) in chunks.enumerated() where !chunk.words.isEmpty {
            let sliceWords = chunk.sliceWords
            for word in 0..<sliceWords {
                var rows = chunk.words[Self.existing * sliceWords + word]
                for choice in choices where rows != 0 {
                    rows = choice.reduce(0) { any, label in
                        any | label.reduce(rows) { $0 == 0 ? 0 : $0 & chunk.words[$1 * sliceWords + word] }
                    }
                }
                guard found.count + rows.nonzeroBitCount <= countMax else { return nil }
                while rows != 0 {
                    found.append(
                        Int64(number * Self.chunkRows + chunk.offset(at: word * 64 + rows.trailingZeroBitCount)))
                    rows &= rows - 1
                }
            }
        }
        return found
    }
}

extension RowLabels {
    /// The filters of consecutive row numbers. A dense chunk has a position in its slices for each of them. The slices
    /// of any other chunk are one word long, so that a few remaining rows do not keep the memory of all.
    private struct Chunk {
        /// Empty if the chunk has no rows.
        private(set) var words: [UInt64] = []
        /// The offset of the row at each position in ascending order, or nil if the chunk is dense.
        private var offsets: [UInt16]? = []

        var sliceWords: Int { offsets == nil ? RowLabels.denseSliceWords : 1 }

        func offset(at position: Int) -> Int { offsets.map { Int($0[position]) } ?? position }

        private func position(of offset: Int) -> Int? {
            guard let offsets else { return offset }
            return offsets.lastIndex(of: UInt16(offset))
        }

        mutating func add(_ labels: Label, at offset: Int) {
            if words.isEmpty { words = Array(repeating: 0, count: RowLabels.sliceCount) }
            let position = position(of: offset) ?? addPosition(for: offset)
            let sliceWords = sliceWords
            words.withUnsafeMutableBufferPointer { words in
                for slice in labels { words[slice * sliceWords + position / 64] |= 1 << (position % 64) }
            }
        }

        private mutating func addPosition(for offset: Int) -> Int {
            guard let position = offsets?.count, position < 64, offsets?.last ?? 0 <= offset else {
                rearrange(offsets: nil)
                return offset
            }
            offsets?.append(UInt16(offset))
            return position
        }

        /// Returns whether the row has lost a label.
        mutating func removeLabels(at offset: Int, except kept: Label) -> Bool {
            guard let position = position(of: offset) else { return false }
            let sliceWords = sliceWords
            let bit: UInt64 = 1 << (position % 64)
            func word(_ slice: Int) -> Int { slice * sliceWords + position / 64 }
            guard words[word(RowLabels.existing)] & bit != 0 else { return false }
            var hasLostLabel = false
            for slice in 0..<RowLabels.sliceCount where words[word(slice)] & bit != 0 && !kept.contains(slice) {
                words[word(slice)] &= ~bit
                hasLostLabel = true
            }
            if hasLostLabel { compactIfSparse() }
            return hasLostLabel
        }

        private mutating func compactIfSparse() {
            let existing = words[(RowLabels.existing * sliceWords)...].prefix(sliceWords)
            let rowCount = existing.reduce(0) { $0 + $1.nonzeroBitCount }
            if rowCount == 0 {
                self = Chunk()
            } else if offsets == nil, rowCount <= RowLabels.compactedRowsMax {
                var remaining: [UInt16] = []
                eachOffset(in: RowLabels.existing) { remaining.append(UInt16($0)) }
                rearrange(offsets: remaining)
            }
        }

        /// - Parameter offsets: must include those of all rows.
        private mutating func rearrange(offsets: [UInt16]?) {
            var chunk = Chunk()
            chunk.offsets = offsets
            let sliceWords = chunk.sliceWords
            chunk.words = Array(repeating: 0, count: RowLabels.sliceCount * sliceWords)
            for slice in 0..<RowLabels.sliceCount {
                eachOffset(in: slice) { offset in
                    guard let position = chunk.position(of: offset) else { return }
                    chunk.words[slice * sliceWords + position / 64] |= 1 << (position % 64)
                }
            }
            self = chunk
        }

        /// Calls `body` with the offset of every row whose bit is set in a slice, in ascending order.
        private func eachOffset(in slice: Int, _ body: (Int) -> Void) {
            for word in 0..<sliceWords {
                var bits = words[slice * sliceWords + word]
                while bits != 0 {
                    body(offset(at: word * 64 + bits.trailingZeroBitCount))
                    bits &= bits - 1
                }
            }
        }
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
