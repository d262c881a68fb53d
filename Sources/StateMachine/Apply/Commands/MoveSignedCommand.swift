/// This command takes in rows as `MoveInCommand` does, with signers before them and signatures of links behind them.
/// A file can say anything, so each signature is checked again.
public struct MoveSignedCommand: CommandDefinition {
    static let number: UInt8 = 68
    static let featureLevel = FeatureLevel.keys

    /// A revoked signer is a registration and then a revocation.
    public var signers: [SignerCommand]
    public var rows: MoveInCommand
    /// These make no link, and their times mean nothing.
    public var links: [SignedLinkCommand]

    public init(signers: [SignerCommand], rows: MoveInCommand, links: [SignedLinkCommand]) {
        self.signers = signers
        self.rows = rows
        self.links = links
    }

    func write(to writer: inout ByteWriter) {
        writer.bodies(signers)
        rows.write(to: &writer)
        writer.bodies(links)
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        signers = try reader.bodies("signers", countMax: 2 * CommandLimits.batchMax, as: SignerCommand.self)
        rows = try MoveInCommand(from: &reader)
        links = try reader.bodies("link signatures", countMax: CommandLimits.batchMax, as: SignedLinkCommand.self)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        var errors = ImportReport.Lines()
        var refused = Set<[UInt8]>()
        // The revocation of a refused signer must not hit the key that has its name here.
        for signer in signers where !refused.contains(Array(signer.name.utf8)) {
            guard let problem = try context.take(signer: signer) else { continue }
            refused.insert(Array(signer.name.utf8))
            errors.add("signer \(signer.name): \(problem)")
        }
        let outcome = try rows.apply(in: context)
        guard case .merged(var report) = outcome else { return outcome }
        for signed in links {
            let key = signed.link.key
            guard let problem = try context.take(signature: signed.signature, of: key) else { continue }
            errors.add("signature of link \(key.sourceID) -> \(key.targetID): \(problem)")
        }
        report.errors = Array((errors.lines + report.errors).prefix(ApplyLimits.importErrorsMax + 1))
        return .merged(report)
    }
}

extension ApplyContext {
    /// - Returns: why it was not taken.
    fileprivate func take(signer: SignerCommand) throws(StoreError) -> String? {
        if let known = try Signer.named(signer.name, in: database) {
            if signer.publicKey == known.publicKey || (signer.publicKey == nil && known.isRevoked) { return nil }
        }
        guard mayChangeTrust else { return "a caller without a key cannot change signers" }
        if let objection = objection(toActingFor: MemorySignature.agent(ofSigner: signer.name)) { return objection }
        guard case .refused(_, let detail) = try signer.apply(in: self) else { return nil }
        return detail
    }

    /// - Returns: why it was not taken.
    fileprivate func take(signature: MemorySignature, of key: LinkKey) throws(StoreError) -> String? {
        let isLive = try has(.links, key: key.values)
        let isKept = try has(.archivedLinks, key: key.values)
        guard isLive || isKept, let source = try visibleEnd(key.sourceID), try visibleEnd(key.targetID) != nil
        else { return "there is no such link" }
        if try has(.linkSignatures, key: key.values) { return nil }
        let isOwn = MemorySignature.agent(ofSigner: signature.signer).hasSameBytes(as: asker)
        if let objection = admission.permit?.objection(to: isOwn ? .write : .admin, in: source.namespace) {
            return objection
        }
        let message = MemorySignature.message(source: key.sourceID, target: key.targetID, relation: key.relation)
        if let problem = try problem(with: signature, of: message) { return problem }
        try insert(.linkSignatures, key.values + [.text(signature.signer), .blob(signature.bytes)])
        return nil
    }

    private func visibleEnd(_ id: String) throws(StoreError) -> Memory? {
        let live = try memory(id: id)?.memory
        let archived = try archivedRow(id)?.memory
        guard let end = live ?? archived, try sees(end) else { return nil }
        return end
    }
}
