// Finds memories on the same topic that may contradict each other.

/// Two memories that are linked as contradicting, or that are assumed to contradict each other.
public struct ContradictingPair: SizedRow {
    public var key: LinkKey
    /// True if no stored link exists and the pair was inferred from differing content alone.
    public var isSynthesized: Bool
    public var estimatedBytes: Int { 160 }
}

/// The fields of a memory that are compared. Contents are long and often similar, so each is hashed once.
private struct ComparedMemory {
    var id: String
    var title: [UInt8]
    var contentDigest: [UInt8]
}

extension MemoryOperations {
    private static let candidatesDefault = 50
    /// The maximum number of synthesized pairs, whose count grows quadratically with the number of candidates.
    public static let pairsMax = 10_000

    /// Lists the memories of a topic or namespace, and the pairs among them that may contradict each other.
    /// - Returns: The stored contradiction links, followed by a synthesized pair for every two memories with different
    ///   content. The result may be incomplete if the page has a continuation or `pairsMax` is reached.
    public func contradictions(
        topic: String?, namespace: String?, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(memories: Page<Memory>, pairs: [ContradictingPair])> {
        if topic == nil, namespace == nil { throw .invalid("topic or namespace is required") }
        try check(namespace.flatMap(Validation.namespace))
        try fleetView.requireOwner(ofOptional: namespace, caller)
        let defaultLimit = topic == nil ? Self.candidatesDefault : PageLimits.rowsMax
        var query = ListQuery(namespace: namespace, limit: min(limit ?? defaultLimit, PageLimits.rowsMax))
        query.topic = topic
        return try await pagedQuery("contradictions", caller) { [query] (reader, now) throws(StoreError) in
            var compared: [ComparedMemory] = []
            let selection = try reader.select(query, now: now.text).filter(reader) { memory in
                let digest = SHA256Digest.of(Array(memory.content.utf8))
                compared.append(ComparedMemory(id: memory.id, title: Array(memory.title.utf8), contentDigest: digest))
                return true
            }
            let pairs = try Self.storedPairs(compared, reader) + Self.synthesizedPairs(compared, hasTopic: topic != nil)
            return try reader.page(selection, limit: query.limit).map { ($0, pairs) }
        }
    }

    private static func storedPairs(
        _ compared: [ComparedMemory], _ reader: StoreReader
    ) throws(StoreError) -> [ContradictingPair] {
        let ids = Set(compared.map(\.id))
        var keys = Set<LinkKey>()
        for memory in compared {
            for link in try reader.links(of: memory.id)
            where ids.contains(link.sourceID) && ids.contains(link.targetID) && link.relation.contains("contradict") {
                keys.insert(LinkKey(sourceID: link.sourceID, targetID: link.targetID, relation: link.relation))
            }
        }
        return keys.sorted { ($0.sourceID, $0.targetID, $0.relation) < ($1.sourceID, $1.targetID, $1.relation) }
            .map { ContradictingPair(key: $0, isSynthesized: false) }
    }

    private static func synthesizedPairs(_ compared: [ComparedMemory], hasTopic: Bool) -> [ContradictingPair] {
        var found: [ContradictingPair] = []
        for (index, first) in compared.enumerated() {
            for second in compared.dropFirst(index + 1)
            where (hasTopic || first.title == second.title) && first.contentDigest != second.contentDigest {
                if found.count == pairsMax { return found }
                let key = LinkKey(sourceID: first.id, targetID: second.id, relation: "contradicts")
                found.append(ContradictingPair(key: key, isSynthesized: true))
            }
        }
        return found
    }
}
