import JSON
import Operations

// The JSON forms of results that routes and tools have in common.

private func rounded(_ value: Double) -> JSONValue { .double((value * 1_000_000).rounded() / 1_000_000) }

extension RecallAnswer {
    /// What had a part in the answer.
    public var mode: JSONValue { .string((isHybrid ? "hybrid" : "keyword") + ((readCount ?? 0) > 0 ? "+rerank" : "")) }

    /// What `explain` shows of one of its hits.
    public func explanation(of hit: RecallHit) -> JSONValue {
        guard let change = reranked[hit.memory.id] else { return hit.parts.json }
        return hit.parts.json.adding("reranker", rounded(change.share))
            .adding("logit", change.logit.map(rounded) ?? JSONValue.null)
            .adding("place_before", .count(change.placeBefore))
    }
}

extension RecallHit.Parts {
    /// What `explain` shows.
    public var json: JSONValue {
        let parts: JSONValue = [
            "cosine": cosine.map(rounded) ?? .null, "meaning": rounded(meaning), "nearness": rounded(nearness),
            "neighbours": rounded(neighbours), "standing": rounded(standing),
            "text_rank": textRank.map(rounded) ?? .null, "words": rounded(words),
        ]
        return time.map { parts.adding("time", rounded($0)) } ?? parts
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
        return [
            "content": .string(memory.content), "governance": shownPolicy(memory), "namespace": .string(namespace),
            "priority": .integer(Int64(memory.priority)), "standard_id": .string(memoryID),
            "title": .string(memory.title),
        ]
    }

    /// The default where there is none, or none that can be read.
    private func shownPolicy(_ memory: Memory) -> JSONValue {
        guard let value = memory.metadataObject["governance"] else { return GovernancePolicy.shown.json }
        do throws(GovernancePolicy.Problem) {
            return try GovernancePolicy(value).json
        } catch {
            return GovernancePolicy.shown.json
        }
    }
}

extension NamespaceNode {
    /// As deep as a namespace has segments, so the recursion is bounded.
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
            "from": metadataObject["agent_id"] ?? .null, "id": .string(id), "payload": .string(content),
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
    /// Tags as JSON text, times present as null: the quirks of the contract.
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
    /// The first one stands where v0.6.3 has its only one.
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
