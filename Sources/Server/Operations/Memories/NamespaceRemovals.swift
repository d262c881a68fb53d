import JSON

/// What capture and `mneme mine` need to know of the removals in a namespace, besides its records.
public struct NamespaceRemovals {
    private let operations: MemoryOperations
    private let caller: Caller

    public init(_ caller: Caller, on operations: MemoryOperations) {
        self.operations = operations
        self.caller = caller
    }

    /// Returns the entries that the `CaptureLedger` of a namespace lacks for removed memories, by memory id.
    public func captures(in namespace: String?) async throws(OperationError) -> JSONValue {
        guard let namespace else { throw .invalid("removed_captures needs a namespace") }
        let now = operations.now().nanoseconds
        return try await read("removed captures", onOwnerOf: namespace) { reader throws(StoreError) in
            JSONValue.object(try reader.removedCaptures(in: namespace, at: now))
        }
    }

    /// Returns when a namespace was last erased as a whole, or null. That also erased the records of its erased parts.
    public func lastErasure(of namespace: String?) async throws(OperationError) -> JSONValue {
        guard let namespace else { throw .invalid("erased_at needs a namespace") }
        return try await read("erased namespace", onOwnerOf: namespace) { reader throws(StoreError) in
            JSONValue.nullable(try reader.lastErasure(ofNamespace: namespace))
        }
    }

    private func read(
        _ name: String, onOwnerOf namespace: String, _ body: @escaping MemoryOperations.Read<JSONValue>
    ) async throws(OperationError) -> JSONValue {
        let reach = ShardReach(namespace, orBelow: false)
        return try await operations.read(within: reach, caller) { caller throws(OperationError) in
            try await operations.read(name, caller, body).value
        } acrossShards: { () throws(OperationError) in
            try operations.fleetView.requireOwner(of: namespace, caller)
            throw .unavailable("\(namespace) is on another shard, or is moving there")
        }
    }
}
