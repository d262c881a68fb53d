/// The texts that one batch of log entries added and removed.
package struct TextEdits: Sendable {
    package struct Edit {
        package var row: Int64
        /// 1 if the row gained the text, and -1 if it lost it.
        package var step: Int
        package var text: TokenSequence
    }

    let bytesMax: Int
    /// The index of the batch's last entry, once the batch is complete.
    package var index: UInt64 = 0
    package private(set) var edits: [Edit] = []
    package private(set) var heapBytes = 128
    /// What the batch adds to the store's totals.
    package private(set) var totals = TextTotals()

    package init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// False once edits may have been left out, because one command can remove any number of rows.
    package var isComplete: Bool { heapBytes <= bytesMax }

    mutating func add(_ step: Int, row: Int64, _ columns: [String], _ segmenter: TextSegmenter) {
        guard isComplete else { return }
        let text = TokenSequence(columns, segmenter)
        edits.append(Edit(row: row, step: step, text: text))
        heapBytes += text.heapBytes
        totals.add(TextTotals(rows: 1, tokens: text.length), times: step)
    }
}
