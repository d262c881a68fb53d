import APICodec
import JSON
import MnemeStore

/// Converts changes to push items. An item carries the current state of its object, not the state at the time of the
/// change.
extension StoreReader {
    /// Returns the items for a page of changes, with one item per object.
    /// - Parameters:
    ///   - address: The peer's address. Changes that were pulled from this peer are not sent back to it.
    ///   - start: The last change before this node became the leader.
    package func pushItems(
        _ changes: [Change], for address: String, leadingAfter start: Int64 = 0
    ) throws(StoreError) -> [PushItem] {
        let renamed = Set(changes.filter { $0.detail == Change.renamed }.map { Array($0.id.utf8) })
        var items: [PushItem] = []
        for change in changes where change.origin != address {
            items += try pushItems(change, isRenamed: renamed.contains(Array(change.id.utf8)))
        }
        return PushItem.merging(items).map { item in
            var item = item
            item.precedesLeader = item.changes.allSatisfy { $0.number <= start && $0.origin != Change.correction }
            return item
        }
    }

    /// Returns the items for changes that the peer rejected earlier. If such a change freed a title and another memory
    /// has taken it, an ai-memory v0.6.3 node, which merges by title, has merged that memory into its outdated row.
    /// That memory is therefore sent again too.
    package func pushItems(retrying changes: [Change], for address: String) throws(StoreError) -> [PushItem] {
        let letters = try deadLetters(of: address, limit: DeadLetter.perPeerMax)
        let journaled = Set(letters.filter { $0.journalElement != nil }.map(\.change))
        var changes = changes
        // An entry of `RenameJournal` is retried by finishing its rename.
        for index in changes.indices where journaled.contains(changes[index].number) {
            changes[index].detail = Change.renamed
        }
        let conflicts = Set(letters.filter { PushRejection($0) == .standardConflict }.map(\.change))
        var items = try pushItems(changes, for: address).map { item throws(StoreError) -> PushItem in
            guard item.isOfStandard else { return item }
            // A later change of the standard is delivered or retried by itself.
            let lastSet = Change.index(ofNumber: try lastStandardChange(.standardSet, of: item.id) ?? 0)
            let isMissed = item.changes.contains {
                !conflicts.contains($0.number) && Change.index(ofNumber: $0.number) >= lastSet
            }
            return item.resent(replacing: isMissed ? .earlierState : .nothing)
        }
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
        item.earlierVersions = try earlierVersions(of: memory)
        item.isOutdatedAtPeer = isOutdated
        return item
    }

    /// The item for a deletion or an archiving.
    func removalItem(_ list: PushList, _ change: Change) throws(StoreError) -> PushItem {
        let removal = try heldRemoval(of: change.id)
        var item = PushItem.text(removal == .archived ? .archives : list, change, change.id)
        item.isPurge = removal ?? .erased != .erased
        item.presenceTime = list == .deletions ? try presenceTime(of: change.id) : try archivingTime(of: change.id)
        return item
    }

    /// Returns the current state of a memory for a change that freed its title but was superseded by a later change.
    /// Waiting for the later change would let a v0.6.3 node merge the next memory with that title into its outdated
    /// row.
    private func itemFreeingTitle(_ change: Change) throws(StoreError) -> [PushItem] {
        if let live = try memory(id: change.id) { return [try item(live, change, isOutdated: true)] }
        if try isDeleted(change.id) { return [try removalItem(.deletions, change)] }
        // Another store's archiving is not relayed, because the peer may have restored the memory since.
        let archiving = Change(number: change.number, kind: .archived, id: change.id)
        if change.origin != nil, try lastOrigin(of: archiving) != nil { return [] }
        return try isArchivedForPeers(change.id) ? [removalItem(.archives, change)] : []
    }

