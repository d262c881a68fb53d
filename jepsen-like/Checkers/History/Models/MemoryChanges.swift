import JSON

/// The changes made to each memory, which determine the memories that a search must find.
///
/// Failed changes are ignored.
struct MemoryChanges {
    /// For each id, the stores, updates and deletions that did not fail, in invocation order.
    private(set) var changes: [JSONValue: [Call]] = [:]
    /// Ids of acknowledged stores.
    private(set) var stored: Set<JSONValue> = []
    private(set) var acknowledgedStores = 0
    /// The indeterminate stores in invocation order. Their ids are unknown.
    private(set) var unknownStores: [Call] = []
    /// The history position at which the first acknowledged deletion completed.
    private(set) var firstDeletion: Int?
    /// For each word, the ids of the memories that ever contained it.
    private var idsByWord: [JSONValue: [JSONValue]] = [:]

    init(_ calls: [Call]) {
        for call in calls where call.outcome != .fail {
            let id = MemoryChanges.id(of: call)
            switch call.function {
            case _ where MemoryChecker.creations.contains(call.function):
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

    /// The id of the memory that a change addresses; nil for a store without a response.
    static func id(of call: Call) -> JSONValue? {
        MemoryChecker.creations.contains(call.function) ? call.output["id"] : call.input["id"] ?? call.input
    }

    /// Returns the ids that a search must find: the matching memories that cannot have changed between the completion
    /// of their last change and the completion of the search.
    func required(_ search: Call) -> [JSONValue] {
        guard let query = search.input["query"] else { return [] }
        let named = search.input["expects"]?.arrayValue ?? []
        return Set((idsByWord[query] ?? []) + named).filter { id in
            guard let last = settledChange(id, search), last.function != "delete" else { return false }
            // `expects` describes a memory as it was stored. After an update, it may no longer match.
            return last.input["word"] == query || last.function == "store" && named.contains(id)
        }
        .sorted { $0.text < $1.text }
    }

    /// Returns the change that left a memory without the searched word, if no other change can have followed it before
    /// the search completed. This applies only to `search`, because `recall` need not match every word.
    func contradiction(_ id: JSONValue, _ search: Call) -> Call? {
        // If the query is not a memory's unique word, the set of memories that contain it is unknown.
        guard search.function == "search", search.input["expects"] == nil, let query = search.input["query"],
            idsByWord[query] != nil, let last = settledChange(id, search)
        else { return nil }
        return last.function == "delete" || last.input["word"] == query ? nil : last
    }

    /// Returns the last change invoked before the search completed, if it definitely followed all earlier changes and
    /// preceded the search.
    private func settledChange(_ id: JSONValue, _ search: Call) -> Call? {
        let earlier = (changes[id] ?? []).filter { $0.invoked < search.completed }
        guard let last = earlier.last, last.completed < search.invoked else { return nil }
        return earlier.dropLast().allSatisfy { $0.completed < last.invoked } ? last : nil
    }
}
