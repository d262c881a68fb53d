import Foundation
import JSON

/// Every node checks the signature of a memory when it writes the row, whichever command brought it.
///
/// The verdict is stored as a seal: one blank behind the text of the metadata. All metadata from outside is parsed and
/// written anew without blanks, so nobody can send a seal and no row of an earlier build has one. Unlike a column or a
/// table, it needs no migration and costs a read nothing.
extension Memory {
    /// The name of the key whose signature holds for this memory as it is.
    public var attestedBy: String? { isSealed ? signature?.signer : nil }

    fileprivate var isSealed: Bool { metadata.utf8.last == UInt8(ascii: " ") }

    fileprivate var signature: MemorySignature? {
        metadata.mayHoldSignature ? MemorySignature(metadataObject[MemorySignature.metadataKey]) : nil
    }

    /// Other stores send no seal, and without it a row that says the same would count as news each time.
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
        object[MemorySignature.metadataKey] = signature?.json
        memory.metadata = object.text
        return memory
    }

    fileprivate var signedMessage: [UInt8] {
        MemorySignature.message(title: title, namespace: namespace, content: content, tags: tags)
    }
}

extension String {
    /// Most metadata is not parsed for this.
    fileprivate var mayHoldSignature: Bool {
        utf8.count > 2 * Ed25519.signatureBytes && withCString { strstr($0, MemorySignature.metadataKey) != nil }
    }
}

extension UpdateCommand {
    private static let keepsMetadataKey = "keeps_metadata"

    /// The bytes of the command are fixed, so the signature goes in its metadata, even where that is to stay as it is.
    public mutating func add(_ signature: MemorySignature) {
        var (object, value) = (
            metadata.flatMap(MetadataFields.object) ?? JSONObject(), signature.json.objectValue ?? JSONObject()
        )
        if metadata == nil { value[Self.keepsMetadataKey] = true }
        object[MemorySignature.metadataKey] = .object(value)
        metadata = object.text
    }

    var signature: (value: MemorySignature, keepsMetadata: Bool)? {
        guard let metadata, metadata.mayHoldSignature,
            let json = MetadataFields.object(metadata)?[MemorySignature.metadataKey]
        else { return nil }
        return MemorySignature(json).map { ($0, json[Self.keepsMetadataKey] != nil) }
    }
}

extension ApplyContext {
    /// Gives an updated memory the signature that came for it, if any.
    /// - Returns: nil when the update may go on.
    func sign(_ memory: inout Memory, with signature: MemorySignature?, over old: Memory) throws(StoreError) -> Outcome?
    {
        guard let signature else {
            return try objection(toUnsigned: memory.signed(nil), over: old).map { .denied(reason: $0) }
        }
        memory = memory.signed(signature)
        return try objection(toSignatureOf: memory).map { .refused(.badSignature, detail: $0) }
    }

    /// The memory as it is to be stored: with a seal if its signature holds, or if it says what a sealed `old` said.
    func sealed(_ memory: Memory, over old: Memory?) throws(StoreError) -> Memory {
        guard meta.hasKeys, memory.metadata.mayHoldSignature || old?.isSealed == true else { return memory }
        var result = memory
        var metadata = memory.metadataObject
        let earlier = old?.isSealed == true ? old?.signature : nil
        var isAttested = try signatureProblem(of: memory) == nil
        if !isAttested, let earlier, old?.signedMessage == memory.signedMessage {
            metadata[MemorySignature.metadataKey] = earlier.json
            isAttested = true
        } else if !isAttested, memory.signature == earlier {
            metadata[MemorySignature.metadataKey] = nil
        }
        result.metadata = metadata.text + (isAttested ? " " : "")
        return result
    }

    private func objection(toSignatureOf memory: Memory) throws(StoreError) -> String? {
        guard meta.hasKeys, let signature = memory.signature else { return nil }
        return try objection(to: signature, of: memory.signedMessage)
    }

    /// A signature that comes with a write has to hold, and to be the writer's own.
    func objection(to signature: MemorySignature, of message: [UInt8]) throws(StoreError) -> String? {
        let owner = MemorySignature.agent(ofSigner: signature.signer)
        guard admission.permit == nil || owner.hasSameBytes(as: asker) else {
            return "'\(signature.signer)' is no key of '\(asker)'"
        }
        return try problem(with: signature, of: message)
    }

    /// What the policy of its namespace says against a text that nobody has signed.
    func objection(toUnsigned memory: Memory, over old: Memory?) throws(StoreError) -> String? {
        guard try demandsSignature(in: memory.namespace), old?.signedMessage != memory.signedMessage,
            try signatureProblem(of: memory) != nil
        else { return nil }
        return Self.demand(of: memory.namespace)
    }

    /// For the requests that make a memory and have no place for a signature.
    func refusal(ofUnsignedIn namespace: String) throws(StoreError) -> Outcome? {
        try demandsSignature(in: namespace) ? .denied(reason: Self.demand(of: namespace)) : nil
    }

    /// - Parameter isSent: the command is a caller's, and not made from a row that was here.
    func refusal(ofSigning command: StoreCommand, isSent: Bool) throws(StoreError) -> Outcome? {
        if !command.metadata.mayHoldSignature, try !demandsSignature(in: command.namespace) { return nil }
        var memory = command.memory(version: index)
        var held = try holder(command.namespace, command.title, at: command.at)
        if held != nil, MessageRow.isInbox(command.namespace) {
            memory.title = MessageRow.apart(command).title
            held = nil
        }
        if let held { (memory.namespace, memory.title) = (held.namespace, held.title) }
        if isSent, let problem = try objection(toSignatureOf: memory) {
            return .refused(.badSignature, detail: problem)
        }
        return try objection(toUnsigned: memory, over: held).map { .denied(reason: $0) }
    }

    private static func demand(of namespace: String) -> String {
        "governance: '\(namespace)' takes only signed memories"
    }

    private static let mentionSQL = """
        SELECT 1 FROM standards CROSS JOIN memories ON memories.id COLLATE NOCASE = standards.standard_id
        WHERE standards.namespace = ?1 AND instr(memories.metadata, 'attested')
        """

    private func demandsSignature(in namespace: String) throws(StoreError) -> Bool {
        guard meta.hasKeys, origin == nil, standardsCount > 0 else { return false }
        // Every write asks, on an open cluster too, and most need not have their standard read and parsed again.
        let mention = try row(Self.mentionSQL, [.text(namespace)]) { _ in true }
        guard mention != nil else { return false }
        return try policy(of: namespace)?.policy.demandsSignature ?? false
    }

    private func signatureProblem(of memory: Memory) throws(StoreError) -> String? {
        guard let signature = memory.signature else { return "there is none" }
        return try problem(with: signature, of: memory.signedMessage)
    }

    func problem(with signature: MemorySignature, of message: [UInt8]) throws(StoreError) -> String? {
        guard let signer = try Signer.named(signature.signer, in: database), !signer.isRevoked else {
            return "no key '\(signature.signer)' is registered, or it is revoked"
        }
        let question = [signer.publicKey, signature.bytes, message]
        if question == lastValidSignature { return nil }
        let isValid: Bool
        do { isValid = try Ed25519.isValid(signature.bytes, of: message, by: signer.publicKey) } catch {
            throw StoreError(doing: "apply index \(index)", message: "\(error)")
        }
        guard isValid else { return "it does not fit the key and the texts as they would be stored" }
        lastValidSignature = question
        return nil
    }
}