    /// Updates the items to the current rows of their memories, and drops items that later changes have invalidated.
    func refreshed(_ items: [PushItem]) throws(StoreError) -> [PushItem] {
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

    /// Returns the links of these memories, and the bindings that make them a namespace's standard (its standing
    /// instructions). A v0.6.3 node removes both together with the memories' rows. `RenameJournal` restores the
    /// standards that the node had, so a binding is normally only compared.
    /// - Parameter time: A standard that another store set after it may have reached the node too late for the journal.
    func dependents(of memories: [PushItem], concurrentAfter time: Int64) throws(StoreError) -> [PushItem] {
        var found: [PushItem] = []
        for item in memories {
            // A rejected link is dead-lettered under the rename's change number, so that a retry resends all links.
            guard let change = item.renameChange else { continue }
            for binding in try standardBindings(ofMemory: item.id) {
                let set = Change(number: change.number, kind: .standardSet, id: binding.namespace)
                let number = try lastStandardChange(.standardSet, of: binding.namespace) ?? 0
                let last = try changes(through: number, limit: 1).first
                // A later local change is pushed by itself.
                if number > change.number, last?.origin == nil { continue }
                let isConcurrent = last.map { $0.origin != nil && $0.atNanoseconds > time } ?? false
                let replaceable: PushItem.Replaceable = isConcurrent ? .absence : .nothingAfterRename
                found.append(PushItem.standard(binding, set).withOwnNumber().resent(replacing: replaceable))
            }
            found += try links(of: item.id).map { link in
                let key = LinkKey(sourceID: link.sourceID, targetID: link.targetID, relation: link.relation)
                return .link(LinkRow(key: key, createdAt: link.createdAt), change)
            }
        }
        return found
    }

    /// Returns the rows that a peer needs before it can accept an item: both memories of a link, the memory of a
    /// standard, or the row to be archived.
    func prerequisites(of item: PushItem) throws(StoreError) -> [PushItem] {
        guard let change = item.changes.first else { return [] }
        if item.list == .archives {
            // If another memory has taken the title, send nothing: the peer would merge the row into that memory.
            guard let archived = try archivedMemory(id: item.id), try titleHolder(for: archived) == nil else {
                return []
            }
            return [try self.item(archived, change)]
        }
        // A rename resends old links. A peer that lacks the other memory of one has removed that memory.
        if item.list == .links, !change.id.isEmpty, !item.changes.contains(where: { $0.kind == .linked }) { return [] }
        let value: JSONValue
        // An item that is not JSON names no rows.
        do throws(JSONError) { value = try JSONValue.parse(item.json) } catch { return [] }
        var found: [PushItem] = []
        for field in ["source_id", "target_id", "standard_id"] {
            guard let id = value[field]?.stringValue, let memory = try memory(id: id) else { continue }
            found.append(try self.item(memory, change))
        }
        return found
    }

    /// - Parameter isRenamed: Whether the same page contains a change of the memory's title.
    private func pushItems(_ change: Change, isRenamed: Bool) throws(StoreError) -> [PushItem] {
        // Memories and deletions from other stores are relayed, since their source may be down. All other changes are
        // pushed only by the store that made them.
        let isLocal = change.origin == nil
        switch change.kind {
        case .stored, .restored:
            guard let memory = try memory(id: change.id) else {
                return change.detail == Change.renamed ? try itemFreeingTitle(change) : []
            }
            // A peer may have pulled a restored memory back under a title that it had before it was archived.
            // Another store's edit of an archived memory is relayed as an ordinary write, without a deletion.
            let isRelayedEdit = !isLocal && change.before.map(memory.isEdit) == true
            let item = try item(memory, change, isOutdated: isRenamed || change.kind == .restored && !isRelayedEdit)
            guard change.kind == .restored, isLocal, memory.isUnchanged(since: change) else { return [item] }
            return [.text(.restores, change, change.id), item]
        case .deleted:
            // An id that has been revived since must not be sent as deleted, even if it is archived now.
            guard try isDeleted(change.id) else { return try itemFreeingTitle(change) }
            return try memory(id: change.id) == nil ? [removalItem(.deletions, change)] : itemFreeingTitle(change)
        case .archived:
            guard isLocal else { return [] }
            guard try memory(id: change.id) == nil else { return try itemFreeingTitle(change) }
            // `otherID` marks an id that another store uses for a local memory. The local archive has no row under that
            // id, so it is not checked.
            if change.detail != Change.otherID, try !isArchived(change.id) { return try itemFreeingTitle(change) }
            return [try removalItem(.archives, change)]
        default: return isLocal ? try localOnlyPushItems(change) : []
        }
    }

    func localOnlyPushItems(_ change: Change) throws(StoreError) -> [PushItem] {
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
            guard let action = try pendingAction(id: change.id), action.isSharedWithPeers else { return [] }
            return [.pending(action, change)]
        case .decided:
            // A peer that receives only the decision runs the action as a new write, which would hide later changes
            // made here. So the closed action is sent first, and its result is sent as ordinary changes.
            guard let action = try pendingAction(id: change.id), action.isSharedWithPeers else { return [] }
            let json: JSONValue = [
                "approved": .bool(change.detail == "approved"), "decider": .string(change.agentID ?? "anonymous"),
                "id": .string(change.id),
            ]
            return [.pending(action, change), PushItem(.decisions, change, id: change.id, json: json.encoded())]
        case .standardSet, .standardCleared:
            let binding = try standardBinding(of: change.id)
            guard (binding != nil) == (change.kind == .standardSet) else { return [] }
            var item = binding.map { PushItem.standard($0, change) } ?? PushItem.text(.clears, change, change.id)
            item.presenceTime = try standardTime(of: change.id, ifUnknown: change.atNanoseconds)
            return [item]
        case .aliased:
            // The alias is no longer kept if its entity was deleted.
            guard change.other != nil else { return [] }
            let json: JSONValue = [
                "alias": .string(change.other ?? ""),
                "created_at": .string(Timestamp.text(nanoseconds: change.atNanoseconds)),
                "entity_id": .string(change.id),
            ]
            return [PushItem(.aliases, change, id: "\(change.id) \(change.other ?? "")", json: json.encoded())]
        case .purged: return try heldRemoval(of: change.id) == .purged ? [removalItem(.deletions, change)] : []
        // Each store does its own garbage collection and vote counting.
        case .expired, .erased, .key, .signer, .voted, .stored, .restored, .deleted, .archived: return []
        // Federation covers only memories.
        case .recordPut, .recordDeleted, .recalled, .movedIn, .movedOut, .handover: return []
        }
    }
}

extension Memory {
    fileprivate func isEdit(of earlier: Memory) -> Bool {
        content != earlier.content || hasSameTitle(as: earlier) && !hasSameWrittenFields(as: earlier)
    }

    /// Whether the memory has not been written since the change. A restore is sent only then, because the timestamp
    /// that the peer assigns to it would hide a later write.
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
