// Texts that differ only in capitalization or final punctuation are one memory. The proposer compares them, because
// the case of letters depends on the Unicode version, which apply must not.

import JSON

extension MemoryOperations {
    private static let respelledBytesMax = 1_000
    private static let spellingCandidates = 50
    private static let spellingWordsMax = 4
    private static let fewCandidates = 4

    /// Returns the text as a current memory with the same details spells it, or else unchanged.
    /// - Parameters:
    ///   - id: A memory to ignore, whose spelling is being corrected.
    ///   - orCorrected: Whether a memory that is no longer current counts too.
    func storedSpelling(
        of input: CreateInput, in namespace: String, except id: String? = nil, orCorrected: Bool = false,
        _ caller: Caller
    ) async throws(OperationError) -> String {
        let text = input.content
        let details = FactDetails(metadata: input.metadata.objectValue ?? JSONObject(), tags: input.tags)
        guard text.utf8.count <= Self.respelledBytesMax, caller.permissions.contains(.read) else { return text }
        // Writes to other namespaces need no commit for this read.
        var scope = RecallQuery(context: text, namespace: namespace)
        scope.reach = .exact
        let reach = RecallReach(scope, readable: caller.readableNamespaces)
        let stamp = try await barrier(caller.consistency, caller)
        guard service.mayHaveTitle(TitleStart(of: text, in: namespace)) else { return text }
        let now = now().text
        return try await read("spelling", caller, after: stamp, reach: reach) { (reader) throws(StoreError) in
            let candidates = try Self.memories(withWordsOf: text, in: namespace, reader, now: now)
            guard !candidates.isEmpty else { return text }
            let key = Self.spellingKey(text)
            var spellings: [String] = []
            for memory in candidates
            where memory.id != id && Self.spellingKey(memory.content) == key {
                let own = FactDetails(memory)
                guard own == details || (orCorrected && own.areOfOneFact(with: details)) else { continue }
                guard DerivedTitle(of: memory.content).matches(memory.title) else { continue }
                if try reader.successors(of: memory, now: now).isEmpty || orCorrected {
                    spellings.append(memory.content)
                }
            }
            return spellings.first { $0 == text } ?? spellings.first ?? text
        }.value
    }

    /// Returns the memories that may have all words of a text. Each word adds to the cost of a search, so the longest
    /// ones are tried first, which few memories share.
    private static func memories(
        withWordsOf text: String, in namespace: String, _ reader: StoreReader, now: String
    ) throws(StoreError) -> [Memory] {
        let words = text.utf8.split(separator: UInt8(ascii: " ")).filter { $0.allSatisfy(ASCII.isLetter) }
        if words.count > spellingWordsMax {
            let longest = words.sorted { $0.count > $1.count }.prefix(spellingWordsMax)
            let query = longest.map { String(decoding: $0, as: UTF8.self).lowercased() }.joined(separator: " ")
            let found = try reader.search(
                SearchQuery(text: query, namespace: namespace, limit: fewCandidates), now: now)
            if found.count < fewCandidates { return found }
        }
        let search = SearchQuery(text: spellingKey(text), namespace: namespace, limit: spellingCandidates)
        return try reader.search(search, now: now)
    }

    /// Punctuation after a space or a slash is kept, because it is part of a command, as in `git add .`.
    private static func spellingKey(_ text: String) -> String {
        let whole = lowercasingProse(WrittenText.trimmed(text))
        guard let last = whole.lastIndex(where: { !".!?;,…。！？".contains($0) }), !" /".contains(whole[last]) else {
            return whole
        }
        return String(whole[...last])
    }

    /// Lowercases capitalized words, except in paths, file names, flags, variables and text between backticks.
    private static func lowercasingProse(_ text: String) -> String {
        var isQuoted = false
        return text.split(separator: " ", omittingEmptySubsequences: false).map { word in
            let isCode =
                isQuoted || word.contains(where: "/\\_`=$%".contains) || word.prefix { !$0.isLetter }.contains("-")
                || zip(word, word.dropFirst()).contains { $0 == "." && $1.isLetter }
            if !word.count(where: { $0 == "`" }).isMultiple(of: 2) { isQuoted.toggle() }
            return isCode || word.dropFirst().contains { $0.isUppercase || $0.isNumber }
                ? String(word) : word.lowercased()
        }.joined(separator: " ")
    }
}
