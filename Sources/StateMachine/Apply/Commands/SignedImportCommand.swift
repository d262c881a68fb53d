/// Imports signers, then rows as `FullImportCommand` does, then link signatures. The file is untrusted, so every
/// signature is verified again.
public struct SignedImportCommand: CommandDefinition {
    static let number: UInt8 = 68
    static let featureLevel = FeatureLevel.accessKeys

    /// A revoked signer is represented by a registration followed by a revocation.
    public var signers: [SignerCommand]
    public var rows: FullImportCommand
    /// Signatures of existing links. They create no links, and their timestamps are ignored.
    public var links: [SignedLinkCommand]

    public init(signers: [SignerCommand], rows: FullImportCommand, links: [SignedLinkCommand]) {
        self.signers = signers
        self.rows = rows
        self.links = links
    }

    var requiredLevel: UInt16 { max(Self.featureLevel, rows.requiredLevel) }

    package func write(to writer: inout ByteWriter) {
        writer.bodies(signers)
        rows.write(to: &writer)
        writer.bodies(links)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        signers = try reader.bodies("signers", countMax: 2 * CommandLimits.batchMax, as: SignerCommand.self)
        rows = try FullImportCommand(from: &reader)
        links = try reader.bodies("link signatures", countMax: CommandLimits.batchMax, as: SignedLinkCommand.self)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        var errors = ImportReport.Lines()
        var refused = Set<[UInt8]>()
        // If a signer's registration is refused, skip its revocation, which would revoke the local key of the same
        // name.
        for signer in signers where !refused.contains(Array(signer.name.utf8)) {
            guard let problem = try context.importRow(signer: signer) else { continue }
            refused.insert(Array(signer.name.utf8))
            errors.add("signer \(signer.name): \(problem)")
        }
        let outcome = try rows.apply(in: context)
        guard case .merged(var report) = outcome else { return outcome }
        for signed in links {
            let key = signed.link.key
            guard let problem = try context.importRow(signature: signed.signature, of: key) else { continue }
            errors.add("signature of link \(key.sourceID) -> \(key.targetID): \(problem)")
        }
        report.errors = Array((errors.lines + report.errors).prefix(ApplyLimits.importErrorsMax + 1))
        return .merged(report)
    }
}

extension ApplyContext {
    /// - Returns: the reason why the signer was refused, or nil on success.
    fileprivate func importRow(signer: SignerCommand) throws(StoreError) -> String? {
        if let known = try Signer.named(signer.name, in: database) {
            if signer.publicKey == known.publicKey || (signer.publicKey == nil && known.isRevoked) { return nil }
        }
        guard mayManageKeys else { return "a caller without a key cannot change signers" }
        if let reason = denialReason(forActingAs: MemorySignature.agent(ofSigner: signer.name)) { return reason }
        guard case .refused(_, let detail) = try signer.apply(in: self) else { return nil }
        return detail
    }

    /// - Returns: the reason why the signature was refused, or nil on success.
    fileprivate func importRow(signature: MemorySignature, of key: LinkKey) throws(StoreError) -> String? {
        let isLive = try has(.links, key: key.values)
        let isArchivedLink = try has(.archivedLinks, key: key.values)
        guard isLive || isArchivedLink, let source = try visibleEndpoint(key.sourceID),
            try visibleEndpoint(key.targetID) != nil
        else { return "there is no such link" }
        if try has(.linkSignatures, key: key.values) { return nil }
        let isOwn = MemorySignature.agent(ofSigner: signature.signer).hasSameBytes(as: callerName)
        if let reason = entry.auth.permit?.denialReason(for: isOwn ? .write : .admin, in: source.namespace) {
            return reason
        }
        let message = MemorySignature.message(source: key.sourceID, target: key.targetID, relation: key.relation)
        if let problem = try problem(with: signature, of: message) { return problem }
        try insert(.linkSignatures, key.values + [.text(signature.signer), .blob(signature.bytes)])
        return nil
    }

    private func visibleEndpoint(_ id: String) throws(StoreError) -> Memory? {
        let live = try memory(id: id)?.memory
        let archived = try archivedRow(id)?.memory
        guard let end = live ?? archived, try canSee(end) else { return nil }
        return end
    }
}
