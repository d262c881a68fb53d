// What an agent sees from a project: the current memories of its namespace, of the ancestors and of `global`.

extension NamespacePath {
    static func visible(fromProject namespace: String) -> [String] {
        ancestors(namespace).filter { $0 != "global" } + ["global"]
    }
}

extension NamespaceRange {
    /// - Parameter shared: The patterns of further namespaces, such as `ops/**`. The ranges may then overlap.
    static func visible(fromProject namespace: String, shared: [String]?) -> [NamespaceRange] {
        let own = NamespacePath.visible(fromProject: namespace)
        let others = NamespaceSet(.read, by: (shared ?? []).map { Grant(.read, in: $0) })
        return own.map { NamespaceRange(root: $0) } + (others?.ranges ?? [])
    }
}

extension QueryParts {
    mutating func requireNamespace(within ranges: [NamespaceRange]) {
        let subtrees = ranges.filter(\.isSubtree).map(\.root)
        guard !subtrees.isEmpty else { return requireNamespace(among: ranges.map(\.root)) }
        let choices = ranges.map { _ in "+namespace = ?" } + subtrees.map { _ in "+namespace >= ? AND +namespace < ?" }
        let bounds = ranges.map(\.root) + subtrees.flatMap { [$0 + "/", $0 + "0"] }
        require("(\(choices.joined(separator: " OR ")))", with: bounds.map { .text($0) })
    }
}

extension StoreReader {
    /// Returns the ids of the memories that supersede this one in turn. The last is the current one.
    public func successors(of memory: Memory, now: String) throws(StoreError) -> [String] {
        var chains = try SuccessorChains(database, visibility: visibilityScope, now: now)
        return try chains.chain(after: memory).map(\.id)
    }

    /// Returns up to `limit` important and new memories of each namespace that a project sees. Unlike a list, it leaves
    /// the order of equal dates open, because sorting them would read all rows of a bulk write.
    public func sample(ofProject project: String, limit: Int, now: String) throws(StoreError) -> [Memory] {
        var found: [Int64] = []
        for namespace in NamespacePath.visible(fromProject: project) {
            let parts = conditions(of: ListQuery(namespace: namespace, limit: limit), now: now)
            let sql = "SELECT row FROM memories \(parts.whereClause) ORDER BY priority DESC, updated_at DESC LIMIT ?"
            found += try rows(sql, parts.arguments + [.integer(Self.limit(limit))])
        }
        return try memories(found)
    }

    /// Returns a range of the current memories that a project sees, in the order of `list`.
    public func current(
        inProject project: String, shared: [String]? = nil, _ range: Range<Int>, filter: ValueFilter? = nil,
        isNewestFirst: Bool = false,
        now: String
    ) throws(StoreError) -> [Memory] {
        var chains = try SuccessorChains(database, visibility: visibilityScope, now: now)
        var found: [(row: Int64, position: ListPosition)] = []
        var seen: Set<Int64> = []
        for namespaces in NamespaceRange.visible(fromProject: project, shared: shared) {
            var query = ListQuery(namespace: namespaces.root, limit: range.count)
            query.reachesSubtree = namespaces.isSubtree
            query.filter = filter
            if isNewestFirst { query.order = .updated }
            let wanted = found.count + range.upperBound
            while found.count < wanted {
                let rows = try rowNumbers(query, now: now)
                if rows.isEmpty { break }
                for row in rows {
                    let memory = try memory(row: row)
                    let position = ListPosition(
                        priority: isNewestFirst ? 0 : memory.priority, updatedAt: memory.updatedAt, id: memory.id)
                    if seen.insert(row).inserted, !memory.isPlaceholder, try chains.chain(after: memory).isEmpty {
                        found.append((row, position))
                    }
                    if isNewestFirst {
                        query.afterTime = TimePosition(time: memory.updatedAt, id: memory.id)
                    } else {
                        query.after = position
                    }
                }
            }
        }
        found.sort {
            ($0.position.priority, $0.position.updatedAt, $1.position.id)
                > ($1.position.priority, $1.position.updatedAt, $0.position.id)
        }
        return try memories(found.dropFirst(range.lowerBound).prefix(range.count).map(\.row))
    }

    /// Returns the pinned memories of one namespace that are not superseded, newest first.
    public func pinned(in namespace: String, filter: ValueFilter?, now: String) throws(StoreError) -> [Memory] {
        var chains = try SuccessorChains(database, visibility: visibilityScope, now: now)
        var query = ListQuery(namespace: namespace, limit: Self.pinnedMax)
        query.minPriority = .init(RememberCommand.pinnedPriority)
        query.filter = filter
        var found: [Memory] = []
        for memory in try memories(rowNumbers(query, now: now)) where !memory.isPlaceholder {
            if try chains.chain(after: memory).isEmpty { found.append(memory) }
        }
        return found
    }

    private static let pinnedMax = 200
}
