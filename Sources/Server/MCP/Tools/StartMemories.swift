import Operations

/// Orders the memories for the start of a conversation, so that new facts do not displace standing preferences.
enum StartMemories {
    /// The memories that are considered, of the project and also of `global`.
    private static let candidatesMax = 200
    private static let globalShare = 12
    private static let newestShare = 3
    private static let ruleShare = 4
    /// A longer text is a note, which gets no reserved place.
    private static let shortBytesMax = 400
    /// English words that mark a preference or a rule anywhere in a text, and at its start.
    private static let ruleWords: Set<Substring> = [
        "always", "never", "prefer", "prefers", "preferred", "preference", "wants", "likes", "dislikes", "hates",
    ]
    private static let ruleOpenings: Set<Substring> = [
        "ask", "avoid", "do", "don", "no", "use", "write", "keep", "answer", "reply", "when", "before", "please", "i",
    ]

    /// Returns pinned memories, then a share each of global ones, the project's first ones and its rules, then the rest.
    static func of(_ project: String, _ call: ToolCall) async throws -> [Memory] {
        func current(in namespace: String) async throws -> [Memory] {
            try await call.operations.current(
                inProject: namespace, offset: 0, limit: candidatesMax, filter: call.filter(), call.caller
            ).value
        }
        let all = try await current(in: project)
        let global =
            all.count < candidatesMax ? all.filter { $0.namespace == "global" } : try await current(in: "global")
        let own = all.filter { $0.namespace != "global" }
        var (ordered, seen) = ([Memory](), Set<String>())
        func take(_ count: Int, of memories: [Memory]) {
            let end = ordered.count + count
            for memory in memories where ordered.count < end && seen.insert(memory.id).inserted {
                ordered.append(memory)
            }
        }
        take(candidatesMax, of: (global + own).filter { $0.priority >= RememberCommand.pinnedPriority })
        take(globalShare, of: global.filter(isRule) + global.filter { $0.content.utf8.count <= shortBytesMax })
        take(newestShare, of: own)
        take(ruleShare, of: own.filter(isRule))
        take(candidatesMax, of: all)
        return ordered
    }

    private static func isRule(_ memory: Memory) -> Bool {
        guard memory.content.utf8.count <= shortBytesMax else { return false }
        let words = memory.content.lowercased().split { !$0.isLetter }
        return words.contains(where: ruleWords.contains) || words.first.map(ruleOpenings.contains) == true
    }
}
