import JSON

/// What keeps a removed part of a conversation from being captured again.
extension MemoryOperations {
    /// Returns the last version of a memory, if it is such a part.
    func minedPart(_ id: String, _ caller: Caller) async throws(OperationError) -> Memory? {
        let last = try await read("mined part", caller.detached) { reader throws(StoreError) in
            try reader.history(of: id, before: nil, limit: 1)?.versions.first?.memory
        }.value
        return last?.isMined == true ? last : nil
    }

    /// Returns the entries that the `CaptureLedger` of a namespace lacks for removed memories, by memory id.
    public func removedCaptures(in namespace: String?, _ caller: Caller) async throws(OperationError) -> JSONValue {
        guard let namespace else { throw .invalid("removed_captures needs a namespace") }
        let now = now().nanoseconds
        return try await read(within: ShardReach(namespace, orBelow: false), caller) { caller throws(OperationError) in
            try await read("removed captures", caller) { reader throws(StoreError) in
                JSONValue.object(try reader.removedCaptures(in: namespace, at: now))
            }.value
        } acrossShards: { () throws(OperationError) in
            try fleetView.requireOwner(of: namespace, caller)
            throw .unavailable("\(namespace) is on another shard, or is moving there")
        }
    }

    /// Completes a part's entry in the `CaptureLedger` while its conversation is still known.
    /// A failure is only logged, because a full disk must not prevent an erasure.
    func addToCaptureLedger(_ part: Memory, _ caller: Caller) async {
        let now = now().nanoseconds
        do {
            let entry = try await read("capture entry", caller.detached) { reader throws(StoreError) in
                try reader.captureEntry(of: part.id, in: part.namespace, removedAt: now, at: now)
            }.value
            guard let entry else { return }
            let space = RecordSpace(part.namespace.split(separator: "/").map(String.init))
            let step = RecordStep(.put(space, key: "captured/" + part.id, RecordContent(Array(entry.text.utf8))))
            _ = try await writeRecords([step], caller.detached)
        } catch {
            options.logger.warning(
                "cannot record the conversation of an erased part",
                metadata: ["id": "\(part.id)", "reason": "\(error)"])
        }
    }
}
