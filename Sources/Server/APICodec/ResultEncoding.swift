import JSON
import Operations

// The JSON encodings of results, which HTTP routes and MCP tools share.

private func rounded(_ value: Double) -> JSONValue { .double((value * 1_000_000).rounded() / 1_000_000) }

extension RecallResponse {
    /// The `mode` field: `hybrid` or `keyword`, followed by `+rerank` if the reranker scored any candidate.
    public var mode: JSONValue {
        .string((isHybrid ? "hybrid" : "keyword") + ((rerankedCount ?? 0) > 0 ? "+rerank" : ""))
    }

    /// Returns the `explain` field of a hit, including the effect of reranking.
    public func explanation(of hit: RecallHit) -> JSONValue {
        guard let change = reranked[hit.supersedes ?? hit.memory.id] else { return hit.parts.json }
        return hit.parts.json.adding("reranker", rounded(change.boost))
            .adding("logit", change.logit.map(rounded) ?? JSONValue.null)
            .adding("place_before", .count(change.originalRank))
    }
}

extension RecallHit.Parts {
    /// The score components, as shown in the `explain` field.
    public var json: JSONValue {
        // Clients add up the fields that they know, so the conversation bonus has none of its own.
        let context = neighbours + (conversation ?? 0)
        let parts: JSONValue = [
            "cosine": cosine.map(rounded) ?? .null, "meaning": rounded(meaning), "nearness": rounded(nearness),
            "neighbours": rounded(context), "standing": rounded(standing),
            "text_rank": textRank.map(rounded) ?? .null, "words": rounded(words),
        ]
        return parts.adding("time", time.map(rounded)).adding("superseded", superseded.map(rounded))
    }
}

extension AgentRegistration {
    public var json: JSONValue {
        [
            "agent_id": .string(agentID), "agent_type": .string(agentType),
            "capabilities": .array(capabilities.map { .string($0) }), "last_seen_at": .string(lastSeenAt),
            "registered_at": .string(registeredAt),
        ]
    }
}

extension GraphStep {
    public var pathText: String { path.joined(separator: "->") }

    private var object: JSONObject {
        JSONObject([
            ("observed_by", .nullable(observedBy)), ("relation", .string(relation)),
            ("target_id", .string(targetID)), ("target_namespace", .string(targetNamespace)),
            ("title", .string(title)), ("valid_from", .nullable(validFrom)),
            ("valid_until", .nullable(validUntil)),
        ])
    }
    public var eventJSON: JSONValue { .object(object) }
    public var stepJSON: JSONValue {
        var step = object
        step["depth"] = .integer(Int64(depth))
        step["path"] = .string(pathText)
        return .object(step)
    }
}

extension NamespaceStandard {
    public var json: JSONValue {
        guard let memory else {
            return [
                "namespace": .string(namespace), "standard_id": .string(memoryID),
                "warning": "standard memory not found: it was removed",
            ]
        }
        let standard: JSONValue = [
            "content": .string(memory.content), "governance": shownPolicy(memory), "namespace": .string(namespace),
            "priority": .integer(Int64(memory.priority)), "standard_id": .string(memoryID),
            "title": .string(memory.title),
        ]
        let warning = onlyShard.map { "this standard holds only on shard '\($0)'; a subtree rule holds on all" }
        return standard.adding("warning", warning.map(JSONValue.string))
    }

    /// Returns the policy in the metadata of a namespace's standard (the memory that holds its rules), or the default
    /// policy if that is missing or invalid.
    private func shownPolicy(_ memory: Memory) -> JSONValue {
        guard let value = memory.metadataObject["governance"] else { return GovernancePolicy.displayDefault.json }
        do throws(GovernancePolicy.ParseError) {
            return try GovernancePolicy(value).json
        } catch {
            return GovernancePolicy.displayDefault.json
        }
    }
}

extension JSONValue {
    /// Adds the subtree policies that hold in a namespace to the description of its standard, if there are any.
    public func adding(subtreePolicies policies: [BoundPolicy]) -> JSONValue {
        let rows: [JSONValue] = policies.map { ["governance": $0.rules.json, "namespace": .string($0.name)] }
        return adding("subtree_policies", rows.isEmpty ? nil : .array(rows))
    }
}

extension NamespaceNode {
    /// The subtree as JSON. The recursion is bounded by the maximum number of segments in a namespace.
    public var json: JSONValue {
        [
            "children": .array(children.map(\.json)), "count": .integer(Int64(count)), "name": .string(name),
            "namespace": .string(namespace), "subtree_count": .integer(Int64(subtreeCount)),
        ]
    }
}

extension Memory {
    public var messageJSON: JSONValue {
        [
            "access_count": .integer(Int64(accessCount)), "created_at": .string(createdAt),
            "from": metadataObject[MetadataKey.author] ?? .null, "id": .string(id), "payload": .string(content),
            "priority": .integer(Int64(priority)), "read": .bool(accessCount > 0), "tier": .string(tier.name),
            "title": .string(title),
        ]
    }
}

extension Subscription {
    public var json: JSONValue {
        [
            "agent_filter": .nullable(agentFilter), "agent_id": .string(agentFilter ?? createdBy),
            "created_at": .string(createdAt), "created_by": .string(createdBy),
            "dispatch_count": .integer(dispatchCount), "events": .string(events),
            "failure_count": .integer(failureCount), "id": .string(id),
            "namespace": .nullable(namespaceFilter),
            "namespace_filter": .nullable(namespaceFilter), "url": .string(url),
        ]
    }
}

extension ArchivedMemory {
    /// The v0.6.3 encoding, with its quirks: tags are a JSON string, and missing times are null instead of omitted.
    public var json: JSONValue {
        var object = memory.jsonObject
        object["tags"] = .string(tagsText)
        object["archived_at"] = .string(archivedAt)
        object["archive_reason"] = .string(reason)
        object["last_accessed_at"] = .nullable(memory.lastAccessedAt)
        object["expires_at"] = .nullable(memory.expiresAt)
        return .object(object)
    }
}

extension StoreStats.NamespaceCount {
    public var json: JSONValue { ["count": .integer(Int64(count)), "namespace": .string(namespace)] }
}

extension [Entity] {
    /// The alias lookup response. The first entity's fields are at the top level, where v0.6.3 returns its single
    /// result.
    public var json: JSONValue {
        func form(_ entity: Entity?) -> JSONValue {
            [
                "aliases": .strings(entity?.aliases ?? []), "canonical_name": .nullable(entity?.name),
                "entity_id": .nullable(entity?.id), "namespace": .nullable(entity?.namespace),
            ]
        }
        return form(first).adding("found", .bool(!isEmpty)).adding("entities", count > 1 ? .array(map(form)) : nil)
    }
}

extension JSONValue {
    /// The title with which a memory is printed.
    package var shownTitle: String { ShownMemory(self).title }
    package var hasDerivedTitle: Bool { ShownMemory(self).hasDerivedTitle }
    package var adviceAfterRemoval: String? { ShownMemory(self).path.map(NotePath.adviceAfterRemoval) }
}
