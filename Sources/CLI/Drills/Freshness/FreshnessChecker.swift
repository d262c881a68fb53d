import Client

/// One error in a recall result.
struct FreshnessFault: Hashable, Sendable {
    enum Kind: String, Sendable {
        /// A memory that must be in the result is missing.
        case miss = "MISS"
        /// The result contains a memory that was deleted, or an outdated version of one.
        case ghost = "GHOST"
        /// Any other violation of the API contract.
        case wrong = "WRONG"
    }
    var kind: Kind
    /// The id of the memory concerned, or empty if there is none.
    var id: String
    var reason: String
}

/// Checks one recall result for rows that are missing and rows that must not be there.
///
/// The check is a pure function. A wrong row is a fault however low it ranks. Memories whose last write has an unknown
/// outcome are not checked.
struct FreshnessChecker {
    var query: FreshnessQuery
    /// The memory that must be among the results, if any.
    var wanted: FreshnessMemory?
    /// The known state of the querying client's memories, by ID.
    var own: [String: FreshnessMemory]
    /// The IDs of that client's memories that are known to be deleted.
    var deletedIDs: Set<String>
    /// Returns whether the deletion or replacement of this content was acknowledged, to any client, before the query
    /// was sent.
    var isRemoved: (String) -> Bool

    func faults(in hits: [MemoryRecord]) -> [FreshnessFault] {
        var faults = hits.compactMap { ghost($0) ?? filterViolation($0) }
        if let wanted, !hits.contains(where: { $0.id == wanted.id }) {
            faults.append(
                FreshnessFault(kind: .miss, id: wanted.id, reason: "it is not among the \(hits.count) memories found"))
        }
        let ids = Set(hits.map(\.id))
        if ids.count != hits.count {
            faults.append(FreshnessFault(kind: .wrong, id: "", reason: "the result contains a memory twice"))
        }
        return faults
    }

    private func ghost(_ hit: MemoryRecord) -> FreshnessFault? {
        if deletedIDs.contains(hit.id) {
            return FreshnessFault(kind: .ghost, id: hit.id, reason: "it was deleted before the recall")
        }
        if let known = own[hit.id] {
            return known.difference(from: hit).map { FreshnessFault(kind: .ghost, id: hit.id, reason: $0) }
        }
        guard isRemoved(hit.content) else { return nil }
        return FreshnessFault(
            kind: .ghost, id: hit.id,
            reason: "another client deleted or changed it before the recall; content '\(hit.content)'")
    }

    private func filterViolation(_ hit: MemoryRecord) -> FreshnessFault? {
        query.failedFilter(for: hit).map {
            FreshnessFault(kind: .wrong, id: hit.id, reason: "it does not match the query's filter: \($0)")
        }
    }
}
