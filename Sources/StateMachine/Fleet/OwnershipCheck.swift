// Keeps a shard from changing what it does not own. The check runs in apply, because a proposal may be delayed past a
// move, whatever the node saw when it took the request.

extension FleetState {
    /// Returns the refusal of a footprint, or nil if this shard may apply it. Its ids are not considered.
    public func refusal(of footprint: Footprint) -> Outcome? {
        if footprint.changesSettings, !isRoot { return .refused(.elsewhere, detail: map.root) }
        var isAnyHere = false
        var other = String?.none
        var frozen = String?.none
        for namespace in footprint.namespaces {
            switch ownership(of: namespace) {
            case .owned: isAnyHere = true
            case .frozen:
                isAnyHere = true
                frozen = namespace
            case .elsewhere(let shard): other = other ?? shard
            }
        }
        for prefix in footprint.prefixes {
            let owners = map.owners(within: prefix.isEmpty ? nil : prefix)
            if owners.contains(shardName) || footprint.allowsFormerOwner {
                isAnyHere = true
            } else {
                other = other ?? owners.first
            }
            if isMoving, move?.subtree.overlaps(prefix: prefix) == true { frozen = prefix }
        }
        guard let other else { return frozen.map { .refused(.frozen, detail: $0) } }
        guard isAnyHere else { return .refused(.elsewhere, detail: other) }
        return .refused(
            .fleetConflict,
            detail: "this write concerns the shards '\(shardName)' and '\(other)', but a write stays within one shard; "
                + "split it, or place its namespaces together")
    }

    /// Whether a move has frozen rows here, or hidden ones.
    package var isMoving: Bool { move?.phase == .frozen || (move != nil && hidesRows) }

    /// Whether the store may have rows that this shard must not change.
    var protectsRows: Bool { hidesRows || isMoving }
}

extension Subtree {
    /// Whether a namespace can be both in this subtree and at or below `other`, which is empty for all namespaces.
    package func overlaps(prefix other: String) -> Bool {
        other.isEmpty || contains(other) || Subtree(prefix: ComposedText.of(other), buckets: nil).contains(prefix)
    }
}

extension ApplyContext {
    /// Returns the outcome with which this shard refuses a command, or nil if it may apply it.
    func ownershipRefusal(of envelope: CommandEnvelope) throws(StoreError) -> Outcome? {
        guard let fleet else { return nil }
        if case .push = envelope.command {
            return .refused(.fleetConflict, detail: "a shard of a fleet does not sync with federation peers")
        }
        let footprint = try footprint(of: envelope)
        if let refusal = fleet.refusal(of: footprint) { return refusal }
        for name in footprint.standards where meta.has(.historyFixes) {
            if let problem = fleet.map.problem(ofStandardFor: name) { return .refused(.fleetConflict, detail: problem) }
            // The move may have made its last check for such standards.
            if let move = fleet.move, move.phase == .frozen, move.divides(name, under: move.applied(to: fleet.map)) {
                return .refused(.frozen, detail: name)
            }
        }
        // Where no rows are protected, every memory that an id can name is owned.
        return fleet.protectsRows ? try refusal(ofProtected: footprint.memoryIDs) : nil
    }

    /// Refuses a change to frozen memories. A hidden one counts too, so that the request is routed again.
    func refusal(ofProtected ids: [String]) throws(StoreError) -> Outcome? {
        try database.namespaces(ofMemories: ids).first { !mayChange($0) }.map { .refused(.frozen, detail: $0) }
    }

    /// Returns the namespaces that a command would change, in the present state.
    func namespaces(changedBy envelope: CommandEnvelope) throws(StoreError) -> [String] {
        let footprint = try footprint(of: envelope)
        return try footprint.namespaces + footprint.prefixes + database.namespaces(ofMemories: footprint.memoryIDs)
    }

    /// Whether a command that chooses its own rows may change one in this namespace.
    func mayChange(_ namespace: String) -> Bool { !protectsRows || fleet?.ownership(of: namespace) == .owned }

    func mayChange(memoryWithID id: String) throws(StoreError) -> Bool {
        guard protectsRows, let memory = try memory(id: id)?.memory else { return true }
        return mayChange(memory.namespace)
    }

