/// A summary of the changes after a position in the change stream, for clients that only need to know what to read
/// again.
public struct ChangeSummary: Sendable, Codable {
    public var memoryIDs = Set<String>()
    public var namespaces = Set<String>()
    /// The namespaces whose standard (the memory that holds a namespace's rules and policy) was set or cleared.
    public var standards = Set<String>()
    public var hasRemovals = false
    /// Whether some changes were no longer retained or exceeded the limit, so that anything may have changed.
    public var isIncomplete = false
    /// The position to pass in the next call. It is valid on every node.
    public var last: Int64

    public var isEmpty: Bool { !isIncomplete && memoryIDs.isEmpty && standards.isEmpty }

    fileprivate mutating func add(_ change: Change) {
        switch change.kind {
        case .stored, .restored, .deleted, .archived, .expired, .erased:
            memoryIDs.insert(change.id)
            namespaces.formUnion(change.namespaces)
            if change.kind != .stored, change.kind != .restored { hasRemovals = true }
        case .linked, .unlinked, .invalidated: memoryIDs.formUnion([change.id, change.other ?? change.id])
        case .standardSet, .standardCleared: standards.insert(change.id)
        case .handover: isIncomplete = true
        case .queued, .voted, .decided, .purged, .aliased, .key, .signer, .recordPut, .recordDeleted, .recalled: break
        case .movedIn, .movedOut: break
        }
    }
}

extension MemoryOperations {
    private static let changesMax = 1_000

    /// Summarizes the changes that are visible to the caller after a position.
    /// - Parameter position: The `last` value of the previous result. Nil starts from the current position.
    public func changed(after position: Int64?, _ caller: Caller) async throws(OperationError) -> Stamped<ChangeSummary>
    {
        try await query("changes", caller) { (reader, _) throws(StoreError) in
            let page = try reader.changes(after: position ?? .max, limit: Self.changesMax)
            var names = ChangeSummary(last: page.last)
            // A position beyond the end of the stream comes from a store that has since been replaced.
            names.isIncomplete = page.hasGap || page.changes.count == Self.changesMax || position ?? 0 > page.last
            for change in page.changes {
                if let seen = change.kind == .handover ? change : try reader.redacted(change) {
                    names.add(seen)
                } else {
                    names.standards.formUnion(try reader.standards(affectedBy: change))
                }
            }
            return names
        }
    }

    /// Returns one page of the names of the visible namespaces that have a standard, in byte order.
    public func namespacesWithStandard(
        after cursor: String, limit: Int, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        guard fleetView.isInFleet else {
            return try await ownNamespacesWithStandard(after: cursor, limit: limit, caller)
        }
        let inherited = try await standardsQuery("standard names", caller) { (reader, _) throws(StoreError) in
            try reader.namespacesInheritedByKey()
        }
        let call = NamespaceNamesCall(after: cursor, limit: limit, withStandard: true)
        return try await gatherNames(call, adding: inherited.value, caller)
    }

    func ownNamespacesWithStandard(
        after cursor: String, limit: Int, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[String]> {
        try await query("standard names", caller) { (reader, _) throws(StoreError) in
            var names = [String]()
            var last = cursor
            while names.count < limit {
                let page = try reader.standardBindings(after: last, limit: limit).map(\.namespace)
                guard let end = page.last else { break }
                names += try reader.withVisibleStandard(page.filter { !reader.hides($0) })
                last = end
            }
            return Array(names.prefix(limit))
        }
    }
}
