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
        var judgement = Judgement("memories")
        var shelf = MemoryShelf(calls)
        let searches = calls.filter { ["search", "recall"].contains($0.function) && $0.outcome == .ok }
        var (required, returned, afterDeletion) = (0, 0, 0)
        for search in searches {
            guard let found = search.output.arrayValue else {
                judgement.violated("a search answered no list", by: [search])
                continue
            }
            returned += found.count
            let ids = Set(found)
            for id in ids {
                judgeReturned(id, search, shelf, &judgement)
                guard let change = shelf.contradiction(id, search) else { continue }
                judgement.violated(
                    "memory \(id.text) was found by a word that it does not have", by: [change, search])
            }
            if search.input["only"] == true, !ids.isSubset(of: search.input["expects"]?.arrayValue ?? []) {
                judgement.violated("a search returned what its filter does not let pass", by: [search])
            }
            for id in shelf.required(search) {
                required += 1
                if ids.contains(id) { continue }
                judgement.violated(
                    "memory \(id.text) was not found, though its last change was acknowledged before the search",
                    by: (shelf.changes[id]?.filter { $0.invoked < search.completed } ?? []) + [search])
            }
            if let first = shelf.firstDeletion, first < search.invoked { afterDeletion += 1 }
        }
        judgeStrangers(searches, &shelf, &judgement)
        for call in calls { judgeSingle(call, shelf, &judgement) }
        judgement.need(shelf.acknowledgedStores, "acknowledged store")
        judgement.need(searches.count, "successful search")
        judgement.need(required, "memory that a search had to find")
        judgement.fact("stores", shelf.acknowledgedStores)
        judgement.fact("searches", searches.count)
        judgement.fact("searches_after_a_deletion", afterDeletion)
        judgement.fact("ids_required", required)
        judgement.fact("ids_returned", returned)
        return judgement
    }

    /// Checks the response to an operation that addresses one memory by id.
    private static func judgeSingle(_ call: Call, _ shelf: MemoryShelf, _ judgement: inout Judgement) {
        guard let id = MemoryShelf.id(of: call) else { return }
        switch (call.function, call.outcome) {
        case ("get", .ok):
            if !call.output.isNull { judgeReturned(id, call, shelf, &judgement) }
        case ("update", .fail), ("delete", .fail):
            // A write tests for the memory at its own position in the log, so its 404 is as binding as a read.
            if call.error?.hasPrefix("404") == true { judgeMissing(id, call, shelf, &judgement) }
        default: break
        }
    }

    private static func judgeReturned(
        _ id: JSONValue, _ search: Call, _ shelf: MemoryShelf, _ judgement: inout Judgement
    ) {
        guard let changes = shelf.changes[id] else { return }
        let stores = changes.filter { $0.function == "store" }
        if !stores.isEmpty, stores.allSatisfy({ $0.invoked > search.completed }) {
            judgement.violated("memory \(id.text) was returned before anybody stored it", by: [search, stores[0]])
        }
        let deletion = changes.first {
            $0.function == "delete" && $0.outcome == .ok && $0.completed < search.invoked
        }
        guard let deletion else { return }
        // The id may have been stored again, after the deletion or concurrently with it.
        if stores.contains(where: { $0.completed > deletion.invoked && $0.invoked < search.completed }) { return }
        judgement.violated(
            "memory \(id.text) was returned after its deletion was acknowledged", by: [deletion, search])
    }

    private static func judgeMissing(
        _ id: JSONValue, _ refused: Call, _ shelf: MemoryShelf, _ judgement: inout Judgement
    ) {
        let changes = shelf.changes[id] ?? []
        let store = changes.first { $0.function == "store" && $0.completed < refused.invoked }
        let mayBeGone = changes.contains { $0.function == "delete" && $0.invoked < refused.completed }
        guard let store, !mayBeGone else { return }
        judgement.violated(
            "memory \(id.text) was called missing, but it was stored and nobody had deleted it", by: [store, refused])
    }

    /// Checks that each returned id without an acknowledged store can be attributed to a separate indeterminate store.
    private static func judgeStrangers(
        _ searches: [Call], _ shelf: inout MemoryShelf, _ judgement: inout Judgement
    ) {
        var strangers: Set<JSONValue> = []
        var begun = 0
        for search in searches.sorted(by: { $0.completed < $1.completed }) {
            while begun < shelf.unknownStores.count, shelf.unknownStores[begun].invoked < search.completed {
                begun += 1
            }
            for id in search.output.arrayValue ?? [] where !shelf.stored.contains(id) {
                guard strangers.insert(id).inserted, strangers.count > begun else { continue }
                judgement.violated(
                    "memory \(id.text) was returned, but nobody stored it: \(begun) stores of unknown outcome cannot "
                        + "explain \(strangers.count) unknown ids", by: [search])
            }
        }
    }
}
