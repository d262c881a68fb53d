import JSON

/// Operations on signers, the public keys with which agents sign memories and links.
extension MemoryOperations {
    /// Registers an Ed25519 public key for an agent.
    /// - Parameter label: Distinguishes an agent's additional keys from its first.
    /// - Returns: The signer name that signatures refer to.
    public func registerSigner(
        agent: String?, label: String?, publicKey: [UInt8], _ caller: Caller
    ) async throws(OperationError) -> Stamped<String> {
        guard let agent = agent ?? caller.effectiveAgentID else { throw .invalid("agent_id is required") }
        try check(Validation.agentID(agent))
        try check(label.flatMap(Validation.agentID), of: "label")
        guard Ed25519.isAcceptable(publicKey: publicKey) else {
            throw .invalid("public_key is not a valid Ed25519 public key")
        }
        try fleetView.requireRoot(caller)
        let name = label.map { "\(agent)~\($0)" } ?? agent
        return try await submitCounting(.signer(SignerCommand(name: name, publicKey: publicKey)), caller, at: now())
            .with(name)
    }

    /// Revokes a signer, so that new signatures from it are rejected. Signatures that were already verified remain
    /// valid.
    public func revokeSigner(_ name: String, _ caller: Caller) async throws(OperationError) -> Stamped<Int> {
        try fleetView.requireRoot(caller)
        return try await submitCounting(.signer(SignerCommand(name: name, publicKey: nil)), caller, at: now())
    }

    /// Looks up a signer by name. Any reader may do this, in order to verify a signature found on a memory.
    public func signer(_ name: String, _ caller: Caller) async throws(OperationError) -> Stamped<Signer> {
        let found = try await query("signer", caller, isBrief: true) { (reader, _) throws(StoreError) in
            try reader.signer(named: name)
        }
        guard let signer = found.value else { throw .notFound(at: found.stamp) }
        return found.with(signer)
    }

    /// Lists the registered signers whose agents are visible to the caller.
    public func signers(_ caller: Caller) async throws(OperationError) -> Stamped<[Signer]> {
        let found = try await query("signers", caller) { (reader, _) throws(StoreError) in try reader.signers() }
        return found.with(found.value.filter { caller.canSee(agent: MemorySignature.agent(ofSigner: $0.name)) })
    }
}

extension Caller {
    func canSee(agent: String) -> Bool {
        permit.map { $0.key.agentID == agent || $0.may(.read, in: "_agents") } ?? true
    }

    /// Removes the authorship fields that only the store may set. They are dropped rather than rejected, because
    /// clients send metadata back as they read it.
    func sanitized(_ metadata: JSONValue) -> JSONValue {
        guard var object = metadata.objectValue, !object.isEmpty else { return metadata }
        object[MetadataKey.signature] = nil
        if permit != nil { for key in [MetadataKey.author, MetadataKey.writer] { object[key] = nil } }
        return .object(object)
    }
}

extension MemorySignature {
    /// Parses the `signature` field of a request. Values other than objects are ignored, because v0.6.3 ignored this
    /// field.
    public static func parse(_ value: JSONValue?) throws(OperationError) -> MemorySignature? {
        guard value?.objectValue != nil else { return nil }
        guard let signature = MemorySignature(value), signature.signer.utf8.count <= 2 * Validation.agentIDBytesMax + 1
        else {
            throw .invalid(
                "signature requires key (the name of a registered public key) and value (128 hexadecimal digits)")
        }
        return signature
    }
}
