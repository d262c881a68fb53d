// Restricts a reader to the memories and changes that its caller may see.

extension StoreReader {
    /// Returns a reader of the same state that sees only these namespaces.
    /// - Parameter agentID: the agent of the key.
    public func restricted(to namespaces: NamespaceSet?, agentID: String? = nil) -> StoreReader {
        var reader = self
        reader.agentID = agentID
        reader.namespaces = namespaces
        return reader
    }

    /// Returns a reader that sees only a namespace and those below it, as far as this one does.
    public func narrowed(toSubtree root: String?) -> StoreReader {
        guard let subtree = NamespaceSet(subtree: root) else { return self }
        return restricted(to: namespaces?.intersection(subtree) ?? subtree, agentID: agentID)
    }

    /// Whether this reader's key may read the namespace.
    public func canRead(_ namespace: String) -> Bool { namespaces?.contains(namespace) ?? true }

    /// Sorting this many rows takes a few milliseconds.
    private static let fewRowsMax: Int64 = 5_000

    /// Restricts a query to the key's rows by row number if there are few of them, so that it need not scan other
    /// namespaces.
    /// - Returns: the FROM clause that the query must then use, or nil if no condition was added.
    func restrictToFewRows(_ parts: inout QueryParts) throws(StoreError) -> String? {
        guard let namespaces else { return nil }
        let own = namespaces.selecting("row", from: "memories")
        let bounds: [QueryParts.Argument] = namespaces.bounds.map { .text($0) }
        // If the key's rows are a large share of the store, a scan in any order finds them quickly.
        let limit = min(Self.fewRowsMax, allocatedRowCount / 20)
        let sql = "SELECT count(*) FROM (\(own) LIMIT ?)"
        guard let count = try rows(sql, bounds + [.integer(limit)]).first, count < limit else { return nil }
        parts.require("memories.row IN (\(own))", with: bounds)
        return "memories NOT INDEXED"
    }

    /// Returns a reader of the same state that sees only the memories visible from the given viewing namespace.
    public func viewed(from position: String?) -> StoreReader {
        var reader = self
        reader.viewingNamespace = position.map(storedSpelling)
        return reader
    }

    var visibilityScope: VisibilityScope { visibilityScope(from: viewingNamespace) }

    func visibilityScope(from position: String?) -> VisibilityScope {
        VisibilityScope(viewingNamespace: position, namespaces: namespaces, hidesUnowned: fleet?.hidesRows == true)
    }

    func canSee(_ memory: Memory) -> Bool { canSeeVersion(memory) && !hides(memory.namespace) }

    /// An earlier version stays with its memory, even if another shard owns the namespace that it was in.
    func canSeeVersion(_ memory: Memory) -> Bool {
        canRead(memory.namespace) && (viewingNamespace.map { Visibility(from: $0).includes(memory) } ?? true)
    }

    /// Returns the change without the fields that this reader may not see, or nil if it may not see the change at all.
    public func redacted(_ change: Change) throws(StoreError) -> Change? {
        guard change.kind != .movedIn, change.kind != .movedOut, change.kind != .recalled, change.kind != .handover
        else { return nil }
        var seen = change
        guard visibilityScope.isRestricted else { return seen }
        if let before = seen.before, !canSee(before) { seen.before = nil }
        if !canSee(seen.otherPlace) { seen.otherPlace = nil }
        switch change.kind {
        case .linked, .unlinked, .invalidated:
            if seen.otherPlace == nil { return nil }
        case .standardSet, .standardCleared:
            if seen.otherPlace == nil { seen.other = nil }
        case .stored where !canSee(seen.place):
            // A move to a hidden place is reported as a change in the place that the memory left.
            seen.place = seen.otherPlace
            seen.other = seen.namespace
            seen.title = seen.before?.title
        case .key, .signer: return namespaces == nil ? seen : nil
        default: break
        }
        return canSee(seen.place) ? seen : nil
    }

    func canSee(_ place: Change.Place?) -> Bool {
        guard let place, canRead(place.namespace) else { return false }
        guard let viewingNamespace, let scope = place.scope else { return true }
        return Visibility(from: viewingNamespace).scopes(in: place.namespace) & (1 << RowScope.number(scope)) != 0
    }
}
