import StateMachine

/// The caller of a recall, by whose rights apply decides whether the recall promotes. Empty below feature level 8.
public struct Recaller: Hashable, Sendable {
    /// Steps of v0.6.3: what a recall sets the expiry of a short and of a mid memory to.
    private static let shortStepSeconds: Int64 = 3_600
    private static let midStepSeconds: Int64 = 86_400

    private let agentID: String?
    private let credential: Credential?

    public init(agentID: String? = nil, credential: Credential? = nil) {
        self.agentID = agentID
        self.credential = credential
    }

    /// The command that counts an access of each memory in this caller's name.
    public func touch(_ ids: [String], atNanoseconds now: Int64) -> CommandEnvelope {
        let command = TouchCommand(
            ids: ids, at: Timestamp.text(nanoseconds: now), atNanoseconds: now,
            shortStepSeconds: Self.shortStepSeconds, midStepSeconds: Self.midStepSeconds)
        var envelope = CommandEnvelope(timeNanoseconds: now, command: .touch(command), caller: agentID)
        envelope.credential = credential
        return envelope
    }
}
