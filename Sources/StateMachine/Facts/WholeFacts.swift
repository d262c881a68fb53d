/// **A fact is forgotten and restored as a whole chain**, if the write has `WriteIntent.Flags.followsV2`.
///
/// Otherwise the removal of a correction would make the text current that it replaced.
extension ApplyContext {
    /// Returns the live memories that a current one has replaced. An outdated or expired text is forgotten alone.
    func replacedTexts(of memory: Memory) throws(StoreError) -> [MemoryRow] {
        guard intends(.followsV2) else { return [] }
        let ids = try chainIDs(from: memory, toward: [.earlier])
        guard !ids.isEmpty else { return [] }
        let now = Timestamp.text(nanoseconds: entry.time)
        guard try !isExpired(memory, at: now), try successors(of: memory, at: now).isEmpty else { return [] }
        var rows: [MemoryRow] = []
        for id in ids { if let row = try visibleMemory(id: id) { rows.append(row) } }
        return rows
    }

    /// Evaluates the removal of a memory with the texts that it has replaced.
    func evaluate(forgetting memory: Memory, by agent: String) throws(StoreError) -> PolicyDecision {
        var all = try evaluate(bulkRemoving: memory, by: agent)
        for row in try replacedTexts(of: memory) {
            var decision = try evaluate(bulkRemoving: row.memory, by: agent)
            if case .deny(let reason) = decision {
                decision = .deny(reason + "; forgetting a correction archives the text that it replaced too")
            }
            all = all.and(decision)
        }
        return all
    }

    /// Removes a memory with the texts that it has replaced.
    /// - Returns: the ids of those texts.
    @discardableResult
    func forget(_ row: MemoryRow, archives: Bool = true, reason: String, at: String) throws(StoreError) -> [String] {
        let replaced = try replacedTexts(of: row.memory)
        for text in replaced + [row] {
            try drop(text, archives: archives, reason: reason, at: at, as: archives ? .archived : .deleted)
        }
        return replaced.map(\.memory.id)
    }

    /// Returns the other texts of a fact that were archived together with this one.
    func texts(forgottenWith archived: ArchivedMemory) throws(StoreError) -> [Memory] {
        guard intends(.followsV2), !intends(.restoresAlone) else { return [] }
        var texts: [Memory] = []
        for id in try chainIDs(from: archived.memory, toward: [.earlier, .later]) {
            guard let other = try archivedRow(id), try canSee(other.memory),
                other.archivedAt.hasSameBytes(as: archived.archivedAt), other.reason.hasSameBytes(as: archived.reason)
            else { continue }
            texts.append(other.memory)
        }
        return texts
    }

    /// Whether a removed memory was corrected, and would be current if it came back without its correction.
    /// - Parameter arriving: The ids of the memories that come back with it.
    func wouldLackCorrection(_ memory: Memory, arriving: Set<String>) throws(StoreError) -> Bool {
        var later = try chainIDs(from: memory, toward: [.later])
        for key in try corrections(deletedWith: memory) { later.append(key.sourceID) }
        var isCorrected = false
        for id in later {
            if try self.memory(id: id) != nil { return false }
            guard let text = try archivedRow(id), text.reason != ArchiveInfo.expiredReason else { continue }
            if arriving.contains(id), try chainIDs(from: text.memory, toward: [.later]).allSatisfy(arriving.contains) {
                return false
            }
            isCorrected = true
        }
        return isCorrected
    }

    /// Returns the links by which a deleted memory was superseded in its namespace.
    func corrections(deletedWith memory: Memory) throws(StoreError) -> [LinkKey] {
        var keys: [LinkKey] = []
        for key in try links(deletedWith: memory.id)
        where key.relation == SuccessorChains.relation && key.targetID.hasSameBytes(as: memory.id) {
            if try currentNamespace(of: key.sourceID).hasSameBytes(as: memory.namespace) { keys.append(key) }
        }
        return keys
    }

    private enum Direction {
        case earlier, later

        /// Selects the other ends of the open `supersedes` links of a memory.
        var sql: String {
            let (own, other) = self == .earlier ? ("source_id", "target_id") : ("target_id", "source_id")
            let condition = "WHERE \(own) = ?1 AND relation = '\(SuccessorChains.relation)' AND valid_until IS NULL"
            return
                "SELECT \(other) FROM links \(condition) UNION SELECT \(other) FROM archived_links \(condition) ORDER BY 1"
        }
    }

    /// Follows links through the live and archived memories of a namespace, and returns their ids, nearest first.
    private func chainIDs(from start: Memory, toward directions: [Direction]) throws(StoreError) -> [String] {
        var ids = [start.id]
        var seen: Set = [Array(start.id.utf8)]
        var position = 0
        while position < ids.count {
            for direction in directions {
                for id in try rows(direction.sql, [.text(ids[position])], { $0.text(0) })
                where seen.insert(Array(id.utf8)).inserted {
                    if try currentNamespace(of: id).hasSameBytes(as: start.namespace) { ids.append(id) }
                }
            }
            position += 1
        }
        return Array(ids.dropFirst())
    }
}
