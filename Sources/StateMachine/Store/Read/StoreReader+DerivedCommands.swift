// The commands in which a node proposes what it has computed from stored texts.

extension Command {
    /// Whether the command holds vectors or hashes of stored texts, or a response that may quote one.
    public var isDerivedFromText: Bool {
        switch self {
        case .setVectors, .setPassages, .setRecordPassages: true
        case .recordProgress(let progress): progress.peers.contains { $0.deadLetters.contains(where: \.isRejection) }
        default: false
        }
    }
}

extension StoreReader {
    /// Returns a command that `isDerivedFromText` without the parts whose text has been replaced, removed or erased.
    public func withoutRemovedTexts(_ command: Command) throws(StoreError) -> Command {
        switch command {
        case .setVectors(var body):
            body.items = try body.items.keeping { item throws(StoreError) in try has(item.entry.text, id: item.id) }
            return .setVectors(body)
        case .setPassages(var body):
            body.items = try body.items.keeping { item throws(StoreError) in try has(item.text, id: item.id) }
            return .setPassages(body)
        case .setRecordPassages(var body):
            body.items = try body.items.keeping { item throws(StoreError) in try hasRecordText(version: item.version) }
            return .setRecordPassages(body)
        case .recordProgress(var body):
            for index in body.peers.indices {
                body.peers[index].deadLetters = try body.peers[index].deadLetters.map(database.withoutErasedText)
            }
            return .recordProgress(body)
        default:
            return command
        }
    }

    private func has(_ text: TextDigest, id: String) throws(StoreError) -> Bool {
        let sql = "SELECT title, content FROM memories WHERE \(QueryParts.hasID("?1"))"
        return try database.row(sql, [.text(id)]) { TextDigest(title: $0.text(0), content: $0.text(1)) } == text
    }

    private func hasRecordText(version: Int64) throws(StoreError) -> Bool {
        try database.row("SELECT 1 FROM record_texts WHERE version = ?1", [.integer(version)]) { _ in true } != nil
    }
}

extension Array {
    /// Like `filter`, which cannot keep the type of an error.
    fileprivate func keeping(_ isKept: (Element) throws(StoreError) -> Bool) throws(StoreError) -> [Element] {
        var kept: [Element] = []
        for element in self where try isKept(element) { kept.append(element) }
        return kept
    }
}
