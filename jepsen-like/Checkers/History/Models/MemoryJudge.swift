import JSON

/// Checks that searches return the memories that exist, and only those.
///
/// Functions:
/// - `store` with `{"title", "content", "word"}` → `{"id", "version"}`. `word` occurs in the content of this memory and
///   of no other. Each title is used once.
/// - `update` with `{"id", "content", "word"?}` → `{"version"}`. Without `word`, the new content has no unique word.
/// - `delete` with the id.
/// - `get` with the id → the content, or `null`. The register checker verifies the content.
/// - `search` and `recall` with `{"query", "expects"?: [id], "only"?: true}` → `[id]`. `expects` lists memories that
///   must be found although the query is not their word, such as the only memory that matches a filter. `only` means
///   that no other memory matches the filter.
///
/// An `update` or `delete` that failed with a 404 `error` reported the memory as missing. Only `delete` removes a
/// memory.
///
/// A memory must be found by its word if its last change was acknowledged before the search was invoked and no later
/// operation may have changed or deleted it. A `search` must then not find it by another word. A memory must not be
/// returned after its deletion was acknowledged, or reported as missing if it was never deleted. Only stored memories
/// may be returned. Nothing is required of a memory that may be changing concurrently.
public enum MemoryJudge {
    /// Checks every search and lookup among the calls, given in invocation order.
    public static func judge(_ calls: [Call]) -> Judgement {
        var result = Judgement("memories")
        var memories = MemoryShelf(calls)
        let searches = calls.filter { ["search", "recall"].contains($0.function) && $0.outcome == .ok }
        var (required, returned, afterDeletion) = (0, 0, 0)
        for search in searches {
            guard let found = search.output.arrayValue else {
                result.violated("a search did not return a list", by: [search])
                continue
            }
            returned += found.count
            let ids = Set(found)
            for id in ids {
                judgeReturned(id, search, memories, &result)
                guard let change = memories.contradiction(id, search) else { continue }
                result.violated(
                    "memory \(id.text) was found by a word that it does not contain", by: [change, search])
            }
            if search.input["only"] == true, !ids.isSubset(of: search.input["expects"]?.arrayValue ?? []) {
                result.violated("a search returned a memory that does not match its filter", by: [search])
            }
            for id in memories.required(search) {
                required += 1
                if ids.contains(id) { continue }
                result.violated(
                    "memory \(id.text) was not found, though its last change was acknowledged before the search",
                    by: (memories.changes[id]?.filter { $0.invoked < search.completed } ?? []) + [search])
            }
            if let first = memories.firstDeletion, first < search.invoked { afterDeletion += 1 }
        }
        judgeStrangers(searches, &memories, &result)
        for call in calls { judgeSingle(call, memories, &result) }
        result.need(memories.acknowledgedStores, "acknowledged store")
        result.need(searches.count, "successful search")
        result.need(required, "memory that a search had to find")
        result.fact("stores", memories.acknowledgedStores)
        result.fact("searches", searches.count)
        result.fact("searches_after_a_deletion", afterDeletion)
        result.fact("ids_required", required)
        result.fact("ids_returned", returned)
        return result
    }

    /// Checks the response to an operation that addresses one memory by id.
    private static func judgeSingle(_ call: Call, _ memories: MemoryShelf, _ result: inout Judgement) {
        guard let id = MemoryShelf.id(of: call) else { return }
        switch (call.function, call.outcome) {
        case ("get", .ok):
            if !call.output.isNull { judgeReturned(id, call, memories, &result) }
        case ("update", .fail), ("delete", .fail):
            // A write tests for the memory at its own position in the log, so its 404 is as binding as a read.
            if call.error?.hasPrefix("404") == true { judgeMissing(id, call, memories, &result) }
        default: break
        }
    }

    private static func judgeReturned(
        _ id: JSONValue, _ search: Call, _ memories: MemoryShelf, _ result: inout Judgement
    ) {
        guard let changes = memories.changes[id] else { return }
        let stores = changes.filter { $0.function == "store" }
        if !stores.isEmpty, stores.allSatisfy({ $0.invoked > search.completed }) {
            result.violated("memory \(id.text) was returned before it was stored", by: [search, stores[0]])
        }
        let deletion = changes.first {
            $0.function == "delete" && $0.outcome == .ok && $0.completed < search.invoked
        }
        guard let deletion else { return }
        // The id may have been stored again, after the deletion or concurrently with it.
        if stores.contains(where: { $0.completed > deletion.invoked && $0.invoked < search.completed }) { return }
        result.violated(
            "memory \(id.text) was returned after its deletion was acknowledged", by: [deletion, search])
    }

    private static func judgeMissing(
        _ id: JSONValue, _ refused: Call, _ memories: MemoryShelf, _ result: inout Judgement
    ) {
        let changes = memories.changes[id] ?? []
        let store = changes.first { $0.function == "store" && $0.completed < refused.invoked }
        let mayBeGone = changes.contains { $0.function == "delete" && $0.invoked < refused.completed }
        guard let store, !mayBeGone else { return }
        result.violated(
            "memory \(id.text) was reported missing, but it was stored and never deleted", by: [store, refused])
    }

    /// Checks that each returned id without an acknowledged store can be attributed to a separate indeterminate store.
    private static func judgeStrangers(
        _ searches: [Call], _ memories: inout MemoryShelf, _ result: inout Judgement
    ) {
        var unexpected: Set<JSONValue> = []
        var begun = 0
        for search in searches.sorted(by: { $0.completed < $1.completed }) {
            while begun < memories.unknownStores.count, memories.unknownStores[begun].invoked < search.completed {
                begun += 1
            }
            for id in search.output.arrayValue ?? [] where !memories.stored.contains(id) {
                guard unexpected.insert(id).inserted, unexpected.count > begun else { continue }
                result.violated(
                    """
                    memory \(id.text) was returned but never stored: \(begun) stores of unknown outcome cannot explain \
                    \(unexpected.count) unknown ids
                    """,
                    by: [search])
            }
        }
    }
}
