import Foundation
import JSON

/// Signature attestation. Every node verifies a memory's signature when it writes the row, whichever command caused the
/// write.
///
/// A successful verification is stored as a seal: one trailing space after the metadata's JSON text. All incoming
/// metadata is parsed and serialized again without whitespace, so a client cannot forge a seal and no row from an
/// earlier build has one. Unlike a column or a table, the seal needs no migration and adds no cost to reads.
extension Memory {
    /// The name of the signer whose signature is valid for the memory's current text, if any.
    public var attestedBy: String? { isSealed ? signature?.signer : nil }

    fileprivate var isSealed: Bool { metadata.utf8.last == UInt8(ascii: " ") }

    fileprivate var signature: MemorySignature? {
        metadata.mayHoldSignature ? MemorySignature(metadataObject[MetadataKey.signature]) : nil
    }

    /// Carries over the seal of a stored row with the same signed text. Peers do not send seals, so an identical row
    /// would otherwise count as a change every time.
    func keepingSeal(of stored: Memory) -> Memory {
        guard stored.isSealed, !isSealed, signature == nil || signature == stored.signature,
            signedMessage == stored.signedMessage
        else { return self }
        var memory = signed(stored.signature)
        memory.metadata += " "
        return memory
    }

    fileprivate func signed(_ signature: MemorySignature?) -> Memory {
        guard signature != nil || metadata.mayHoldSignature else { return self }
        var memory = self
        var object = metadataObject
        object[MetadataKey.signature] = signature?.json
        memory.metadata = object.text
        return memory
    }

    fileprivate var signedMessage: [UInt8] {
        MemorySignature.message(title: title, namespace: namespace, content: content, tags: tags)
    }
}

extension String {
    /// A cheap pre-check that avoids parsing most metadata.
    var mayHoldSignature: Bool {
        utf8.count > 2 * Ed25519.signatureBytes && withCString { strstr($0, MetadataKey.signature) != nil }
    }
}

extension UpdateCommand {
    private static let keepsMetadataKey = "keeps_metadata"

    /// Attaches a signature. The command's encoding is fixed, so the signature travels in `metadata`, with a marker if
    /// the stored metadata should stay unchanged.
    public mutating func add(_ signature: MemorySignature) {
        var object = metadata.flatMap(MetadataFields.object) ?? JSONObject()
        var value = signature.json.objectValue ?? JSONObject()
        if metadata == nil { value[Self.keepsMetadataKey] = true }
        object[MetadataKey.signature] = .object(value)
        metadata = object.text
    }

    var signature: (value: MemorySignature, keepsMetadata: Bool)? {
        guard let metadata, metadata.mayHoldSignature,
            let json = MetadataFields.object(metadata)?[MetadataKey.signature]
        else { return nil }
        return MemorySignature(json).map { ($0, json[Self.keepsMetadataKey] != nil) }
    }
}

extension ApplyContext {
    /// Attaches the update's signature, if any, to the updated memory and checks it.
    /// - Returns: a refusal, or nil if the update may proceed.
    func sign(_ memory: inout Memory, with signature: MemorySignature?, over old: Memory) throws(StoreError) -> Outcome?
    {
        guard let signature else {
            return try denialReason(forUnsigned: memory.signed(nil), over: old).map { .denied(reason: $0) }
        }
        memory = memory.signed(signature)
        return try denialReason(forSignatureOf: memory).map { .refused(.badSignature, detail: $0) }
    }

    /// Returns the memory as it will be stored. It is sealed if its signature is valid, or if `old` was sealed and the
    /// signed text is unchanged.
    func sealed(_ memory: Memory, over old: Memory?) throws(StoreError) -> Memory {
        guard meta.has(.accessKeys), memory.metadata.mayHoldSignature || old?.isSealed == true else { return memory }
        var result = memory
        var metadata = memory.metadataObject
        let earlier = old?.isSealed == true ? old?.signature : nil
        var isAttested = try signatureProblem(of: memory) == nil
        if !isAttested, let earlier, old?.signedMessage == memory.signedMessage {
            metadata[MetadataKey.signature] = earlier.json
            isAttested = true
        } else if !isAttested, memory.signature == earlier {
            metadata[MetadataKey.signature] = nil
        }
        result.metadata = metadata.text + (isAttested ? " " : "")
        return result
    }

