import JSON

/// What an erasure does for a part of a conversation that `mneme mine` stored.
extension MemoryOperations {
    /// Returns the last version of a memory, if it is such a part.
    func minedPart(_ id: String, _ caller: Caller) async throws(OperationError) -> Memory? {
        let last = try await read("mined part", caller.detached) { reader throws(StoreError) in
            try reader.history(of: id, before: nil, limit: 1)?.versions.first?.memory
        }.value
        return last?.isMined == true ? last : nil
    }

    /// Adds a part that release 0.2.0 captured to the `CaptureLedger`, so that it is not captured again.
    /// A failure is only logged, because a full disk must not prevent an erasure.
    func addToCaptureLedger(_ part: Memory, _ caller: Caller) async {
        guard part.namespace.hasSuffix("/conversations"), let conversation = part.metadataObject["mined_id"],
            ["mine-claude-code", "mine-codex"].contains(part.source)
        else { return }
        let entry: JSONValue = ["conversation": conversation, "until": .string(part.updatedAt)]
        let space = RecordSpace(part.namespace.split(separator: "/").map(String.init))
        let step = RecordStep(
            .put(space, key: "captured/" + part.id, RecordContent(Array(entry.text.utf8))),
            if: RecordStep.Condition(version: nil, skips: true))
        do { _ = try await writeRecords([step], caller.detached) } catch {
            options.logger.warning(
                "an erased part may be captured again", metadata: ["id": "\(part.id)", "reason": "\(error)"])
        }
    }
}
