// Texts that differ only in case or final punctuation are one memory. The proposer compares them, because the case of
// letters depends on the Unicode version, which apply must not.

extension MemoryOperations {
    private static let respelledBytesMax = 1_000
    private static let spellingCandidates = 50

    /// Returns the text as a current memory of the namespace spells it, or else unchanged.
    /// - Parameter id: A memory to ignore, whose spelling is being corrected.
    func storedSpelling(
        of text: String, in namespace: String, except id: String? = nil, _ caller: Caller
    ) async throws(OperationError) -> String {
        guard text.utf8.count <= Self.respelledBytesMax, caller.permissions.contains(.read) else { return text }
        let key = Self.spellingKey(text)
        let search = SearchQuery(text: key, namespace: namespace, limit: Self.spellingCandidates)
        return try await query("search", caller) { (reader, now) throws(StoreError) in
            var spellings: [String] = []
            for memory in try reader.search(search, now: now.text)
            where memory.id != id && Self.spellingKey(memory.content) == key && DerivedTitle.isTitle(of: memory) {
                if try reader.successor(of: memory, now: now.text) == nil { spellings.append(memory.content) }
            }
            return spellings.first { $0 == text } ?? spellings.first ?? text
        }.value
    }

    /// Punctuation after a space or a slash is kept, because it is part of a command, as in `git add .`.
    private static func spellingKey(_ text: String) -> String {
        let whole = WrittenText.trimmed(text).lowercased()
        guard let last = whole.lastIndex(where: { !".!?;,…。！？".contains($0) }), !" /".contains(whole[last]) else {
            return whole
        }
        return String(whole[...last])
    }
}
