// What a shard asks the root of its fleet, which alone keeps the registered agents.

/// Asks whether an agent is registered.
struct RegistrationCall: ShardCall {
    static let name = "registration"

    var agent: String
    /// Whether an unknown agent is registered as a subscriber.
    var subscribes = false

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Bool {
        let isKnown = try await operations.query("registration", caller, needs: .open, isBrief: true) {
            (reader, _) throws(StoreError) in try reader.isRegistered(agent)
        }.value
        guard subscribes, !isKnown else { return isKnown }
        _ = try await operations.registerAgent(id: agent, type: AgentCommand.subscriberType, capabilities: [], caller)
        return true
    }
}

extension MemoryOperations {
    /// Returns whether the calling agent is registered. Unlike `agents`, it never sends the whole request to the root.
    public func isRegistered(_ agent: String, _ caller: Caller) async throws(OperationError) -> Bool {
        guard service.fleet()?.isRoot == false else { return try await agents(id: agent, caller).value.total > 0 }
        try caller.authorize(.read)
        return try await askRoot(RegistrationCall(agent: agent), as: caller)
    }

    /// Returns the envelope with the root's answer to whether its caller is registered.
    /// - Parameter requester: For an approval, the author of the request if that is asked about too.
    func addingRegistration(
        to envelope: CommandEnvelope, requester: String?, _ caller: Caller
    ) async throws(OperationError) -> CommandEnvelope {
        var answered = envelope
        var credential = envelope.credential ?? authenticator.verifiedCredential(of: caller)
        credential.isRegistered = try await askRoot(about: envelope.caller ?? "")
        if let requester { credential.isRequesterRegistered = try await askRoot(about: requester) }
        answered.credential = credential
        return answered
    }

    /// Registers the agent of a new subscription, unless this shard is the root and does so with the subscription.
    func registerSubscriber(_ agent: String, _ caller: Caller) async throws(OperationError) {
        guard service.fleet()?.isRoot == false, caller.permit?.token == nil else { return }
        _ = try await askRoot(RegistrationCall(agent: agent, subscribes: true), as: caller.detached)
    }

    /// Returns whether the root knows an agent as registered.
    func askRoot(about agent: String) async throws(OperationError) -> Bool {
        try await askRoot(RegistrationCall(agent: agent), as: .fleet)
    }

    private func askRoot(_ call: RegistrationCall, as caller: Caller) async throws(OperationError) -> Bool {
        guard let root = service.fleet()?.map.root else { return false }
        do { return try await ask(root, call, as: caller) } catch {
            guard case .service(.unavailable(let cause)) = error.reason else { throw error }
            throw .unavailable("this request needs the registered agents, which the root shard keeps: \(cause)")
        }
    }
}
