import JSON

/// The public keys with which agents sign, and what a caller may put into metadata about who wrote.
extension MemoryOperations {
    /// - Parameter label: tells the further keys of one agent from its first.
    /// - Returns: the name that signatures go under.
    public func registerSigner(
        agent: String?, label: String?, publicKey: [UInt8], _ caller: Caller
    ) async throws(OperationError) -> Stamped<String> {
        guard let agent = agent ?? caller.saidName else { throw .invalid("agent_id is required") }
        try check(Validation.agentID(agent))
        try check(label.flatMap(Validation.agentID), of: "label")
        guard Ed25519.isSound(publicKey: publicKey) else {
            throw .invalid("public_key belongs to no Ed25519 private key")
        }
        let name = label.map { "\(agent)~\($0)" } ?? agent
        return try await count(.signer(SignerCommand(name: name, publicKey: publicKey)), caller, at: now()).with(name)
    }

    /// Nothing more can be signed with it. What it has attested stays so.
    public func revokeSigner(_ name: String, _ caller: Caller) async throws(OperationError) -> Stamped<Int> {
        try await count(.signer(SignerCommand(name: name, publicKey: nil)), caller, at: now())
    }

    /// Every reader may ask for a name that it has found on a memory.
    public func signer(_ name: String, _ caller: Caller) async throws(OperationError) -> Stamped<Signer> {
        let found = try await query("signer", caller, isBrief: true) { (reader, _) throws(StoreError) in
            try reader.signer(named: name)
        }
        guard let signer = found.value else { throw .notFound(at: found.stamp) }
        return found.with(signer)
    }

    public func signers(_ caller: Caller) async throws(OperationError) -> Stamped<[Signer]> {
        let found = try await query("signers", caller) { (reader, _) throws(StoreError) in try reader.signers() }
        return found.with(found.value.filter { caller.knows(agent: MemorySignature.agent(ofSigner: $0.name)) })
    }

    /// An earlier build would store the signature unchecked.
    func requireSignatures(_ caller: Caller) async throws(OperationError) {
        guard try await !hasLevel(FeatureLevel.keys, caller) else { return }
        let reason =
            "signatures need feature level \(FeatureLevel.keys), which not all members have yet; nothing was written"
        throw OperationError(.service(.unavailable(reason: reason)))
    }
}

extension Caller {
    func knows(agent: String) -> Bool { permit.map { $0.key.agentID == agent || $0.may(.read, in: "_agents") } ?? true }

    /// Takes out what the store itself says about writers. Clients send metadata back as they have read it, so this
    /// is no reason to refuse.
    func vouched(_ metadata: JSONValue) -> JSONValue {
        guard var object = metadata.objectValue, !object.isEmpty else { return metadata }
        object[MemorySignature.metadataKey] = nil
        if permit != nil { for key in ["agent_id", "updated_by"] { object[key] = nil } }
        return .object(object)
    }
}

extension MemorySignature {
    /// v0.6.3 passed over a field `signature`, so only an object is taken for one.
    public static func sent(_ value: JSONValue?) throws(OperationError) -> MemorySignature? {
        guard value?.objectValue != nil else { return nil }
        guard let signature = MemorySignature(value), signature.signer.utf8.count <= 2 * Validation.agentIDBytesMax + 1
        else {
            throw .invalid(
                "signature needs key, the name of a registered public key, and value, 128 hexadecimal digits")
        }
        return signature
    }
}
