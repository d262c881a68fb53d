import APICodec
import JSON
import StateMachine

/// Turns changes into the items of a push. An item shows its thing as it is now, whatever the change was.
extension StoreReader {
    /// What a page of changes comes to for one peer: each thing once.
    /// - Parameter address: of the peer, which does not get what was fetched from it.
    package func pushItems(_ changes: [Change], for address: String) throws(StoreError) -> [PushItem] {
        let renamed = Set(changes.filter { $0.detail == Change.renamed }.map { Array($0.id.utf8) })
        var items: [PushItem] = []
        for change in changes where change.origin != address {
            items += try pushItems(change, isRenamed: renamed.contains(Array(change.id.utf8)))
        }
        return PushItem.merging(items)
    }

    /// The items for changes that a peer refused earlier. If one of them frees a title, a v0.6.3 node has meanwhile merged
    /// the title's next memory into its outdated row, so that memory is sent again too.
    package func pushItems(retrying changes: [Change], for address: String) throws(StoreError) -> [PushItem] {
        var items = try pushItems(changes, for: address)
        for change in changes {
            let previous = change.kind == .archived ? try archivedMemory(id: change.id) : change.before
            guard let previous, let holder = try titleHolder(for: previous), holder.id != change.id else { continue }
            items.append(try item(holder, change))
        }
        return PushItem.merging(items)
    }

    func item(_ memory: Memory, _ change: Change, isOutdated: Bool = false) throws(StoreError) -> PushItem {
        let row = memory.forPeers
        var item = PushItem(.memories, change, id: memory.id, json: row.json)
        item.memory = row
        item.presenceTime = try presenceTime(of: memory.id)
        item.isOutdatedAtPeer = isOutdated
        return item
    }

    /// The item for a deletion or an archiving.
    func removalItem(_ list: PushList, _ change: Change) throws(StoreError) -> PushItem {
        var item = PushItem.text(list, change, change.id)
        item.presenceTime = list == .deletions ? try presenceTime(of: change.id) : try archivingTime(of: change.id)
        return item
    }

    /// The present state of a memory, for a change that freed its title and that a later change has overtaken. Waiting for
    /// the later one would let a v0.6.3 node merge the title's next memory into its outdated row.
    private func itemFreeingTitle(_ change: Change) throws(StoreError) -> [PushItem] {
        if let live = try memory(id: change.id) { return [try item(live, change, isOutdated: true)] }
        if try isDeleted(change.id) { return [try removalItem(.deletions, change)] }
        return try isArchivedForPeers(change.id) ? [removalItem(.archives, change)] : []
    }

    /// The items with the present rows of their memories, and without those that later changes have made wrong.
    func current(_ items: [PushItem]) throws(StoreError) -> [PushItem] {
        var found: [PushItem] = []
        for old in items {
            guard [.memories, .archives, .restores].contains(old.list), let change = old.changes.last else {
                found.append(old)
                continue
            }
            switch (old.list, try memory(id: old.id)) {
            case (.memories, let live?):
                var item = try item(live, change, isOutdated: old.isOutdatedAtPeer)
                item.changes = old.changes
                found.append(item)
            case (.restores, let live?) where live.isUnchanged(since: change): found.append(old)
            case (.archives, nil): found.append(old)
            case (.archives, _?): found += try itemFreeingTitle(change)
            case (.memories, nil) where old.isOutdatedAtPeer: found += try itemFreeingTitle(change)
            default: continue
            }
        }
        return found
    }

    /// What a v0.6.3 node removes together with the rows of these memories: their links, and the standards that they are.
    func dependents(of memories: [PushItem]) throws(StoreError) -> [PushItem] {
        var found: [PushItem] = []
        for item in memories {
            // A refusal is parked under the rename, so that a retry brings them all again.
            guard let change = item.changes.first(where: { $0.detail == Change.renamed }) ?? item.changes.first else {
                continue
            }
            found += try standardBindings(ofMemory: item.id).map { .standard($0, change) }
            found += try links(of: item.id).map { link in
                let key = LinkKey(sourceID: link.sourceID, targetID: link.targetID, relation: link.relation)
                return .link(LinkRow(key: key, createdAt: link.createdAt), change)
            }
        }
        return found
    }

