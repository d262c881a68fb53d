/// Recognises the turns of a conversation by the rows around them.
extension StoreReader {
    /// The number of rows on each side of a row that show whether it is in a conversation.
    private static let surroundingRows = 5

    /// Whether a row has a speaker who takes turns with another in the rows stored around it.
    func isTurn(_ row: Int64?, _ view: RecallView, _ filter: RowFilter) throws(StoreError) -> Bool {
        guard let row, let own = try speaker(of: row) else { return false }
        func rows(by step: @escaping (RowDirectory.Packed) -> Int64) -> [Int64] {
            Array(sequence(first: row) { view.directory.packed($0).map(step) }.dropFirst().prefix(Self.surroundingRows))
        }
        var speakers: [String?] = [own]
        for other in rows(by: \.previous) + rows(by: \.next)
        where view.directory.packed(other).map(filter.passes) == true {
            speakers.append(try speaker(of: other))
            if ConversationTurns.participants(among: speakers).contains(own) { return true }
        }
        return false
    }

    private func speaker(of row: Int64) throws(StoreError) -> String? {
        try memoryIfPresent(row: row).flatMap { ConversationTurns.soleSpeaker(of: $0.content) }
    }
}
