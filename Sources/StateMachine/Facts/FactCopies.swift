/// Finds the memories that state one fact on several occasions: they have its text, a title that is derived from that,
/// and details that differ at most in a ticket or the like.
extension ApplyContext {
    static let factIndexes = ["CREATE INDEX archive_title ON archive (namespace, title)", Database.firstTitleIndex]
    /// The most copies that one correction supersedes. The response names others that are still current.
    private static let copiesMax = 1_000
    /// The most memories with one text that a `remember` compares, beyond those with exactly its details.
    private static let candidatesMax = 256

    /// Returns the other current memories of a fact that the caller may supersede together with this one.
    func currentCopies(of id: String, at: String) throws(StoreError) -> [Memory] {
        guard meta.has(.correctionReachesCopies), let old = try memory(id: id)?.memory else { return [] }
        let decision = try evaluate(superseding: old)
        let details = FactDetails(old)
        var copies: [Memory] = []
        let start = DerivedTitles.start(of: old.title, content: old.content)
        for other in try ids(in: "memories", old.namespace, titled: start, content: old.content, limit: -1)
        where copies.count < Self.copiesMax && !other.hasSameBytes(as: id) {
            guard let copy = try visibleMemory(id: other)?.memory, FactDetails(copy).areOfOneFact(with: details),
                try !isExpired(copy, at: at), try successors(of: copy, at: at).isEmpty,
                try [.allow, decision].contains(evaluate(superseding: copy))
            else { continue }
            copies.append(copy)
        }
        return copies
    }

    /// Returns a memory that had the fact of a store and has been corrected or edited, even if it was forgotten since.
    func correctedCopy(of store: StoreCommand) throws(StoreError) -> Memory? {
        let details = FactDetails(store.memory(version: 0))
        for id in try candidates(for: store, in: "memories") {
            guard let copy = try visibleMemory(id: id)?.memory, FactDetails(copy).areOfOneFact(with: details) else {
                continue
            }
            if try !successors(of: copy, at: store.at).isEmpty { return copy }
        }
        for id in try candidates(for: store, in: "archive") {
            guard let copy = try archivedRow(id), copy.reason != ArchiveInfo.expiredReason, try canSee(copy.memory),
                FactDetails(copy.memory).areOfOneFact(with: details)
            else { continue }
            if try !SuccessorChains.positionsOfTargets(among: [id], database).isEmpty { return copy.memory }
        }
        return try editedMemory(store.title + store.titleSuffix(statedAt: nil), in: store.namespace)
    }

    /// Finds the memory of a fact that was stated at a date, whether or not it is still current.
    ///
    /// The hash in its title may be that of another spelling of the date, so the date itself is compared.
    func lookUp(_ store: StoreCommand, statedAt date: String) throws(StoreError) -> (known: Memory?, freeTitle: String?)
    {
        let details = FactDetails(store.memory(version: 0))
        for id in try candidates(for: store, in: "memories") {
            guard let known = try visibleMemory(id: id)?.memory, FactDetails(known) == details,
                Timestamp.parse(known.createdAt) == Timestamp.parse(date), try !isExpired(known, at: store.at)
            else { continue }
            return (known, nil)
        }
        let title = store.title + store.titleSuffix(statedAt: date)
        if let edited = try editedMemory(title, in: store.namespace) { return (edited, nil) }
        return (nil, try unusedTitle(title, in: store.namespace, for: store.id, at: store.at))
    }

    private func editedMemory(_ firstTitle: String, in namespace: String) throws(StoreError) -> Memory? {
        guard let id = try database.id(firstTitled: firstTitle, in: namespace) else { return nil }
        return try visibleMemory(id: id)?.memory
    }

    private func candidates(for store: StoreCommand, in table: String) throws(StoreError) -> [String] {
        let suffix = store.titleSuffix(statedAt: entry.options.intent?.statedAt)
        var found: [String] = []
        for title in suffix.isEmpty ? [store.title] : [store.title + suffix, store.title] {
            found += try ids(
                in: table, store.namespace, titled: title, content: store.content, limit: Self.candidatesMax)
        }
        return found
    }

    /// The range has the title, and the title with any suffix that begins with ` #` or ` (`.
    private func ids(
        in table: String, _ namespace: String, titled title: String, content: String, limit: Int
    ) throws(StoreError) -> [String] {
        try rows(
            """
            SELECT id FROM \(table) INDEXED BY \(table)_title WHERE namespace = ?1 AND title >= ?2
            AND title < ?2 || ' )' AND content = ?3 ORDER BY title, id LIMIT ?4
            """, [.text(namespace), .text(title), .text(content), .count(limit)]
        ) { $0.text(0) }
    }
}
