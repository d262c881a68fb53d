/// An envelope holds a command and what every command carries.
public struct CommandEnvelope: Hashable, Sendable {
    /// Proposer's wall clock, nanoseconds since 1970 UTC. The state machine keeps its own time monotonic in log order.
    public var timeNanoseconds: Int64
    /// At most once per key: a second command with the same key changes nothing and returns the first outcome.
    public var idempotency: Idempotency?
    public var command: Command
    /// These belong to the texts that the command may write, as far as they were computed before it was proposed.
    public var vectors: TextVectors?
    /// Who asks, for policies and the stream of changes; only a key attests it. nil: what the command itself says.
    public var caller: String?
    /// nil: there are none, or the proposer had not reached feature level 4.
    public var terms: CommandTerms?
    /// nil: a node asks by itself, or the proposer knew of no key.
    public var credential: Credential?
    public init(
        timeNanoseconds: Int64, idempotency: Idempotency? = nil, command: Command, vectors: TextVectors? = nil,
        caller: String? = nil
    ) {
        self.timeNanoseconds = timeNanoseconds
        self.idempotency = idempotency
        self.command = command
        self.vectors = vectors
        self.caller = caller
    }

    /// The level of the cluster from which on it may be proposed.
    public var featureLevel: UInt16 {
        if credential != nil { return max(command.featureLevel, FeatureLevel.keys) }
        if terms != nil { return max(command.featureLevel, FeatureLevel.rules) }
        let least = caller != nil ? FeatureLevel.changes : vectors != nil ? FeatureLevel.baseline : 0
        return max(command.featureLevel, least)
    }
}

public struct Idempotency: Hashable, Sendable {
    /// 1…128 bytes of visible ASCII.
    public var key: String
    /// SHA-256 of what the client asked for; the same key with another request is refused.
    public var requestDigest: [UInt8]
    public init(key: String, requestDigest: [UInt8]) {
        self.key = key
        self.requestDigest = requestDigest
    }
}
