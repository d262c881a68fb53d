/// Creates a link if it does not exist, and stores a signature for it. The signature is kept while the link is live or
/// archived.
public struct SignedLinkCommand: CommandDefinition {
    static let number: UInt8 = 67
    static let featureLevel = FeatureLevel.accessKeys

    public var link: LinkCommand
    public var signature: MemorySignature

    public init(_ link: LinkCommand, signature: MemorySignature) {
        self.link = link
        self.signature = signature
    }

    package func write(to writer: inout ByteWriter) {
        link.write(to: &writer)
        writer.text(signature.signer)
        writer.blob(signature.bytes)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        link = try LinkCommand(from: &reader)
        signature = MemorySignature(
            signer: try reader.text("signer", max: 512),
            bytes: try reader.blob("signature", max: Ed25519.signatureBytes))
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        let key = link.key
        let message = MemorySignature.message(source: key.sourceID, target: key.targetID, relation: key.relation)
        if let problem = try context.denialReason(for: signature, of: message) {
            return .refused(.badSignature, detail: problem)
        }
        let outcome = try context.link(link)
        if case .linked = outcome {
            try context.put(.linkSignatures, key.values + [.text(signature.signer), .blob(signature.bytes)])
        }
        return outcome
    }
}
