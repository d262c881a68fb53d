/// The erasures that a store remembers, without any text. After a restore, they say what must be erased again.
public enum ErasureList {
    /// Returns the erasures that callers asked for, oldest first. Each is followed by its memory's requests for approval,
    /// which an earlier backup may have in place of the memory. In a fleet, each shard lists its own.
    public static func of(
        _ operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> Stamped<[Erasure]> {
        try await operations.authenticator.authorizeAdmin(caller)
        try operations.fleetView.requireOnlyShard(caller)
        return try await operations.query("erasures", caller, needs: .admin) { (reader, _) throws(StoreError) in
            let requests = try reader.requestsOfErasedMemories()
            let erasures = try reader.erasures(limit: .max).reversed().filter { $0.id != Erasure.moveID }
            return erasures.flatMap { erasure in
                [erasure]
                    + requests[erasure.id, default: []].map { Erasure(index: erasure.index, id: $0, at: erasure.at) }
            }
        }
    }
}
