// Leaves out, and names, the rows of an import that concern another shard than the one of their namespace.

extension MemoryOperations {
    /// Returns the batch without patterns that span shards, and without rows of memories that another shard has.
    public func withoutForeignRows(
        _ given: ImportBatch, rule: ConflictRule, _ caller: Caller
    ) async throws(OperationError) -> ImportBatch {
        guard let fleet = service.fleet() else { return given }
        var batch = given
        batch.rows.standards = given.rows.standards.filter {
            batch.passes("standard of \($0.namespace)", fleet.map.problem(ofStandardFor: $0.namespace))
        }
        batch.rest.subscriptions = given.rest.subscriptions.filter {
            if $0.namespaceFilter == nil, caller.routing.confinedShard == nil {
                batch.notes.append("subscription \($0.id) hears only of the shard \(fleet.shardName)")
            }
            return batch.passes("subscription \($0.id)", $0.namespaceFilter.flatMap(fleet.map.problem(ofFilter:)))
        }

        var ids = given.rows.memories.map(\.memory.id) + given.rows.archived.flatMap(\.memoryIDs)
        ids += given.rows.aliases.map(\.entityID) + given.rest.requests.map(\.memoryID)
        let linkLists = [\ImportBatch.rows.links, \.rest.archivedLinks, \.rest.linkHistory]
        ids += linkLists.flatMap { given[keyPath: $0] }.flatMap { [$0.key.sourceID, $0.key.targetID] }
        let keepsDeletions = rule == .skip && !given.rows.memories.isEmpty
        let parts = try await matches(of: Set(ids), needsAllShards: keepsDeletions, caller)
        batch.erasedOnShards = Set(parts.flatMap { $0.reply.erased ?? [] })
        let foreign = foreignHolders(in: parts)
        let deletions = keepsDeletions ? try foreignDeletions(in: parts) : [:]
        func problem(_ id: String) -> String? {
            foreign[id].map {
                "the shard \($0.shard) has memory \(id) or its history; change it there, or import it without its id"
            }
        }
        batch.rows.memories = given.rows.memories.filter { row in
            let id = row.memory.id
            guard let holder = foreign[id] else {
                guard let shard = deletions[id] else { return true }
                batch.skipped += 1
                batch.notes.append("skipped \(id): it was deleted on the shard \(shard)")
                return false
            }
            let isOlder = holder.reply.updatedAt?[id].map { Timestamp.isLater($0, than: row.memory.updatedAt) } == true
            batch.skipped += 1
            guard rule == .skip || (rule == .newer && isOlder) else { return batch.passes(id, problem(id)) }
            batch.notes.append("skipped \(id): it is on the shard \(holder.shard)\(isOlder ? " and newer" : "")")
            return false
        }
        batch.rows.archived = given.rows.archived.filter {
            batch.passes("archived memory \($0.memory.id)", $0.memoryIDs.compactMap(problem).first)
        }
        batch.rows.aliases = given.rows.aliases.filter { batch.passes("alias of \($0.entityID)", problem($0.entityID)) }
        batch.rest.requests = given.rest.requests.filter {
            batch.passes("request \($0.pending.request.pendingID)", problem($0.memoryID))
        }
        for list in linkLists {
            batch[keyPath: list] = given[keyPath: list].filter { link in
                let holder = foreign[link.key.sourceID] ?? foreign[link.key.targetID]
                return batch.passes(
                    "link \(link.key.sourceID) -> \(link.key.targetID)",
                    holder.map { "one end of it is on the shard \($0.shard), and a link stays within one shard" })
            }
        }
        return batch
    }

    /// Looks up ids regardless of visibility, on all shards: even one that owns nothing remembers its removals.
    /// - Parameter needsAllShards: Whether all must answer. Otherwise only those within the key's grants must.
    private func matches(
        of ids: Set<String>, needsAllShards: Bool, _ caller: Caller
    ) async throws(OperationError) -> [ShardPart<IDMatches>] {
        if ids.isEmpty { return [] }
        var sender = Caller.fleet
        sender.allowMissingShards(partial: !needsAllShards)
        sender.waitMillisecondsMax = caller.waitMillisecondsMax
        let call = LocateCall(search: IDSearch(.known, ids.sorted()))
        let calls = Dictionary(uniqueKeysWithValues: try fleetView.requireFleet().shards.map { ($0.name, call) })
        let parts = try await gather(sender) { (_) -> [String: LocateCall] in calls }
        let required = fleetView.owners(within: ShardReach(caller.granted(.write)), .fleet) ?? []
        if let silent = sender.routing.missingShards?.names.first(where: required.contains) {
            throw .unavailable(
                "shard '\(silent)' did not say whether it has these ids, so nothing was written; try again, or "
                    + "import with a key that may write only this shard's namespaces")
        }
        return parts
    }

    /// Returns the shard of each id whose deletion only other shards know, and that is not live here.
    private func foreignDeletions(in parts: [ShardPart<IDMatches>]) throws(OperationError) -> [String: String] {
        var shards: [String: String] = [:]
        for part in parts {
            guard let deleted = part.reply.deleted else {
                throw .unavailable("shard '\(part.shard)' did not say which of these ids it has deleted; upgrade it")
            }
            for id in deleted { shards[id] = part.shard }
        }
        let own = parts.first { $0.shard == fleetView.shardName }?.reply
        for id in own?.deleted ?? [] { shards[id] = nil }
        return shards.filter { own?.updatedAt?[$0.key] == nil }
    }

    /// Returns the ids that only other shards have.
    private func foreignHolders(in parts: [ShardPart<IDMatches>]) -> [String: ShardPart<IDMatches>] {
        var holders: [String: ShardPart<IDMatches>] = [:]
        for part in parts {
            for id in part.reply.present where holders[id]?.shard != fleetView.shardName { holders[id] = part }
        }
        return holders.filter { $0.value.shard != fleetView.shardName }
    }
}

extension ImportedArchive {
    /// An earlier text is archived under its memory's id with a suffix.
    var memoryIDs: [String] { [memory.id] + [String(memory.id.prefix(36))].filter(IDGenerator.isFullID) }
}

extension ExportExtras.Request {
    var memoryID: String {
        switch pending.request.action {
        case .store(let store): store.id
        case .delete(let delete): delete.id
        case .promote(let promotion): promotion.id
        case .update(let update): update.id
        }
    }
}
