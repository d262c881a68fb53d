/// A command together with the fields that are common to all commands.
public struct CommandEnvelope: Hashable, Sendable {
    /// Proposer's wall clock, nanoseconds since 1970 UTC. The state machine keeps its own time monotonic in log order.
    public var timeNanoseconds: Int64
    /// Makes the command apply at most once: a second command with the same key changes nothing and returns the first
    /// outcome.
    public var idempotency: Idempotency?
    public var command: Command
    /// Embeddings, computed before the proposal, for texts that the command may write.
    public var vectors: TextVectors?
    /// The calling agent, for policies and the change stream. It is authenticated only if an access key was used. If
    /// nil, the agent named in the command applies.
    public var caller: String?
    /// The request's options, or nil if it has none or the proposer had not reached feature level 4.
    public var options: CommandOptions?
    /// How the caller authenticated, or nil if a node proposed the command itself or the proposer knew of no access
    /// keys.
    public var credential: Credential?
    /// The leases that must all be held for the command to run.
    public var leases: [LeaseCondition] = []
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

    /// The feature level that the cluster must reach before this envelope may be proposed.
    public var featureLevel: UInt16 {
        if options?.intent != nil { return max(command.featureLevel, FeatureLevel.trustedTime) }
        if options?.needsHistoryFixes == true || leases.count > 1 {
            return max(command.featureLevel, FeatureLevel.historyFixes)
        }
        if let level = credential?.featureLevel, level >= FeatureLevel.fleet { return max(command.featureLevel, level) }
        if options?.titleCondition != nil { return max(command.featureLevel, FeatureLevel.records) }
        if !leases.isEmpty { return max(command.featureLevel, FeatureLevel.history) }
        if credential != nil { return max(command.featureLevel, FeatureLevel.accessKeys) }
        if options != nil { return max(command.featureLevel, FeatureLevel.policyEnforcement) }
        let least = caller != nil ? FeatureLevel.changeStream : vectors != nil ? FeatureLevel.baseline : 0
        return max(command.featureLevel, least)
    }
}

/// A client's idempotency key and the digest of the request that it was sent with.
public struct Idempotency: Hashable, Sendable {
    /// 1…128 bytes of visible ASCII.
    public var key: String
    /// The SHA-256 of the client's request. Reusing the key with a different request is refused.
    public var requestDigest: [UInt8]
    public init(key: String, requestDigest: [UInt8]) {
        self.key = key
        self.requestDigest = requestDigest
    }
}
