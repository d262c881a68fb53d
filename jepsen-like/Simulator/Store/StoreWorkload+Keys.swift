import JSON
import MnemeStore

/// Generates access keys, tokens, subtree rules and signatures. Key and signer names change as the sequence advances,
/// because revocation is permanent.
extension StoreWorkload {
    private static let agents = ["ada", "bob", "cyd"]
    private static let signingKey = [UInt8](repeating: 7, count: Ed25519.keyBytes)

    mutating func keyCommand() -> Command {
        switch random.next(below: 13) {
        case 11, 12: return .fleet(.subtreeRule(subtreeRule()))
        case 0..<4: return .key(.create(key(), isGradual: true))
        case 4:
            let end = random.next(below: 2) == 0 ? nil : nanoseconds() + 30_000_000_000
            return .key(.rotate(key().id, to: key(), oldExpiryNanoseconds: end))
        case 5: return .key(.revoke(key().id))
        case 6: return .key(.require(random.next(below: 8) == 0))
        case 7:
            let key = linkKey()
            let message = MemorySignature.message(source: key.sourceID, target: key.targetID, relation: key.relation)
            let link = SignedLinkCommand(LinkCommand(key: key, at: time()), signature: signature(of: message))
            guard sequence % 3 == 0 else { return .signedLink(link) }
            let publicKey = Self.computed { try Ed25519.publicKey(of: Self.signingKey) }
            let at = link.link.at
            let rows = ImportCommand(links: [ImportedLink(key: key, createdAt: at, validFrom: at)], at: at)
            return .signedImport(
                SignedImportCommand(
                    signers: [SignerCommand(name: signer, publicKey: publicKey)],
                    rows: FullImportCommand(MergeRowsCommand(rows: rows, rule: .newer), extras: ExportExtras()),
                    links: [link]))
        default:
            let publicKey = Self.computed { try Ed25519.publicKey(of: Self.signingKey) }
            return .signer(SignerCommand(name: signer, publicKey: random.next(below: 6) == 0 ? nil : publicKey))
        }
    }

    /// Draws a credential. Most commands use the shared key, so that the other tables are still exercised once
    /// authentication is required.
    mutating func credential() -> Credential? {
        switch random.next(below: 16) {
        case 0..<3: return nil
        case 3: return Credential(random.next(below: 4) == 0 ? .peer : .keyless, address: "::1")
        case 4..<7:
            let key = key()
            var credential = Credential(.key(key.id), address: "::1")
            guard key.kind.signsTokens else { return credential }
            credential.token = Token(
                agentID: random.pick(Self.agents), grants: key.grants, expiryNanoseconds: key.expiryNanoseconds)
            return credential
        default: return Credential(.shared)
        }
    }

    mutating func signed(_ store: StoreCommand) -> StoreCommand {
        guard includesTables, random.next(below: 8) == 0 else { return store }
        let tags = random.next(below: 8) == 0 ? [] : store.tags
        let message = MemorySignature.message(
            title: store.title, namespace: store.namespace, content: store.content, tags: tags)
        var command = store
        command.metadata = JSONObject([(MemorySignature.metadataKey, signature(of: message).json)]).text
        return command
    }

    private func signature(of message: [UInt8]) -> MemorySignature {
        MemorySignature(signer: signer, bytes: Self.computed { try Ed25519.sign(message, with: Self.signingKey) })
    }

    /// Most of these commands remove a rule, so that few other commands are denied.
    private mutating func subtreeRule() -> SubtreeRuleCommand {
        var command = SubtreeRuleCommand(SubtreeRule(prefix: random.pick(["team", "team-b"])))
        guard random.next(below: 3) == 0 else { return command }
        command.rule.policy = GovernancePolicy(
            write: random.pick(GovernancePolicy.Level.allCases), promote: .any, delete: .owner,
            approver: .agent(random.pick(Self.agents)))
        command.rule.author = random.pick(Self.agents)
        return command
    }

    private var signer: String { "ada~\(sequence / 1_000)" }

    private mutating func key() -> AccessKey {
        let number = random.next(below: 4)
        let hash = SHA256Digest.of(Array("\(sequence / 500) \(number)".utf8))
        let roles: [Access] = [.read, .write, .write, .approve, .admin]
        let grants = (0..<2).map { _ in
            Grant(random.pick(roles), in: random.pick(["**", "team/**", "global", "team-b"]))
        }
        var key = AccessKey(kind: .secret, hash: hash, agentID: random.pick(Self.agents), grants: grants)
        if number == 3 { (key.kind, key.agentID) = (.issuer, "*") }
        // Two providers overlap each other and the issuer, so apply refuses some of them.
        if number >= 2, (sequence / 500) % 2 == 1 {
            key = AccessKey(kind: .secret, hash: [], agentID: "a*", grants: [Grant(.write, in: "team/**")])
            let provider = IdentityProvider(
                issuer: "https://\(number).example", audience: "\(sequence / 500)", rules: ["write:team/** if sub=*"])
            key.bind(to: provider, ttlSeconds: nil)
        }
        key.createdNanoseconds = nanoseconds()
        if random.next(below: 3) == 0 { key.expiryNanoseconds = nanoseconds() + 200_000_000_000 }
        return key
    }

    private static func computed(_ work: () throws -> [UInt8]) -> [UInt8] {
        do { return try work() } catch { preconditionFailure("the workload cannot sign: \(error)") }
    }
}
