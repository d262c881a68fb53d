// Agent registrations (`POST /agents`) and messages (`POST /notify`).
//
// Both are stored as ordinary memories and are pushed to peers like any other memory.

import JSON

#if canImport(Glibc)
import Glibc
#elseif canImport(Darwin)
import Darwin
#endif

extension LegacyNode {
    func registerAgent(_ request: PeerRequest) async throws(Refusal) -> PeerReply {
        let (id, type, capabilities) = try request.decoded { (body) throws(ShapeError) in
            let fields = try Fields(body, at: "")
            return (
                try fields.required("agent_id", Read.string), try fields.required("agent_type", Read.string),
                try fields.optional("capabilities", Read.strings) ?? []
            )
        }
        try Refusal.unlessValid { () throws(RuleError) in
            try Rules.agentID(id)
            try Rules.agentType(type)
            try Rules.tags(capabilities)
        }
        let memory = try Refusal.unlessStored { () throws(StoreError) in
            try store { (store) throws(StoreError) in
                let now = store.now
                let old = store.memory(title: "agent:\(id)", namespace: "_agents")
                let row: JSONValue = [
                    "agent_id": .string(id), "agent_type": .string(type),
                    "capabilities": .array(capabilities.map { .string($0) }),
                    "registered_at": old?.metadata["registered_at"] ?? .string(now), "last_seen_at": .string(now),
                ]
                var memory = PeerMemory(
                    id: Identifier.random(), title: "agent:\(id)", content: row.text, at: now, namespace: "_agents",
                    tier: .long)
                memory.tags = ["agent-registration"]
                memory.source = "system"
                memory.metadata = row
                return try store.store(memory)
            }
        }
        try await replicate(.store(memory))
        return .json(
            201,
            [
                "agent_id": .string(id), "agent_type": .string(type), "id": .string(memory.id), "registered": true,
                "capabilities": .array(capabilities.map { .string($0) }),
            ])
    }

    private struct Message {
        var target: String
        var title: String
        var payload: String?
        var priority: Int
        var tier: String
        var sender: String?

        init(_ value: JSONValue) throws(ShapeError) {
            let fields = try Fields(value, at: "")
            target = try fields.required("target_agent_id", Read.string)
            title = try fields.required("title", Read.string)
            let content = try fields.optional("content", Read.string)
            payload = try fields.optional("payload", Read.string) ?? content
            priority = min(max(try fields.optional("priority", Read.smallInteger) ?? 5, 1), 10)
            tier = try fields.optional("tier", Read.string) ?? "mid"
            sender = try fields.optional("agent_id", Read.string)
        }
    }

    func notify(_ request: PeerRequest) async throws(Refusal) -> PeerReply {
        let message = try request.decoded(Message.init)
        guard let payload = message.payload else { throw .error(400, "payload or content is required") }
        guard let tier = PeerTier(rawValue: message.tier) else { throw .error(400, "invalid tier: \(message.tier)") }
        try Refusal.unlessValid { () throws(RuleError) in
            try Rules.agentID(message.target)
            try Rules.title(message.title)
            try Rules.content(payload)
        }
        let named = try request.query("agent_id")["agent_id"]
        let sender = clientName(of: try caller(request, claimed: message.sender ?? named))
        let memory = try Refusal.unlessStored { () throws(StoreError) in
            try store { (store) throws(StoreError) in
                let now = store.nanoseconds
                var memory = PeerMemory(
                    id: Identifier.random(), title: message.title, content: payload,
                    at: TimeText.text(nanoseconds: now), namespace: "_messages/\(message.target)", tier: tier)
                memory.tags = ["_message"]
                memory.source = "notify"
                memory.priority = message.priority
                memory.expiresAt = NewMemory.expiry(tier, nil, nanoseconds: now)
                memory.metadata = [
                    "agent_id": .string(sender), "recipient_agent_id": .string(message.target),
                    "message_kind": "notify",
                ]
                return try store.store(memory)
            }
        }
        try await replicate(.store(memory))
        return .json(
            201,
            [
                "id": .string(memory.id), "from": .string(sender), "to": .string(message.target),
                "namespace": .string(memory.namespace), "tier": .string(tier.rawValue),
                "delivered_at": .string(memory.updatedAt),
            ])
    }

    /// v0.6.3 treats the caller's id as a client program name and rewrites it, so messages cannot be found by their
    /// sender's id.
    private func clientName(of identity: String) -> String {
        let parts = identity.split { !($0.isASCII && ($0.isLetter || $0.isNumber) || "_.-".contains($0)) }
        let name = parts.joined(separator: "-").trimmingDashes
        return "ai:\(name)@\(senderID.dropFirst("host:".count)):pid-\(getpid())"
    }
}

extension String {
    fileprivate var trimmingDashes: String {
        var rest = Substring(self)
        while rest.first == "-" { rest.removeFirst() }
        while rest.last == "-" { rest.removeLast() }
        return String(rest)
    }
}
