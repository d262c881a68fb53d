import JSON
import Operations

/// Writes a page of the feed. Rows are written without building a tree, because a page has up to two thousand.
extension JSONWriter {
    public mutating func feedPage(_ page: FeedPage) {
        let cluster = withUnsafeBytes(of: page.position.cluster.bigEndian) { hexadecimal($0) }
        beginObject()
        member("cluster", .string(cluster))
        member("cluster_name", .string(page.clusterName))
        if let fleet = page.fleet {
            let id = String(fleet.id, radix: 16)
            member("fleet", ["id": .string(id), "root": .string(fleet.root), "shards": .strings(fleet.shards)])
        }
        member("position", .string(page.position.description))
        member("index", .number(page.position.index))
        member("complete_index", page.completeIndex.map(JSONValue.number) ?? .null)
        member("more", .bool(page.hasMore))
        member("lag_ms", .integer(page.lagNanoseconds / 1_000_000))
        member("restart", .nullable(page.restart?.rawValue))
        member("progress", page.progress.map(JSONValue.double) ?? .null)
        member("model", page.model.map { ["name": .string($0)] } ?? .null)
        member("gone", .strings(page.gone))
        list("memories", page.memories) { $0.feedRow($1) }
        member("range", Self.document(page.range, JSONValue.integer))
        list("gone_links", page.goneLinks) { $0.value(Self.document($1)) }
        list("links", page.links) { $0.value(Self.document($1)) }
        member("link_range", Self.document(page.linkRange) { .strings([$0.sourceID, $0.targetID, $0.relation]) })
        list("vectors", page.vectors) { writer, vectors in
            writer.beginObject()
            writer.member("id", .string(vectors.id))
            writer.member("text_digest", .string(hexadecimal(vectors.text.bytes)))
            writer.member("dimensions", .count((vectors.passages.first?.count ?? 0) / 2))
            writer.list("passages", vectors.passages) { $0.base64($1) }
            writer.endObject()
        }
        endObject()
    }

    private mutating func feedRow(_ row: FeedPage.Row) {
        let memory = row.memory
        beginObject()
        member("row", .integer(row.row))
        member("id", .string(memory.id))
        member("tier", .string(memory.tier.name))
        member("namespace", .string(memory.namespace))
        member("title", .string(memory.title))
        member("content", .string(memory.content))
        list("tags", memory.tags) { $0.string($1) }
        member("priority", .count(memory.priority))
        member("confidence", .double(memory.confidence))
        member("source", .string(memory.source))
        member("scope", .string(row.scope))
        member("agent_id", .nullable(row.agentID))
        member("created_at", .string(memory.createdAt))
        member("updated_at", .string(memory.updatedAt))
        member("expires_at", .nullable(memory.expiresAt))
        key("metadata")
        raw(memory.metadata)
        member("version", .number(memory.version))
        list("words", row.words) { $0.string($1) }
        member("digest", .string(hexadecimal(row.digest)))
        member("text_digest", .nullable(row.text.map { hexadecimal($0.bytes) }))
        endObject()
    }

    private mutating func member(_ name: StaticString, _ content: JSONValue) {
        key(name)
        value(content)
    }

    private mutating func list<Item>(_ name: StaticString, _ items: [Item], _ write: (inout JSONWriter, Item) -> Void) {
        key(name)
        beginArray()
        for item in items { write(&self, item) }
        endArray()
    }

    private static func document<Key>(_ range: FeedPage.Range<Key>?, _ json: (Key) -> JSONValue) -> JSONValue {
        guard let range else { return .null }
        return ["after": range.after.map(json) ?? .null, "through": range.through.map(json) ?? .null]
    }

    private static func document(_ key: LinkKey) -> JSONValue {
        ["relation": .string(key.relation), "source_id": .string(key.sourceID), "target_id": .string(key.targetID)]
    }

    private static func document(_ link: ImportedLink) -> JSONValue {
        document(link.key).adding("created_at", .nullable(link.createdAt))
            .adding("valid_from", .nullable(link.validFrom)).adding("valid_until", .nullable(link.validUntil))
            .adding("observed_by", .nullable(link.observedBy))
    }
}
