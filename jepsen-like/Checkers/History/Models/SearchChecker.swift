import JSON

/// Checks that searches return the memories that exist, and only those.
///
/// Functions:
/// - `store`, `remember` and `correct` with `{"content", "word"?}` → `{"id"}`. `word` occurs in the content of this
///   memory and of no other. Each title is used once.
/// - `update` with `{"id", "content", "word"?}` → `{"version"}`. Without `word`, the new content has no unique word.
/// - `delete` with the id.
/// - `search` and `recall` with `{"query", "expects"?: [id], "only"?: true}` → ids, or objects with an `id`. `expects`
///   lists memories that must be found although the query is not their word, such as the only memory that matches a
///   filter. `only` means that no other memory matches the filter.
///
/// Only `delete` removes a memory.
///
/// A memory must be found by its word if its last change was acknowledged before the search was invoked and no later
/// operation may have changed or deleted it. A `search` must then not find it by another word. A memory must not be
/// returned after its deletion was acknowledged. Only stored memories may be returned. Nothing is required of a memory
/// that may be changing concurrently.
public enum SearchChecker {
    /// Checks every search among the calls, given in invocation order.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("search")
        var memories = MemoryChanges(calls)
        let searches = calls.filter { ["search", "recall"].contains($0.function) && $0.outcome == .ok }
        var (required, returned, afterDeletion) = (0, 0, 0)
        for search in searches {
            guard let found = search.output.arrayValue else {
                result.addViolation("a search did not return a list", by: [search])
                continue
            }
            returned += found.count
            let ids = Set(found.map(id))
            for id in ids {
                checkReturned(id, search, memories, &result)
                guard let change = memories.contradiction(id, search) else { continue }
                result.addViolation(
                    "memory \(id.text) was found by a word that it does not contain", by: [change, search])
            }
            if search.input["only"] == true, !ids.isSubset(of: search.input["expects"]?.arrayValue ?? []) {
                result.addViolation("a search returned a memory that does not match its filter", by: [search])
            }
            for id in memories.required(search) {
                required += 1
                if ids.contains(id) { continue }
                result.addViolation(
                    "memory \(id.text) was not found, though its last change was acknowledged before the search",
                    by: (memories.changes[id]?.filter { $0.invoked < search.completed } ?? []) + [search])
            }
            if let first = memories.firstDeletion, first < search.invoked { afterDeletion += 1 }
        }
        checkUnexpectedIDs(searches, &memories, &result)
        result.requireAny(memories.acknowledgedStores, "acknowledged store")
        result.requireAny(searches.count, "successful search")
        result.requireAny(required, "memory that a search had to find")
        result.addStatistic("stores", memories.acknowledgedStores)
        result.addStatistic("searches", searches.count)
        result.addStatistic("searches_after_a_deletion", afterDeletion)
        result.addStatistic("ids_required", required)
        result.addStatistic("ids_returned", returned)
        return result
    }

    private static func id(of hit: JSONValue) -> JSONValue { hit["id"] ?? hit }

    private static func checkReturned(
        _ id: JSONValue, _ search: Call, _ memories: MemoryChanges, _ result: inout CheckResult
    ) {
        guard let changes = memories.changes[id] else { return }
        let stores = changes.filter { MemoryChecker.creations.contains($0.function) }
        if !stores.isEmpty, stores.allSatisfy({ $0.invoked > search.completed }) {
            result.addViolation("memory \(id.text) was returned before it was stored", by: [search, stores[0]])
        }
        let deletion = changes.first {
            $0.function == "delete" && $0.outcome == .ok && $0.completed < search.invoked
        }
        guard let deletion else { return }
        // The id may have been stored again, after the deletion or concurrently with it.
        if stores.contains(where: { $0.completed > deletion.invoked && $0.invoked < search.completed }) { return }
        result.addViolation(
            "memory \(id.text) was returned after its deletion was acknowledged", by: [deletion, search])
    }

    /// Checks that each returned id without an acknowledged store can be attributed to a separate indeterminate store.
    private static func checkUnexpectedIDs(
        _ searches: [Call], _ memories: inout MemoryChanges, _ result: inout CheckResult
    ) {
        var unexpected: Set<JSONValue> = []
        var begun = 0
        for search in searches.sorted(by: { $0.completed < $1.completed }) {
            while begun < memories.unknownStores.count, memories.unknownStores[begun].invoked < search.completed {
                begun += 1
            }
            for id in (search.output.arrayValue ?? []).map(id) where !memories.stored.contains(id) {
                guard unexpected.insert(id).inserted, unexpected.count > begun else { continue }
                result.addViolation(
                    """
                    memory \(id.text) was returned but never stored: \(begun) stores of unknown outcome cannot explain \
                    \(unexpected.count) unknown ids
                    """,
                    by: [search])
            }
        }
    }
}
