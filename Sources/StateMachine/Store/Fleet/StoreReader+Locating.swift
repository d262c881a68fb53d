// What one shard of a fleet has under an id, so that a request by id can be sent to the shard that holds it.

/// The ids that a request names.
public struct IDSearch: Codable, Sendable {
    /// The rows that the ids may belong to.
    public enum Kind: String, Codable, Sendable {
        case live, archived, pending, subscription
        /// Live, archived and deleted memories.
        case known
        /// Known memories, pending actions, and ids that were erased.
        case erasable
    }

    public var kind: Kind
    public var ids: [String]
    /// Whether the only id may be the beginning of one.
    public var allowsPrefix: Bool

    public init(_ kind: Kind, _ ids: [String], allowsPrefix: Bool = false) {
        self.kind = kind
        self.ids = ids
        self.allowsPrefix = allowsPrefix
    }
}

/// One shard's answer to an `IDSearch`. The ids are whole, also for a prefix.
public struct IDMatches: Codable, Sendable {
    /// The shard's epoch in the state that was read.
    public var epoch: UInt64
    /// The ids of rows that the shard owns.
    public var present: [String] = []
    /// The ids of which only a trace is left here. Their rows may have moved to another shard.
    public var former: [String] = []
    /// Whether an earlier attempt of the request did something here.
    public var hasOutcome = false
    /// When the outcome of that attempt expires.
    public var outcomeEnd: Int64?
    /// For `known`: when each live memory was last changed.
    public var updatedAt: [String: String]?
    /// For `known`: the ids among `present` and `former` that were deleted or erased here.
    public var deleted: [String]?
    /// For `known`: the ids that were erased here.
    public var erased: [String]?
    /// For `erasable`: whether a request to store has the memory's text.
    public var isInRequest: Bool?
    /// For `erasable`: whether a stored outcome has it.
    public var isInOutcome: Bool?
}

extension Outcome {
    /// Whether the command changed nothing because the rows that it named were absent.
    public var foundNothing: Bool { isAbsence || self == .counted(0) }
}

extension StoreReader {
    /// Looks for ids among the rows that this reader may see, and for the kept outcome of a request.
    public func matches(of search: IDSearch, idempotencyKey: String?, caller: String?) throws(StoreError) -> IDMatches {
        var matches = IDMatches(epoch: fleet?.epoch ?? 0)
        for given in search.ids {
            if try holds(given, as: search.kind) {
                matches.present.append(given)
            } else if try hasTrace(of: given, as: search.kind) {
                matches.former.append(given)
            } else if search.allowsPrefix {
                for id in try ids(beginningWith: given, as: search.kind) {
                    if try holds(id, as: search.kind) { matches.present.append(id) } else { matches.former.append(id) }
                }
            }
        }
        if search.kind == .known {
            matches.updatedAt = [:]
            for id in matches.present { matches.updatedAt?[id] = try memory(id: id)?.updatedAt }
            matches.deleted = []
            for id in matches.present + matches.former where try isDeleted(id) { matches.deleted?.append(id) }
            matches.erased = []
            for id in search.ids where try isErased(id) { matches.erased?.append(id) }
        } else if search.kind == .erasable, let id = search.ids.first {
            matches.isInRequest = try !requestIDs(storing: id).isEmpty
            if let fleet, matches.present.isEmpty { matches.isInOutcome = try database.hasOutcome(quoting: id, fleet) }
        }
        if let idempotencyKey, let kept = try keptOutcome(key: idempotencyKey, of: caller), !kept.outcome.foundNothing {
            matches.hasOutcome = true
            matches.outcomeEnd = kept.endsAt
        }
        return matches
    }

    /// Returns the ids for which an erasure would find a memory, a request or a stored outcome on this shard.
    public func idsWithText(among ids: Set<String>) throws(StoreError) -> Set<String> {
        guard let fleet else { return [] }
        var found = try database.idsQuotedInOutcomes(among: ids, fleet)
        for id in ids {
            if try holds(id, as: .known) { found.insert(id) }
            if try !requestIDs(storing: id).isEmpty { found.insert(id) }
        }
        return found
    }

    private func holds(_ id: String, as kind: IDSearch.Kind) throws(StoreError) -> Bool {
        func owns(_ namespace: String) -> Bool { fleet?.owns(namespace) ?? true }
        func shows(_ memory: Memory?) -> Bool { memory.map { canSee($0) && owns($0.namespace) } ?? false }
        switch kind {
        case .live: return shows(try memory(id: id))
        case .archived: return shows(try archivedMemory(id: id))
        case .pending: return try pendingAction(id: id).map { owns($0.namespace) } ?? false
        case .known: return try history(of: id, before: nil, limit: 1) != nil
        case .erasable:
            // The files may hold a text that the history has dropped, and the history moves with its namespace.
            if try database.lastWrite(of: id)?.namespace.map({ canRead($0) && owns($0) }) == true { return true }
            return try holds(id, as: .known) ? true : holds(id, as: .pending)
        case .subscription:
            let sql = "SELECT namespace_filter FROM subscriptions WHERE id = ?1"
            return try database.row(sql, [.text(id)]) { $0.optionalText(0).map(owns) ?? true } ?? false
        }
    }

    private func hasTrace(of id: String, as kind: IDSearch.Kind) throws(StoreError) -> Bool {
        switch kind {
        case .archived, .pending, .subscription: return false
        case .live: return try wasID(id)
        case .known, .erasable: return try wasID(id) ? true : ids(beginningWith: id, as: kind).contains(id)
        }
    }

    private func ids(beginningWith prefix: String, as kind: IDSearch.Kind) throws(StoreError) -> [String] {
        switch kind {
        case .archived, .pending, .subscription: return []
        case .known: return try knownIDs(withPrefix: prefix)
        case .erasable: return try knownIDs(withPrefix: prefix) + erasedOrRequestIDs(withPrefix: prefix)
        case .live:
            switch try lookup(prefix) {
            case .found(let memory): return [memory.id]
            case .ambiguous(let ids): return ids
            case .notFound: return []
            }
        }
    }
}