    func denialReason(forSignatureOf memory: Memory) throws(StoreError) -> String? {
        guard meta.has(.accessKeys), let signature = memory.signature else { return nil }
        return try denialReason(for: signature, of: memory.signedMessage)
    }

    /// Checks a signature sent with a write. It must be valid and, if an access key was used, belong to the writer.
    func denialReason(for signature: MemorySignature, of message: [UInt8]) throws(StoreError) -> String? {
        let owner = MemorySignature.agent(ofSigner: signature.signer)
        guard entry.auth.permit == nil || owner.hasSameBytes(as: callerName) else {
            return "'\(signature.signer)' is no key of '\(callerName)'"
        }
        return try problem(with: signature, of: message)
    }

    /// Returns a denial reason if the namespace requires signatures and the memory has new text without a valid one.
    package func denialReason(forUnsigned memory: Memory, over old: Memory?) throws(StoreError) -> String? {
        guard try requiresSignature(in: memory.namespace), old?.signedMessage != memory.signedMessage,
            try signatureProblem(of: memory) != nil
        else { return nil }
        return Self.signatureRequiredReason(for: memory.namespace)
    }

    /// Denies a request that creates a memory but cannot carry a signature, if the namespace requires signatures.
    func refusal(ofUnsignedIn namespace: String) throws(StoreError) -> Outcome? {
        try requiresSignature(in: namespace) ? .denied(reason: Self.signatureRequiredReason(for: namespace)) : nil
    }

    /// - Parameter isSent: the command comes directly from a caller, rather than from a stored row.
    func refusal(ofSigning command: StoreCommand, isSent: Bool) throws(StoreError) -> Outcome? {
        if !command.metadata.mayHoldSignature, try !requiresSignature(in: command.namespace) { return nil }
        var memory = command.memory(version: version)
        var held = try titleHolder(command.namespace, command.title, at: command.at)
        if held != nil, MessageRow.isInbox(command.namespace) {
            memory.title = MessageRow.withUniqueTitle(command).title
            held = nil
        }
        if let held {
            memory.namespace = held.namespace
            memory.title = held.title
        }
        if isSent, let problem = try denialReason(forSignatureOf: memory) {
            return .refused(.badSignature, detail: problem)
        }
        return try denialReason(forUnsigned: memory, over: held).map { .denied(reason: $0) }
    }

    private static func signatureRequiredReason(for namespace: String) -> String {
        "governance: '\(namespace)' takes only signed memories"
    }

    private static let mentionSQL = """
        SELECT 1 FROM standards CROSS JOIN memories ON memories.id COLLATE NOCASE = standards.standard_id
        WHERE standards.namespace = ?1 AND instr(memories.metadata, 'attested')
        """

    private func requiresSignature(in namespace: String) throws(StoreError) -> Bool {
        guard meta.has(.accessKeys), entry.origin == nil, hasPolicies else { return false }
        if subtreeRules.over(namespace).contains(where: { $0.policy?.requiresSignature == true }) { return true }
        // Every write gets here, even without authentication, so a substring check avoids parsing the namespace's
        // policy in most cases.
        for name in policyNames(over: namespace) where try row(Self.mentionSQL, [.text(name)], { _ in true }) != nil {
            if try policy(of: name)?.rules.requiresSignature == true { return true }
        }
        return false
    }

    private func signatureProblem(of memory: Memory) throws(StoreError) -> String? {
        guard let signature = memory.signature else { return "there is none" }
        return try problem(with: signature, of: memory.signedMessage)
    }

    func problem(with signature: MemorySignature, of message: [UInt8]) throws(StoreError) -> String? {
        guard let signer = try Signer.named(signature.signer, in: database), !signer.isRevoked else {
            return "no key '\(signature.signer)' is registered, or it is revoked"
        }
        let inputs = [signer.publicKey, signature.bytes, message]
        if inputs == lastValidSignature { return nil }
        let isValid: Bool
        do { isValid = try Ed25519.isValid(signature.bytes, of: message, by: signer.publicKey) } catch {
            throw StoreError(doing: "apply index \(index)", message: "\(error)")
        }
        guard isValid else { return "it does not fit the key and the texts as they would be stored" }
        lastValidSignature = inputs
        return nil
    }
}
