/// Runs the reads of records that have a query. They get their vectors as a recall does.
extension MemoryOperations {
    func searchRecords(
        _ requested: [RecordQuery], _ caller: Caller
    ) async throws(OperationError) -> Stamped<[RecordPage<StoredRecord>]> {
        try caller.authorize(.read)
        return try await withModel { (embedding) throws(OperationError) in
            var queries = requested
            let searches = queries.indices.filter { queries[$0].search != nil }.prefix(RecordLimits.searchesMax)
            for index in searches {
                // With a basis, the node that was asked has computed the vector.
                guard var search = queries[index].search, search.basis == nil else { continue }
                await embed(&search, by: embedding)
                queries[index].search = search
            }
            return try await semanticQuery("records", by: embedding, caller) {
                [queries] (reader, late, now) throws(StoreError) in
                var queries = queries
                for index in searches where queries[index].search?.late.model == late.model {
                    queries[index].search?.late = late
                }
                return try reader.records(queries, at: now.nanoseconds)
            }
        }
    }

    func embed(_ search: inout TextQuery, by embedding: EmbeddingService?) async {
        search.vector = await embedding?.query(search.text)
        search.isMultilingual = search.vector != nil && hasMultilingualModel
        search.late.model = embedding?.model.tag
    }
}

extension [RecordPage<StoredRecord>]: SemanticQueryResult {
    var wantedTexts: [String] {
        var seen = Set<String>()
        return reversed().flatMap { $0.ranking?.wantedTexts ?? [] }.filter { seen.insert($0).inserted }
    }
}