    private var protectsRows: Bool { fleet?.protectsRows == true }

    /// `mayChange` as an SQL condition on the column `namespace`, to be appended to other conditions.
    /// - Parameter orFrozen: Whether frozen rows pass too, so that the command can refuse if it meets one.
    func ownershipCondition(orFrozen: Bool = false) -> String {
        guard let fleet, fleet.protectsRows else { return "" }
        database.ownership.fleet = fleet
        return " AND "
            + (orFrozen ? OwnershipFunction.isServed("namespace") : OwnershipFunction.isWritable("namespace"))
    }

    private func footprint(of envelope: CommandEnvelope) throws(StoreError) -> Footprint {
        var footprint = envelope.footprint
        footprint.namespaces += try database.namespaces(behind: envelope.command)
        if case .revert(let revert) = envelope.command, let old = try database.version(revert.version, of: revert.id) {
            footprint.namespaces.append(try placedOnThisShard(old).namespace)
            if meta.has(.historyFixes), let last = try lastNamespace(of: old.id) { footprint.namespaces.append(last) }
        }
        return footprint
    }

    /// Returns an earlier state of a memory. Only feature level 13 puts it into the memory's last namespace if its own
    /// belongs to another shard.
    package func placedOnThisShard(_ old: Memory) throws(StoreError) -> Memory {
        guard meta.has(.historyFixes), !meta.has(.revertNeedsOwnNamespace), fleet?.owns(old.namespace) == false else {
            return old
        }
        var placed = old
        placed.namespace = try lastNamespace(of: old.id) ?? old.namespace
        return placed
    }

    private func lastNamespace(of id: String) throws(StoreError) -> String? {
        if let live = try memory(id: id) { live.memory.namespace } else { try lastPlace(of: id)?.namespace }
    }
}

extension Database {
    fileprivate func namespaces(ofMemories ids: [String]) throws(StoreError) -> [String] {
        let sql = """
            SELECT namespace FROM memories WHERE \(ApplyStatements.exactID)
            UNION ALL SELECT namespace FROM archive WHERE id = ?1
            """
        var found: [String] = []
        for id in ids { found += try rows(sql, [.text(id)]) { $0.text(0) } }
        return found
    }

    /// Returns the namespaces of the request, subscription or history that a command names.
    fileprivate func namespaces(behind command: Command) throws(StoreError) -> [String] {
        switch command {
        case .decide(let decision): return try namespaces(ofRequest: decision.pendingID, isRun: decision.isApproval)
        case .removeRequest(let removal): return try namespaces(ofRequest: removal.pendingID, isRun: false)
        case .erase(let erasure):
            // The history of a deleted memory belongs to its last namespace.
            let last = try lastWrite(of: erasure.id)?.namespace
            return try namespaces(ofRequest: erasure.id, isRun: false) + (last.map { [$0] } ?? [])
        case .unsubscribe(let hook):
            let sql = "SELECT namespace_filter FROM subscriptions WHERE id = ?1 AND namespace_filter NOT NULL"
            return try rows(sql, [.optional(hook.id)]) { $0.text(0) }
        default: return []
        }
    }

    /// - Parameter isRun: Whether the request's action may be executed.
    private func namespaces(ofRequest id: String, isRun: Bool) throws(StoreError) -> [String] {
        let found = try row("SELECT \(PendingRow.columns) FROM pending WHERE id = ?1", [.text(id)]) {
            statement throws(StoreError) in try PendingRow(statement)
        }
        guard let found else { return [] }
        guard isRun, found.status == PendingRow.pending else { return [found.namespace] }
        let target = try namespaces(ofMemories: found.memoryID.map { [$0] } ?? [])
        return try [found.namespace] + target + found.request().command.action.footprint.namespaces
    }
}

extension Outcome {
    /// Whether the command named a row that the store lacks. Another shard may have it, now or after a move, so a fleet
    /// does not keep this outcome under an idempotency key.
    package var isAbsence: Bool {
        switch self {
        case .notFound, .refused(.memoryMissing, _), .refused(.pendingMissing, _), .refused(.versionMissing, _): true
        case .archived(let ids, _): ids.isEmpty
        default: false
        }
    }
}
