import JSON
import TextFormats

/// What keeps a removed part of a conversation from being captured again, and an erased one from being mined.
extension MemoryOperations {
    /// Returns the last version that was such a part in each namespace where a memory has been, newest first.
    func minedParts(_ id: String, _ caller: Caller) async throws(OperationError) -> [Memory] {
        let versions = try await read("mined part", caller.detached) { reader throws(StoreError) in
            try reader.keptVersions(of: id)
        }.value
        var namespaces = Set<String>()
        return versions.filter { $0.isMined && namespaces.insert($0.namespace).inserted }
    }

    /// Writes the record that keeps a part out of its namespace, while its conversation is still known.
    /// A failure is only logged, because a full disk must not prevent an erasure.
    func recordErasure(ofPart part: Memory, _ caller: Caller) async {
        let now = now().nanoseconds
        do {
            let captured = try await read("capture entry", caller.detached) { reader throws(StoreError) in
                try reader.captureEntry(of: part.id, in: part.namespace, removedAt: now, at: now)
            }.value
            guard let entry = captured ?? part.erasedPartEntry else { return }
            let space = RecordSpace(part.namespace.split(separator: "/").map(String.init))
            let key = (captured == nil ? "erased/" : "captured/") + part.id
            let step = RecordStep(.put(space, key: key, RecordContent(Array(entry.text.utf8))))
            _ = try await writeRecords([step], caller.detached)
        } catch {
            options.logger.warning(
                "cannot record the conversation of an erased part",
                metadata: ["id": "\(part.id)", "reason": "\(error)"])
        }
    }
}

extension Memory {
    /// What the miner's `ErasedParts` needs of this part. Nothing in it may confirm a guess of the text.
    fileprivate var erasedPartEntry: JSONValue? {
        guard !isCaptured else { return nil }
        let metadata = metadataObject
        if let keys = metadata[MetadataKey.minedKeys] { return ["messages": keys] }
        // What follows `#` is a hash of a text, and so is the whole id of a conversation that had none.
        guard let id = metadata[MetadataKey.minedID]?.stringValue?.prefix(while: { $0 != "#" }),
            id.count != 24 || !id.allSatisfy(\.isHexDigit)
        else { return nil }
        // The id of a note is its path, which often has its title.
        let origin = hexadecimal(SHA256Digest.of(Array(id.utf8)).prefix(12))
        let until = metadata[MetadataKey.minedUpdatedAt] ?? .string(updatedAt)
        return ["origin": .string(origin), "outline": .string(content.sizeOutline), "until": until]
    }
}