    /// What a peer lacks that cannot take an item: both memories of a link, the memory of a standard, the archived row.
    func prerequisites(of item: PushItem) throws(StoreError) -> [PushItem] {
        guard let change = item.changes.first else { return [] }
        if item.list == .archives {
            // The peer would merge the row into the memory that has its title now.
            guard let archived = try archivedMemory(id: item.id), try titleHolder(for: archived) == nil else {
                return []
            }
            return [try self.item(archived, change)]
        }
        let value: JSONValue
        do throws(JSONError) { value = try JSONValue.parse(item.json) } catch { return [] }
        var found: [PushItem] = []
        for field in ["source_id", "target_id", "standard_id"] {
            guard let id = value[field]?.stringValue, let memory = try memory(id: id) else { continue }
            found.append(try self.item(memory, change))
        }
        return found
    }

    /// - Parameter isRenamed: the page has a change of the memory's title.
    private func pushItems(_ change: Change, isRenamed: Bool) throws(StoreError) -> [PushItem] {
        // Memories and deletions are relayed, since their sender may be gone. All else is left to the store that made it.
        let isOurs = change.origin == nil
        switch change.kind {
        case .stored, .restored:
            guard let memory = try memory(id: change.id) else {
                return change.detail == Change.renamed ? try itemFreeingTitle(change) : []
            }
            // A peer may have fetched a restored memory back under a title from before it was archived.
            let item = try item(memory, change, isOutdated: isRenamed || change.kind == .restored)
            guard change.kind == .restored, isOurs, memory.isUnchanged(since: change) else { return [item] }
            return [.text(.restores, change, change.id), item]
        case .deleted:
            // An id that was revived since must not be sent as deleted, also if it is archived by now.
            guard try isDeleted(change.id) else { return try itemFreeingTitle(change) }
            return try memory(id: change.id) == nil ? [removalItem(.deletions, change)] : itemFreeingTitle(change)
        case .archived:
            guard isOurs else { return [] }
            guard try memory(id: change.id) == nil else { return try itemFreeingTitle(change) }
            // Under another store's id there is nothing in the archive here.
            if change.detail != Change.otherID, try !isArchived(change.id) { return try itemFreeingTitle(change) }
            return [try removalItem(.archives, change)]
        default: return isOurs ? try pushItemsOfOurs(change) : []
        }
    }

    private func pushItemsOfOurs(_ change: Change) throws(StoreError) -> [PushItem] {
        let key = LinkKey(sourceID: change.id, targetID: change.other ?? "", relation: change.detail ?? "")
        switch change.kind {
        case .linked: return try link(key).map { [.link($0, change)] } ?? []
        case .unlinked:
            return try link(key) == nil ? [PushItem(.linkRemovals, change, id: key.text, json: key.json.encoded())] : []
        case .invalidated:
            guard let link = try link(key) else { return [] }
            var object = key.json
            object["valid_until"] = .string(link.validUntil ?? LinkKey.openEnd)
            return [PushItem(.linkEnds, change, id: key.text, json: JSONValue.object(object).encoded())]
        case .queued:
            return try pendingAction(id: change.id).map { [.pending($0, change)] } ?? []
        case .decided:
            // A peer that receives only the decision runs the action as a new write, which would hide later changes made
            // here. So the closed action is sent first, and its result is sent as ordinary changes.
            guard let action = try pendingAction(id: change.id) else { return [] }
            let json: JSONValue = [
                "approved": .bool(change.detail == "approved"), "decider": .string(change.agentID ?? "anonymous"),
                "id": .string(change.id),
            ]
            return [.pending(action, change), PushItem(.decisions, change, id: change.id, json: json.encoded())]
        case .standardSet: return try standardBinding(of: change.id).map { [.standard($0, change)] } ?? []
        case .standardCleared:
            return try standardBinding(of: change.id) == nil ? [.text(.clears, change, change.id)] : []
        case .aliased:
            let json: JSONValue = [
                "alias": .string(change.other ?? ""),
                "created_at": .string(Timestamp.text(nanoseconds: change.atNanoseconds)),
                "entity_id": .string(change.id),
            ]
            return [PushItem(.aliases, change, id: "\(change.id) \(change.other ?? "")", json: json.encoded())]
        // Each store collects, purges and counts votes by itself.
        case .expired, .purged, .key, .signer, .voted, .stored, .restored, .deleted, .archived: return []
        }
    }
}

extension Memory {
    /// A restore is sent only for such a memory, because the peer's time for it would hide a later write.
    fileprivate func isUnchanged(since change: Change) -> Bool { version == Change.index(ofNumber: change.number) }
}

extension LinkKey {
    fileprivate var text: String { "\(sourceID) \(targetID) \(relation)" }
    fileprivate var json: JSONObject {
        JSONObject([
            ("relation", .string(relation)), ("source_id", .string(sourceID)), ("target_id", .string(targetID)),
        ])
    }
}

extension JSONObject {
    fileprivate func encoded() -> [UInt8] { JSONValue.object(self).encoded() }
}
