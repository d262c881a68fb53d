// Finds the copies that must be erased with a memory: those that were made from it, are in another namespace, and have
// one of its texts. A correction stays in the namespace of its memory, so it is never one of them.

/// Returns what a shard has of some memories. The hashes are only compared, and never stored.
struct TextHashesCall: ShardCall {
    struct Texts: Codable, Sendable {
        var namespace: String
        /// Of each version that is kept, newest first.
        var hashes: [String]
    }

    static let name = "text-hashes"
    var ids: [String]

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> [String: Texts] {
        try await operations.read("text hashes", caller) { reader throws(StoreError) in
            var texts: [String: Texts] = [:]
            for id in ids {
                let versions = try reader.keptVersions(of: id)
                let hashes = versions.map { hexadecimal(SHA256Digest.of(Array($0.content.utf8))) }
                texts[id] = versions.first.map { Texts(namespace: $0.namespace, hashes: hashes) }
            }
            return texts
        }.value
    }
}

/// Finds and erases the promoted copies that have one of the texts of their source.
struct IdenticalCopies {
    let operations: MemoryOperations

    /// Returns those of the derived memories on one shard that are identical copies of the sources on this one.
    /// - Parameter shard: Nil is this shard.
    func find(
        among derived: [String], of sources: [String], on shard: String? = nil, _ caller: Caller
    ) async throws(OperationError) -> [String] {
        guard !derived.isEmpty else { return [] }
        let originals = try await TextHashesCall(ids: sources).run(on: operations, as: caller.detached).values
        let namespaces = Set(originals.map(\.namespace))
        let hashes = Set(originals.flatMap(\.hashes))
        let call = TextHashesCall(ids: derived)
        let found =
            if let shard { try await operations.ask(shard, call, as: .fleet) } else {
                try await call.run(on: operations, as: caller.detached)
            }
        return found.filter { !namespaces.contains($0.value.namespace) && hashes.contains($0.value.hashes[0]) }
            .filter { caller.permit?.may(.admin, in: $0.value.namespace) != false }.keys.sorted()
    }

    /// Erases the identical copies of a memory on every shard, and returns their ids. Call it while the memory has its
    /// text, so that a retry still finds them.
    func erase(of id: String, _ caller: Caller) async throws(OperationError) -> [String] {
        let derived = try await operations.derivedIDs(from: [id], caller).ids
        var sender = caller.withoutIdempotency
        sender.routing = RequestRouting()
        var erased = try await find(among: derived, of: [id], caller)
        for copy in erased { _ = try await operations.erase(id: copy, waitMilliseconds: 0, hasMore: true, sender) }
        for shard in operations.service.fleet()?.otherShardNames ?? [] {
            let copies: [String]
            // The erasure itself reports a shard that does not answer.
            do { copies = try await find(among: derived, of: [id], on: shard, caller) } catch { continue }
            for copy in copies {
                _ = try await operations.ask(shard, EraseCopiesCall(id: copy, isHolder: true, titles: []), as: sender)
            }
            erased += copies
        }
        return erased
    }
}
