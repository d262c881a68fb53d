/// Returns the current memory for each of a shard's memories that is superseded.
struct CurrentIDsCall: ShardCall {
    static let name = "current-ids"
    var ids: [String]

    func run(
        on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> Stamped<[String: String]> {
        try await operations.query("successors", caller) { (reader, now) throws(StoreError) in
            try reader.currentIDs(of: ids, now: now.text)
        }
    }
}

/// Finds the corrections of a whole page, so that a client needs no request for each row.
extension Page<Memory> {
    /// Returns the id of the current memory for each superseded memory of a page that the caller has just read.
    /// - Returns: nil if a shard does not respond.
    public func currentIDs(
        on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> [String: String]? {
        let rows = try await places(on: operations, as: caller)
        guard operations.fleetView.isInFleet else {
            return try await CurrentIDsCall(ids: rows.map(\.id)).run(on: operations, as: caller.afterBarrier).value
        }
        // The page is still of use, and a client can ask for each row.
        let parts = try? await operations.gather(caller) { map in
            Dictionary(grouping: rows) { map.owner(of: $0.namespace) }.mapValues { CurrentIDsCall(ids: $0.map(\.id)) }
        }
        return parts?.reduce(into: [:]) { all, part in all.merge(part.reply.value) { first, _ in first } }
    }

    private func places(
        on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> [(id: String, namespace: String)] {
        switch rows {
        case .loaded(let memories): return memories.map { ($0.id, $0.namespace) }
        case .pinned(let pinned):
            let context = ReadContext(client: caller.client, name: "ids")
            do throws(ServiceError) {
                return try await operations.service.read(context, in: pinned.state) { (reader) throws(StoreError) in
                    var places: [(id: String, namespace: String)] = []
                    var cursor = Optional(pinned.cursor)
                    while let (memories, rest) = try cursor?.next(reader, PageLimits.chunkBytes) {
                        places += memories.map { ($0.id, $0.namespace) }
                        cursor = rest
                    }
                    return places
                }
            } catch {
                throw OperationError(.service(error))
            }
        }
    }
}
