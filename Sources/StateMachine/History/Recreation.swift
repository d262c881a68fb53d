/// Brings a removed memory back in a state that only its history has, from feature level 13 on.
extension ApplyContext {
    /// Returns where a memory was when it was removed. Its id belongs to those who can see that place.
    package func lastPlace(of id: String) throws(StoreError) -> Change.Place? {
        let last = try database.lastWrite(of: id)
        if last?.kind == .deleted { return last?.place }
        return try archivedRow(id).map { Change.Place(of: $0.memory) } ?? last?.place
    }

    func canSee(place: Change.Place) throws(StoreError) -> Bool {
        guard entry.auth.namespaces?.contains(place.namespace) ?? true else { return false }
        guard let position = entry.options.viewingNamespace, let scope = place.scope else { return true }
        let visible = Visibility(from: try storedSpelling(position)).scopes(in: place.namespace)
        return visible & (1 << RowScope.number(scope)) != 0
    }

    /// Evaluates the revert as a store. Going back beyond the last state also needs what that update would have needed.
    func evaluate(recreating store: StoreCommand) throws(StoreError) -> PolicyDecision {
        if let place = try lastPlace(of: store.id), let reason = denialReason(forWritingIn: place.namespace) {
            return .deny(reason)
        }
        // That row would get another id. The reason does not name its namespace, which the key may be unable to read.
        if let archived = try archivedRow(store.id), denialReason(forWritingIn: archived.memory.namespace) != nil {
            return .deny("an archived memory that this key may not change has the id now")
        }
        let storing = try evaluate(.store, in: store.namespace, caller: callerName, target: nil)
        guard let last = try newestState(of: store.id), last.version != entry.options.revertedVersion else {
            return storing
        }
        let update = UpdateCommand(
            id: store.id, tier: store.tier, namespace: store.namespace, expiresAt: store.expiresAt ?? "", at: store.at)
        return try storing.and(evaluate(update, of: last).decision)
    }

    /// Stores the memory under its id, with its age, links and aliases. Its last state leaves the archive.
    func recreate(_ store: StoreCommand) throws(StoreError) -> Outcome {
        guard try memory(id: store.id) == nil else { return .idTaken(id: store.id) }
        try freeTitle(store.namespace, store.title, at: store.at)
        if let holder = try memory(equivalentTo: store.namespace, store.title)?.memory {
            return .titleTaken(title: store.title, namespace: store.namespace, ownerID: holder.id)
        }
        var memory = store.memory(version: version)
        var leavesArchive = false
        if let last = try newestState(of: store.id) {
            memory.createdAt = try revertedState(of: store.id)?.createdAt ?? last.createdAt
            memory.updatedAt = later(store.at, than: last.updatedAt)
            memory.accessCount = last.accessCount
            memory.lastAccessedAt = last.lastAccessedAt
            leavesArchive = try isInArchive(last)
        }
        let removal = try database.lastWrite(of: store.id)
        try revive(memory.id)
        try with(\.notifiesSubscribers, true) { () throws(StoreError) in
            try insert(memory, as: leavesArchive ? .restored : .stored)
            if leavesArchive { try remove(.archive, key: [.text(memory.id)]) }
            try detachArchivedText(from: memory)
            if !entry.options.explicitExpiryIDs.isEmpty { try recordExplicitExpiry(memory) }
            if let removal, !leavesArchive { try restoreDependentRows(of: removal) }
            try restoreLinks(of: memory.id, at: store.at)
        }
        return .stored(id: memory.id, version: version, created: true)
    }

    private func newestState(of id: String) throws(StoreError) -> Memory? {
        var newest: Memory?
        try database.forEachVersion(of: id, below: .max) { state in
            newest = state
            return false
        }
        return newest
    }
}
