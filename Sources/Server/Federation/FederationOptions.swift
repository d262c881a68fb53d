import LegacySync
import Operations

/// The federation settings of `mneme serve`: the peers, the write quorum and the pull interval.
///
/// These options are local to a node, so code that applies commands must never read them.
public struct FederationOptions: Sendable {
    /// The number of stores, including this one, that must have a write before it is acknowledged. At least 1.
    public var quorumWrites: Int
    public var peers: [PeerURL]
    /// How long a write waits for the quorum.
    public var quorumTimeoutMilliseconds: Int64 = 2_000
    /// The interval between two pulls from a peer. Zero disables pulling.
    public var catchUpSeconds: Int64 = 30
    /// The delay before the first pull after this node becomes the leader.
    public var firstCatchUpSeconds: Int64 = 5
    /// The key that is sent to peers in the `X-API-Key` header.
    public var apiKey: String?
    /// The agent id that identifies this node to peers: `host:` followed by the host name.
    public var sender: String

    /// Creates options with the default timeout and pull intervals.
    /// - Parameter quorumWrites: Clamped to the range from 1 to the number of stores, including this one.
    public init(quorumWrites: Int, peers: [PeerURL], hostName: String) {
        self.peers = peers
        self.quorumWrites = min(max(1, quorumWrites), 1 + peers.count)
        sender = "host:" + Self.sanitizedAgentID(from: hostName)
    }

    /// Replaces the characters that are invalid in an agent id with `-`. ai-memory v0.6.3 sends the host name
    /// unchanged, and its peers then reject the push.
    private static func sanitizedAgentID(from name: String) -> String {
        let allowed = name.utf8.map { byte in
            Validation.agentID(String(decoding: [byte], as: UTF8.self)) == nil ? byte : UInt8(ascii: "-")
        }
        return allowed.isEmpty ? "unnamed" : String(decoding: allowed.prefix(120), as: UTF8.self)
    }
}
