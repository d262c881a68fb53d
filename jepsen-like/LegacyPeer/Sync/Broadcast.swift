import JSON

/// The ten kinds of change that a node pushes to its peers.
///
/// They carry only the data that v0.6.3 sends, even where a receiver would need more.
enum Broadcast: Sendable {
    case store(PeerMemory)
    case delete(String)
    case archive(String)
    case restore(String)
    case link(PeerLink)
    case consolidate(PeerMemory, sources: [String])
    case pending(PeerPending)
    case decision(PeerDecision)
    case standard(PeerStandard)
    case clearStandards([String])

    /// The `Idempotency-Key`. A response that lists ids must contain it to count as an acknowledgement.
    var key: String {
        switch self {
        case .store(let memory), .consolidate(let memory, _): memory.id
        case .delete(let id), .archive(let id), .restore(let id): id
        case .link(let link): "\(link.sourceID)\u{2192}\(link.targetID)"
        case .pending(let pending): pending.id
        case .decision(let decision): decision.id
        case .standard(let standard): standard.namespace
        case .clearStandards(let namespaces): namespaces.joined(separator: ",")
        }
    }

    func body(from sender: String) -> JSONValue {
        var object = Broadcast.envelope(from: sender, memories: [])
        func ids(_ ids: [String]) -> JSONValue { .array(ids.map { .string($0) }) }
        switch self {
        case .store(let memory): object["memories"] = [memory.json]
        case .delete(let id): object["deletions"] = ids([id])
        case .archive(let id): object["archives"] = ids([id])
        case .restore(let id): object["restores"] = ids([id])
        case .link(let link): object["links"] = [link.json]
        case .consolidate(let memory, let sources):
            object["memories"] = [memory.json]
            object["deletions"] = ids(sources)
        case .pending(let pending): object["pendings"] = [pending.json]
        case .decision(let decision): object["pending_decisions"] = [decision.json]
        case .standard(let standard): object["namespace_meta"] = [standard.json]
        case .clearStandards(let namespaces): object["namespace_meta_clears"] = ids(namespaces)
        }
        return .object(object)
    }

    /// The fields that every push contains.
    static func envelope(from sender: String, memories: [PeerMemory]) -> JSONObject {
        JSONObject([
            ("sender_agent_id", .string(sender)), ("memories", .array(memories.map(\.json))), ("dry_run", false),
        ])
    }
}
