import Operations

/// What `mneme serve` was told about the stores of v0.6.3 beside it.
///
/// These options are local to a node, so code that applies commands must never read them.
public struct FederationOptions: Sendable {
    /// Stores that must have a write before it is answered, this one counted; at least 1.
    public var quorumWrites: Int
    public var peers: [PeerURL]
    /// How long a write waits for them.
    public var quorumTimeoutMilliseconds: Int64 = 2_000
    /// Pause between two looks at what the peers have; 0: none.
    public var catchUpSeconds: Int64 = 30
    /// The first look after a start, or after this node became the leader.
    public var firstCatchUpSeconds: Int64 = 5
    /// Sent as `X-API-Key`.
    public var apiKey: String?
    /// `host:` and the name of this machine.
    public var sender: String

    /// - Parameter quorumWrites: held between 1 and the number of stores.
    public init(quorumWrites: Int, peers: [PeerURL], hostName: String) {
        self.peers = peers
        self.quorumWrites = min(max(1, quorumWrites), 1 + peers.count)
        sender = "host:" + Self.agentCharacters(of: hostName)
    }

    /// v0.6.3 sends the name as it is, and every peer refuses it when a character is not allowed.
    private static func agentCharacters(of name: String) -> String {
        let allowed = name.utf8.map { byte in
            Validation.agentID(String(decoding: [byte], as: UTF8.self)) == nil ? byte : UInt8(ascii: "-")
        }
        return allowed.isEmpty ? "unnamed" : String(decoding: allowed.prefix(120), as: UTF8.self)
    }
}
