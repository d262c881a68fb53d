import Raft
import TextFormats

/// Connection state and traffic counters for one peer since the transport started.
public struct PeerStatistics: Hashable, Sendable {
    public var node: NodeID
    public var address: PeerAddress
    /// Whether the outbound connection has completed its handshake.
    public var isConnected = false
    /// Whether the inbound connection has completed its handshake.
    public var isInboundConnected = false
    /// Whether either connection is established without TLS.
    public var isPlain = false
    /// Why the latest dial failed; nil once one has succeeded.
    public var dialProblem: String?
    /// The address of the latest failed dial. `address` may already be the next one to try.
    public var failedAddress: PeerAddress?
    /// Whether `dialProblem` is that nothing responded, as opposed to a failed handshake.
    public var isUnreachable = false
    /// Whether an outbound connection has ever completed its handshake.
    public var wasConnected = false
    /// The incarnation (data directory id) that the peer reported, or nil before the first connection.
    public var incarnation: UInt64?
    public var messagesSent: UInt64 = 0
    /// Bytes of sent messages with their frame headers.
    public var bytesSent: UInt64 = 0
    /// Bytes buffered in this process and not yet written to the kernel.
    public var bytesQueued: Int = 0
    /// Messages dropped because the peer was not connected, its queue was full, or they were too large.
    public var messagesDropped: UInt64 = 0
    public var messagesReceived: UInt64 = 0
    /// Bytes received from the peer with their frame headers.
    public var bytesReceived: UInt64 = 0
    /// The number of successful connections after the first.
    public var reconnects: UInt64 = 0
    /// The number of dials that did not complete the handshake.
    public var failedDials: UInt64 = 0

    public init(node: NodeID, address: PeerAddress) {
        self.node = node
        self.address = address
    }
}

/// A change in the connections to or from a peer.
public enum ConnectionEvent: Hashable, Sendable {
    /// This node may send to the peer.
    case connected(NodeID)
    /// This node can no longer send to the peer.
    case disconnected(NodeID)
    /// The peer may send to this node.
    case inboundConnected(NodeID)
    case inboundDisconnected(NodeID)
    /// The peer refused this node's handshake.
    case refused(NodeID, HandshakeRefusal)
    /// This node's own cluster has refused it permanently, so it should stop.
    case dismissed(HandshakeRefusal)
    /// This node rejected the peer on an inbound or outbound connection.
    case rejected(NodeID, HandshakeRefusal.Reason)
    /// A peer knows a run (process start) of this node that is missing from its history, so the data directory is an
    /// older copy. The transport no longer sends or delivers messages.
    case outdated(OutdatedDirectory)
}
