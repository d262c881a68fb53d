import JSON

/// What was done to each memory.
///
/// This determines which memories a search has to find. Failed changes do not count.
struct MemoryShelf {
    /// By id, ascending by invocation: stores, updates and deletions that did not fail.
    private(set) var changes: [JSONValue: [Call]] = [:]
    /// Ids of acknowledged stores.
    private(set) var stored: Set<JSONValue> = []
    private(set) var acknowledgedStores = 0
    /// Ascending by invocation. Nobody knows their ids.
    private(set) var unknownStores: [Call] = []
    /// Where the first acknowledged deletion ended.
    private(set) var firstDeletion: Int?
    /// Ids of the memories that ever had a word.
    private var idsByWord: [JSONValue: [JSONValue]] = [:]

    init(_ calls: [Call]) {
        for call in calls where call.outcome != .fail {
            let id = MemoryShelf.id(of: call)
            switch call.function {
            case "store":
                if let id {
                    stored.insert(id)
                    acknowledgedStores += 1
                } else {
                    unknownStores.append(call)
                }
            case "update": break
            case "delete":
                if call.outcome == .ok { firstDeletion = min(firstDeletion ?? .max, call.completed) }
            default: continue
            }
            guard let id else { continue }
            changes[id, default: []].append(call)
            if let word = call.input["word"] { idsByWord[word, default: []].append(id) }
        }
    }

    /// The memory that a change or a `get` is about; nil for a store that was not answered.
    static func id(of call: Call) -> JSONValue? {
        call.function == "store" ? call.output["id"] : call.input["id"] ?? call.input
    }

    /// What a search must return: memories that nobody may have touched between the end of their last change and the
    /// end of the search.
    func required(_ search: Call) -> [JSONValue] {
        guard let query = search.input["query"] else { return [] }
        let named = search.input["expects"]?.arrayValue ?? []
        return Set((idsByWord[query] ?? []) + named).filter { id in
            guard let last = settledChange(id, search), last.function != "delete" else { return false }
            // What an update made of a memory that was named is not known here; a store is as it was named.
            return last.input["word"] == query || last.function == "store" && named.contains(id)
        }
        .sorted { $0.text < $1.text }
    }

    /// The change after which a memory does not have the word that a search asked for, if nobody may have touched it
    /// between the end of that change and the end of the search. A search has to find every word, a recall need not.
    func contradiction(_ id: JSONValue, _ search: Call) -> Call? {
        // Of a query that is no memory's own word nobody knows what else has it.
        guard search.function == "search", search.input["expects"] == nil, let query = search.input["query"],
            idsByWord[query] != nil, let last = settledChange(id, search)
        else { return nil }
        return last.function == "delete" || last.input["word"] == query ? nil : last
    }

    /// The last change that may have happened before the search ended, if it certainly came last and before the search.
    private func settledChange(_ id: JSONValue, _ search: Call) -> Call? {
        let earlier = (changes[id] ?? []).filter { $0.invoked < search.completed }
        guard let last = earlier.last, last.completed < search.invoked else { return nil }
        return earlier.dropLast().allSatisfy { $0.completed < last.invoked } ? last : nil
    }
}
