import JSON

/// Registers an agent, or refreshes its registration.
public struct AgentCommand: CommandDefinition {
    static let number: UInt8 = 24
    static let featureLevel = FeatureLevel.baseline
    /// The agent type under which an unregistered subscriber is registered.
    public static let subscriberType = "ai:generic"

    public var agentID: String
    public var agentType: String
    public var capabilities: [String]
    /// A generated id, used only if the agent is new.
    public var id: String
    public var at: String
    public init(agentID: String, agentType: String, capabilities: [String], id: String, at: String) {
        self.agentID = agentID
        self.agentType = agentType
        self.capabilities = capabilities
        self.id = id
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(agentID)
        writer.text(agentType)
        writer.texts(capabilities)
        writer.text(id)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        agentID = try reader.text("agent_id")
        agentType = try reader.text("agent_type")
        capabilities = try reader.texts(
            "capabilities", countMax: CommandLimits.tagsMax, bytesMax: CommandLimits.textBytesMax)
        id = try reader.text("id")
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.registerAgent(self) }
}

extension ApplyContext {
    func registerAgent(_ command: AgentCommand) throws(StoreError) -> Outcome {
        let title = AgentRow.title(command.agentID)
        let existing = try memory(namespace: AgentRow.namespace, title: title)?.memory
        let registered = existing?.metadataObject["registered_at"]?.stringValue ?? command.at
        let metadata = JSONObject([
            ("agent_id", .string(command.agentID)), ("agent_type", .string(command.agentType)),
            ("capabilities", .array(command.capabilities.map { .string($0) })),
            ("last_seen_at", .string(command.at)), ("registered_at", .string(registered)),
        ]).text
        return try store(
            StoreCommand(
                id: command.id, tier: .long, namespace: AgentRow.namespace, title: title, content: metadata,
                tags: [AgentRow.tag], priority: 5, confidence: 1, source: "system", at: command.at, expiresAt: nil,
                metadata: metadata))
    }
}

package enum AgentRow {
    package static let namespace = "_agents"
    static let tag = "agent-registration"
    package static func title(_ agent: String) -> String { "agent:\(agent)" }
}
