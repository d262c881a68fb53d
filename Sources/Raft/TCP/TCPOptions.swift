import Raft
import TextFormats

/// The limits and timeouts of the TCP transport. They cannot be changed while it is running.
public struct TCPOptions: Hashable, Sendable {
    /// Largest message accepted or sent, whole or in fragments. Must exceed the node's entry and snapshot chunk limits.
    public var frameBytesMax: Int = Frame.defaultBodyBytesMax
    /// The maximum bytes buffered for one peer. Further messages to it are dropped and counted. The default
    /// fits all proposals that a follower lets wait.
    public var writeBufferBytesMax: Int = 256 << 20
    /// How long one dial may take.
    public var connectTimeoutMilliseconds: Int = 1_000
    /// How long either side waits for the other's part of the handshake.
    public var handshakeTimeoutMilliseconds: Int = 2_000
    /// The range of the redial backoff. It starts at the lower bound and doubles up to the upper bound, and jitter
    /// shortens each delay by up to half.
    public var backoffMilliseconds: ClosedRange<Int> = 50...1_000
    /// The connection is closed if sent data stays unacknowledged for this long (Linux `TCP_USER_TIMEOUT`, RFC 5482).
    public var unacknowledgedTimeoutMilliseconds: Int = 10_000
    /// The maximum number of inbound connections that have not completed the handshake. Further ones are closed
    /// immediately.
    public var unidentifiedConnectionsMax: Int = 64

    /// The interval at which each connection carries a ping, and is checked (`LinkLiveness`).
    public var pingIntervalMilliseconds: Int = 1_000
    /// How long connections to a removed peer stay open, so that it can learn of its removal and acknowledge it.
    public var leavingMilliseconds: Int = 10_000
    /// The maximum number of addresses stored for nodes that connected before appearing in this node's configuration.
    public var learnedPeersMax: Int = 64
    /// Addresses to dial in place of peers' addresses. The fault harness uses it to give each pair of nodes its own
    /// port.
    public var addressOverrides: [PeerAddress: PeerAddress] = [:]
    /// Whether every peer must be a process of this user or of root, on this machine.
    public var requiresOwnPeers = false

    public init() {}

    /// A description of the first invalid option, or nil if all are valid.
    var problem: String? {
        if frameBytesMax < Frame.smallestUsefulBodyBytesMax || frameBytesMax > Frame.largestBodyBytesMax {
            return "frameBytesMax is \(frameBytesMax); it must be between \(Frame.smallestUsefulBodyBytesMax) and "
                + "\(Frame.largestBodyBytesMax)"
        }
        if writeBufferBytesMax < 1 { return "writeBufferBytesMax is \(writeBufferBytesMax); it must be positive" }
        let spans: [(String, Int)] = [
            ("connectTimeoutMilliseconds", connectTimeoutMilliseconds),
            ("handshakeTimeoutMilliseconds", handshakeTimeoutMilliseconds),
            ("backoffMilliseconds.lowerBound", backoffMilliseconds.lowerBound),
            ("unacknowledgedTimeoutMilliseconds", unacknowledgedTimeoutMilliseconds),
            ("unidentifiedConnectionsMax", unidentifiedConnectionsMax), ("leavingMilliseconds", leavingMilliseconds),
            ("learnedPeersMax", learnedPeersMax), ("pingIntervalMilliseconds", pingIntervalMilliseconds),
        ]
        for (name, value) in spans where value < 1 || value > Int(Int32.max) {
            return "\(name) is \(value); it must be between 1 and \(Int32.max)"
        }
        return nil
    }
}
