import JSON
import Operations
import Testing

/// Signs as the agent `root` of a `KeyedNode`.
enum RootSigner {
    private static let secret = [UInt8](repeating: 7, count: 32)

    /// - Returns: The public key, in hexadecimal.
    @discardableResult static func register(on node: KeyedNode) async throws -> String {
        let key = hexadecimal(try Ed25519.publicKey(of: secret))
        await node.expect(201, "POST /api/v2/signers", "{'public_key':'\(key)'}", by: "root")
        return key
    }

    /// Returns the signature of `message` as a JSON member to append to a request body.
    static func field(_ message: [UInt8]) throws -> String {
        let signature = MemorySignature(signer: "root", bytes: try Ed25519.sign(message, with: secret))
        return ",'signature':" + signature.json.text
    }
}
