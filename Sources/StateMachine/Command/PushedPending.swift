/// A pending action from another store, with the status and votes that it has there.
public struct PushedPending: CommandBody {
    /// The command to execute if the action is approved here. Its pending id, caller and time are those of the original
    /// request.
    public var request: GovernedCommand
    public var memoryID: String?
    public var namespace: String
    /// The payload as JSON text, as the other store displays it.
    public var payload: String
    /// `pending`, `approved` or `rejected`.
    public var status: String
    public var decidedBy: String?
    public var decidedAt: String?
    public var votes: [Vote]

    /// One agent's approval of the action.
    public struct Vote: CommandBody {
        public var agentID: String
        public var approvedAt: String
        public init(agentID: String, approvedAt: String) {
            self.agentID = agentID
            self.approvedAt = approvedAt
        }
        package func write(to writer: inout ByteWriter) {
            writer.text(agentID)
            writer.text(approvedAt)
        }
        package init(from reader: inout ByteReader) throws(CodecError) {
            agentID = try reader.text("agent_id")
            approvedAt = try reader.text("approved_at")
        }
    }

    public init(
        request: GovernedCommand, memoryID: String?, namespace: String, payload: String, status: String,
        decidedBy: String?, decidedAt: String?, votes: [Vote]
    ) {
        self.request = request
        self.memoryID = memoryID
        self.namespace = namespace
        self.payload = payload
        self.status = status
        self.decidedBy = decidedBy
        self.decidedAt = decidedAt
        self.votes = votes
    }

    package func write(to writer: inout ByteWriter) {
        request.write(to: &writer)
        writer.optionalText(memoryID)
        writer.text(namespace)
        writer.text(payload)
        writer.text(status)
        writer.optionalText(decidedBy)
        writer.optionalText(decidedAt)
        writer.bodies(votes)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        request = try GovernedCommand(from: &reader)
        memoryID = try reader.optionalText("memory id")
        namespace = try reader.text("namespace")
        payload = try reader.text("payload")
        status = try reader.text("status")
        decidedBy = try reader.optionalText("decided by")
        decidedAt = try reader.optionalText("decided at")
        votes = try reader.bodies("votes", countMax: CommandLimits.batchMax, as: Vote.self)
    }
}
