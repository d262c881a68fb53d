// What among the memories of one topic contradicts what.

public struct ContradictingPair: WeighedRow {
    public var key: LinkKey
    /// No link says so: the two only have different contents.
    public var isSynthesized: Bool
    public var weightBytes: Int { 160 }
}

/// What is compared of a memory. Contents are long and mostly alike, so each is looked at once.
private struct Compared {
    var id: String
    var title: [UInt8]
    var contentDigest: [UInt8]
}

extension MemoryOperations {
    private static let candidatesDefault = 50
    /// Synthesized pairs grow with the square of the candidates.
    public static let pairsMax = 10_000

    /// - Returns: stored links first, then a pair for every two memories that say something else. There may be more
    ///   when the page has a continuation, or `pairsMax` is reached.
    public func contradictions(
        topic: String?, namespace: String?, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(memories: Page<Memory>, pairs: [ContradictingPair])> {
        if topic == nil, namespace == nil { throw .invalid("topic or namespace is required") }
        try check(namespace.flatMap(Validation.namespace))
        let usual = topic == nil ? Self.candidatesDefault : PageLimits.rowsMax
        var query = ListQuery(namespace: namespace, limit: min(limit ?? usual, PageLimits.rowsMax))
        query.topic = topic
        return try await pagedQuery("contradictions", caller) { [query] (reader, now) throws(StoreError) in
            var compared: [Compared] = []
            let selection = try reader.select(query, now: now.text).filter(reader) { memory in
                let digest = SHA256Digest.of(Array(memory.content.utf8))
                compared.append(Compared(id: memory.id, title: Array(memory.title.utf8), contentDigest: digest))
                return true
            }
            let pairs = try Self.storedPairs(compared, reader) + Self.synthesizedPairs(compared, hasTopic: topic != nil)
            return try reader.page(selection, limit: query.limit).map { ($0, pairs) }
        }
    }

    private static func storedPairs(
        _ compared: [Compared], _ reader: StoreReader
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

    private static func synthesizedPairs(_ compared: [Compared], hasTopic: Bool) -> [ContradictingPair] {
        var found: [ContradictingPair] = []
        for (place, first) in compared.enumerated() {
            for second in compared.dropFirst(place + 1)
            where (hasTopic || first.title == second.title) && first.contentDigest != second.contentDigest {
                if found.count == pairsMax { return found }
                let key = LinkKey(sourceID: first.id, targetID: second.id, relation: "contradicts")
                found.append(ContradictingPair(key: key, isSynthesized: true))
            }
        }
        return found
    }
}
