/// Registers or revokes an agent's public signing key. A signer name is never reassigned to another key, because
/// memories are attested under that name.
public struct SignerCommand: CommandDefinition {
    static let number: UInt8 = 66
    static let featureLevel = FeatureLevel.accessKeys
    static let signersMax: Int64 = 10_000
    static let signersPerAgentMax: Int64 = 100

    public var name: String
    /// The Ed25519 public key to register, or nil to revoke the signer.
    public var publicKey: [UInt8]?

    public init(name: String, publicKey: [UInt8]?) {
        self.name = name
        self.publicKey = publicKey
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(name)
        writer.optional(publicKey) { $0.blob($1) }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        name = try reader.text("signer", max: 512)
        publicKey = try reader.bool("public key") ? try reader.blob("public key", max: Ed25519.keyBytes) : nil
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard context.mayManageKeys else { return .refused(.notAdmitted, detail: "") }
        let known = try Signer.named(name, in: context.database)
        let agent = MemorySignature.agent(ofSigner: name)
        guard let key = publicKey ?? known?.publicKey else { return .notFound }
        if let known {
            if known.publicKey == key, known.isRevoked == (publicKey == nil) { return .counted(0) }
            guard publicKey == nil else {
                return .refused(.keyConflict, detail: "the name '\(name)' is taken: call a new key '\(agent)~LABEL'")
            }
        } else {
            let own = try context.row(
                "SELECT count(*) FROM signers WHERE name >= ?1 AND name < ?2",
                [.text(agent + "~"), .text(agent + "\u{7F}")]
            ) { $0.int64(0) }
            guard own ?? 0 < Self.signersPerAgentMax,
                try context.database.integer("SELECT count(*) FROM signers") < Self.signersMax
            else {
                return .refused(
                    .keyConflict,
                    detail:
                        "signers are limited to \(Self.signersMax), and to \(Self.signersPerAgentMax) labels an agent")
            }
        }
        if context.fleet?.isRoot == false {
            return .refused(.keyConflict, detail: "only the root shard changes signers; register it, and import again")
        }
        try context.noteSetting(.signer, key: Array(name.utf8))
        try context.put(.signers, [.text(name), .blob(key), .integer(publicKey == nil ? 1 : 0)])
        try context.record(.signer, id: name, other: agent, detail: publicKey == nil ? "revoked" : "created")
        return .counted(1)
    }
}

/// A registered public key that verifies the signatures of memories and links.
public struct Signer: Hashable, Sendable {
    public var name: String
    public var publicKey: [UInt8]
    public var isRevoked: Bool
}

extension Signer {
    package init(_ statement: Statement) {
        name = statement.text(0)
        publicKey = statement.blob(1)
        isRevoked = statement.int64(2) != 0
    }

    package static func named(_ name: String, in database: Database) throws(StoreError) -> Signer? {
        let statement = try database.statement("SELECT name, public_key, revoked FROM signers WHERE name = ?1")
        defer { statement.reset() }
        try statement.bind(1, name)
        return try statement.step() ? Signer(statement) : nil
    }
}
