import JSON

@testable import MnemeCrypto
@testable import MnemeStore
@testable import StateMachine

/// Signs tokens with any header and claims. JSON is written with single quotes.
struct TestIssuer {
    let privateKey: [UInt8]
    let publicKey: [UInt8]

    init(seed: UInt8 = 7) throws {
        privateKey = [UInt8](repeating: seed, count: Ed25519.keyBytes)
        publicKey = try Ed25519.publicKey(of: privateKey)
    }

    var id: String { KeyID(hash: publicKey).description }
    var path: String { "\(KeyedNode.keys)/\(id)" }
    var proof: String { "'issuer_public_key':'\(hexadecimal(publicKey))'" }

    /// - Parameter list: Space-separated `role:namespace` pairs, such as `write:ops/** read:shared`.
    static func grants(_ list: String) -> String {
        let grants = list.split(separator: " ").compactMap { String($0).splitOnce(":") }
        return "'grants':[\(grants.map { "{'may':['\($0.before)'],'in':'\($0.after)'}" }.joined(separator: ","))]"
    }

    /// The body that creates this issuer's key.
    func key(for agents: String, _ grants: String, _ more: String = "") -> String {
        "{'agent_id':'\(agents)',\(Self.grants(grants)),\(proof)\(more)}"
    }

    /// Returns a token that expires ten minutes after the start of a `TestClock`.
    func token(_ agent: String, _ grants: String, _ more: String = "") throws -> String {
        try sign("{'sub':'\(agent)','exp':\(TestClock.start / 1_000_000_000 + 600),\(Self.grants(grants))\(more)}")
    }

    func sign(_ claims: String, header: String = "{'alg':'EdDSA','kid':'ISSUER'}") throws -> String {
        let parts = [header, claims].map {
            Base64URL.encode(Array($0.replacing("'", with: "\"").replacing("ISSUER", with: id).utf8))
        }
        let signed = Array(parts.joined(separator: ".".utf8))
        let signature = Base64URL.encode(try Ed25519.sign(signed, with: privateKey))
        return String(decoding: signed + ".".utf8 + signature, as: UTF8.self)
    }
}

extension KeyedNode {
    func bearing(_ token: String) -> KeyedNode { with("authorization", "Bearer " + token) }
}
