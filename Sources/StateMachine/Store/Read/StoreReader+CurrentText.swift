/// The memories that a write has made current or outdated, although it did not name them.
public struct CurrentTextChange: Sendable {
    /// The most ids that a message should name. A list has one more if it is cut.
    public static let idsMax = 20

    /// Their correction was removed.
    public var currentAgain: [String] = []
    /// A memory that was written or restored has taken their place.
    public var displaced: [String] = []
}

extension StoreReader {
    /// Returns the id of the current memory for each of these that is visible and superseded.
    public func currentIDs(of ids: [String], now: String) throws(StoreError) -> [String: String] {
        var chains = try SuccessorChains(database, visibility: visibilityScope, now: now)
        var current: [String: String] = [:]
        for position in try SuccessorChains.positionsOfTargets(among: ids, database) {
            guard let memory = try memory(id: ids[position]), canSee(memory) else { continue }
            current[memory.id] = try chains.chain(after: memory).last?.id
        }
        return current
    }

    /// Returns the memories that a log entry has made current or outdated, among those that the reader can see.
    public func currentTextChange(atIndex index: UInt64, now: String) throws(StoreError) -> CurrentTextChange {
        var found = CurrentTextChange()
        let changes = try database.rows(
            "SELECT \(database.changeColumns(before: "NULL")) FROM changes WHERE number BETWEEN ?1 AND ?2",
            [.integer(Change.number(index: index)), .integer(Change.lastNumber(atIndex: index))]
        ) { statement throws(StoreError) in try Change(statement) }
        // A restored memory brings back the links to it too, whose sources the entry has not written.
        let written = Set(changes.filter { [.stored, .restored].contains($0.kind) }.map(\.id))
        var visited: Set<String> = []
        for change in changes {
            let isWrite = [.stored, .restored, .linked].contains(change.kind) && change.leftNamespace == nil
            var open = try supersededIDs(by: change)
            while (isWrite ? found.displaced : found.currentAgain).count <= CurrentTextChange.idsMax,
                let id = open.popLast()
            {
                guard visited.insert(id).inserted else { continue }
                guard let memory = try memory(id: id), memory.expiresAfter(now) else {
                    // A chain passes over archived and expired memories.
                    open += try supersededIDs(of: id)
                    continue
                }
                guard canSee(memory), change.leftNamespace ?? change.namespace ?? memory.namespace == memory.namespace
                else { continue }
                let current = try successors(of: memory, now: now).last
                if isWrite, current == change.id, written.contains(change.id) { found.displaced.append(id) }
                if !isWrite, current == nil { found.currentAgain.append(id) }
            }
        }
        return found
    }

    /// Returns the targets of a memory's `supersedes` links that have no end, whether they are live or archived.
    func supersededIDs(of id: String) throws(StoreError) -> [String] {
        let select = "WHERE source_id = ?1 AND relation = ?2 AND valid_until IS NULL"
        return try database.rows(
            "SELECT target_id FROM links \(select) UNION ALL SELECT target_id FROM archived_links \(select)",
            [.text(id), .text(SuccessorChains.relation)]
        ) { $0.text(0) }
    }

    /// Returns the targets of the `supersedes` links that a change has put into effect, or out of it.
    private func supersededIDs(by change: Change) throws(StoreError) -> [String] {
        switch change.kind {
        case .archived, .restored: return try supersededIDs(of: change.id)
        case .deleted:
            return try database.keptLinks(ofChange: change.number)
                .filter { $0.sourceID == change.id && $0.relation == SuccessorChains.relation }.map(\.targetID)
        // This is all that an erasure leaves of a link.
        case .unlinked where change.detail == SuccessorChains.relation: return change.other.map { [$0] } ?? []
        case .linked where change.detail == SuccessorChains.relation && change.origin != Change.cascade:
            return change.other.map { [$0] } ?? []
        case .stored where change.leftNamespace != nil: return try supersededIDs(of: change.id)
        case .stored:
            return try database.rows(
                """
                SELECT target_id FROM links WHERE source_id = ?1 AND observed_by = ?2
                AND created_at = (SELECT updated_at FROM memories WHERE \(ApplyStatements.exactID))
                """, [.text(change.id), .text(ApplyContext.writeMark)]
            ) { $0.text(0) }
        default: return []
        }
    }
}

extension Change {
    /// The namespace from which this change has moved its memory.
    fileprivate var leftNamespace: String? {
        kind == .stored && otherPlace?.namespace != namespace ? otherPlace?.namespace : nil
    }
}
