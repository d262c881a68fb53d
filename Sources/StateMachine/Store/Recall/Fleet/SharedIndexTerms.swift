/// A recall in the form in which the shared index looks for it.
public struct SharedIndexTerms: Sendable {
    /// For each word of the query, the indexed words that count as a form of it.
    public var words: [[String]] = []
    /// The namespaces that both the query and the key reach, as in grants. Nil for all.
    public var patterns: [String]?
}

extension StoreReader {
    /// - Returns: nil if the best hits depend on something that the index does not apply: a filter, a time, a viewing
    ///   namespace, or the weights of `ranking=compat`.
    public func sharedIndexTerms(of query: RecallQuery, now: String) -> SharedIndexTerms? {
        let conditions: [Any?] = [query.tier, query.filter, query.since, query.until, query.asAgent, viewingNamespace]
        guard conditions.allSatisfy({ $0 == nil }), query.tags.isEmpty, query.ranking != .compat else { return nil }
        if case .within = timeConstraint(query, now: now) { return nil }
        let ranges = NamespaceRange.intersection(RowFilter.ranges(of: query), namespaces?.ranges)
        var terms = SharedIndexTerms(patterns: ranges?.map { $0.root + ($0.isSubtree ? "/**" : "") })
        for term in RecallTerms(query.ranking == .vector ? "" : query.context, database.segmenter).terms {
            let forms = term.forms.map { indexedWords(in: [$0], isQuery: true) }
            // The index has no positions, so the parts of a compound are words of their own.
            terms.words += forms.allSatisfy { $0.count == 1 } ? [forms.flatMap { $0 }] : forms[0].map { [$0] }
        }
        terms.words.removeAll(where: \.isEmpty)
        return terms
    }
}

extension SubtreeRules {
    /// Returns the shards that own memories which may not be stored in a region.
    public func shards(outside region: String?, in map: FleetMap) -> Set<String> {
        Set(all.filter { !$0.allows(region: region) }.flatMap { $0.owners(in: map) })
    }
}
