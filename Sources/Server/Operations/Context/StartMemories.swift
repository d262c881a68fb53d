/// Orders the memories for the start of a conversation, so that new facts do not displace standing preferences.
///
/// Recalls change priorities and `updated_at`. Pins and rules are therefore chosen by their text and `created_at`.
public enum StartMemories {
    /// The memories that are considered by priority, and by age, of the project and also of `global`.
    private static let candidatesMax = 200
    private static let newestMax = 500
    private static let globalShare = 12
    private static let newestShare = 3
    private static let ruleShare = 8
    /// A longer text is a note, which gets no reserved place.
    private static let shortBytesMax = 400
    /// English words that mark a preference or a rule anywhere in a text, and at its start.
    private static let ruleWords: Set<Substring> = [
        "always", "never", "prefer", "prefers", "preferred", "preference", "wants", "likes", "dislikes", "hates",
    ]
    private static let ruleOpenings: Set<Substring> = [
        "ask", "avoid", "do", "don", "no", "use", "write", "keep", "answer", "reply", "when", "before", "please", "i",
    ]

    /// Returns pinned memories, a share each of global ones, the project's newest and its rules, and then the rest.
    public static func of(
        _ project: String, filter: ValueFilter?, on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> [Memory] {
        func current(in namespace: String, isNewestFirst: Bool) async throws(OperationError) -> [Memory] {
            try await operations.current(
                inProject: namespace, offset: 0, limit: isNewestFirst ? newestMax : candidatesMax, filter: filter,
                isNewestFirst: isNewestFirst, caller
            ).value
        }
        let all = try await current(in: project, isNewestFirst: false)
        var candidates = all
        if all.count == candidatesMax {
            for namespace in Set([project, "global"]) {
                candidates += try await current(in: namespace, isNewestFirst: true)
            }
        }
        candidates.sort { ($0.createdAt, $0.id) > ($1.createdAt, $1.id) }
        let global = candidates.filter { $0.namespace == "global" }
        let own = candidates.filter { $0.namespace != "global" }
        var ordered = [Memory]()
        var seen = Set<String>()
        func take(_ count: Int, of memories: [Memory]) {
            let end = ordered.count + count
            for memory in memories where ordered.count < end && seen.insert(memory.id).inserted {
                ordered.append(memory)
            }
        }
        take(candidatesMax, of: (global + own).filter { $0.priority >= RememberCommand.pinnedPriority })
        take(globalShare, of: global.filter(isRule) + global.filter(isShort))
        take(newestShare, of: own.filter(isShort))
        // The last write may have given an old memory a new text.
        let lastWritten = own.filter { $0.namespace == project && isShort($0) }.max { $0.version < $1.version }
        take(1, of: lastWritten.map { [$0] } ?? [])
        take(ruleShare, of: own.filter(isRule))
        take(candidatesMax, of: all.filter { !isRule($0) })
        take(candidatesMax, of: candidates)
        return ordered
    }

    private static func isShort(_ memory: Memory) -> Bool { memory.content.utf8.count <= shortBytesMax }

    private static func isRule(_ memory: Memory) -> Bool {
        guard isShort(memory) else { return false }
        let words = memory.content.lowercased().split { !$0.isLetter }
        return words.contains(where: ruleWords.contains) || words.first.map(ruleOpenings.contains) == true
    }
}
