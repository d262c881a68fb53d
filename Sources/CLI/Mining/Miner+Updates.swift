import Client
import ClusterTools
import Import
import JSON
import Posix
import StoreAccess

/// Changes and archives the memories that earlier runs have made.
extension Miner {
    /// Updates the text of a part, and raises its tier to that of this run.
    /// - Returns: nil if the memory was edited or removed during this run.
    func update(
        _ old: MinedNamespace.Stored, to part: Conversation.Part, titled title: String?, _ metadata: JSONValue
    ) async throws -> MinedNamespace.Stored? {
        let isChanged = old.fingerprint != metadata.string("mined_hash")
        let isRaised = MemoryInput.tiers.drop { $0 != old.tier }.dropFirst().contains(options.tier)
        let isRelabeled =
            old.origin != metadata.string("mined_id")
            || ["mined_title", "mined_date"].contains { metadata[$0] != nil && metadata[$0] != old.noteFields[$0] }
        // Another path alone is no change, since each checkout has its own.
        guard !options.isDryRun, isChanged || isRaised || isRelabeled else {
            if isChanged { summary.updated += 1 } else { summary.unchanged += 1 }
            return old
        }
        let store = try await connected().store
        guard let found = try await store.find(old.id), let memory = found["memory"],
            !isChanged || !MinedNamespace.Stored(memory).isEdited
        else { return nil }
        let merged = (metadata.objectValue?.members ?? []).reduce(memory["metadata"] ?? [:]) {
            $0.adding($1.key, $1.value)
        }
        let fields = JSONValue.present([
            "content": isChanged ? .string(part.text) : nil, "tier": isRaised ? .string(options.tier) : nil,
            "metadata": merged,
            "title": .optional(title),
        ])
        do {
            // A correction of the earlier text would hide the new one. This comes first, so that a rerun repeats it.
            for link in isChanged ? found.rows("links") : []
            where link["relation"] == "supersedes" && link.string("target_id") == old.id {
                try await store.send("DELETE", "/api/v1/links", link.keeping("source_id", "target_id", "relation"))
            }
            let location = metadata["mined_path"]?.stringValue
            let isForeign = isChanged && location.map { noteIDs.isFromAnotherCheckout(old, than: $0) } == true
            let imported = isForeign ? try await replace(memory, with: fields) : nil
            let updated = if let imported { imported } else { try await store.update(old.id, fields) }
            summary.updated += 1
            return MinedNamespace.Stored(updated)
        } catch  where (error as? ClientError)?.status != nil || error is ToolError {
            refused(old.id, old.title, "\(error)", messages: isChanged ? part.messages : 0)
            return old
        }
    }

    /// Updates a memory by an import, which puts its earlier text into the archive.
    /// - Returns: nil if the import is refused. It needs `admin` for another author's memory, and cannot wait for
    ///   approval, unlike an update.
    private func replace(_ memory: JSONValue, with fields: JSONValue) async throws -> JSONValue? {
        let author = memory["metadata"]?.string("agent_id") ?? ""
        if unimportableAuthors.contains(author) { return nil }
        let changes = fields.adding("updated_at", .string(Now.text)).objectValue?.members ?? []
        let row = changes.reduce(memory) { $0.adding($1.key, $1.value) }
        let store = try await connected().store
        let importer = Importer(store.endpoints, onConflict: "replace", options: store.options)
        if try await importer.run(export: ["memories": [row]]).memories == 1 { return row }
        unimportableAuthors.insert(author)
        return nil
    }

    /// Returns the number of archived memories, which is 0 or 1.
    func archive(_ old: MinedNamespace.Stored, because reason: String) async throws -> Int {
        guard !options.isDryRun else { return 0 }
        do {
            let body: JSONValue = ["ids": [.string(old.id)], "reason": .string(reason)]
            return try await connected().store.send("POST", "/api/v1/archive", body).integer("count")
        } catch let error as ClientError where error.status != nil {
            fail("cannot archive '\(old.title)', which the input no longer has: \(error)")
            return 0
        }
    }

    func refused(_ id: String, _ title: String, _ reason: String, messages: Int) {
        refusedIDs.insert(id)
        fail("cannot store '\(title)': \(reason)")
        summary.messagesKept -= messages
        summary.omit(.failed, messages)
    }
}
