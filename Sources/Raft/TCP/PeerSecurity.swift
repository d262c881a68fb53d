import Raft
import TLS

/// Mutual TLS between nodes. A peer is known by the node number in its certificate and not by its address, so a node can
/// move or stand behind a proxy, and cannot speak as another.
public struct PeerSecurity: Sendable {
    public var context: TLSContext
    public var clusterName: String
    /// While a cluster changes over, peers without TLS are accepted, and dialled without it.
    public var allowsPlain: Bool

    public init(context: TLSContext, clusterName: String, allowsPlain: Bool = false) {
        self.context = context
        self.clusterName = clusterName
        self.allowsPlain = allowsPlain
    }

    /// Why the other end is not `node`; nil when it is.
    func refusal(of tls: TLSEstablished, as node: NodeID) -> String? {
        guard let certificate = tls.vouched else { return "it showed no certificate" }
        return certificate.mismatch(node: node.rawValue, cluster: clusterName).map { "its certificate \($0)" }
    }
}

/// How far TLS has come on a connection that this node dialled.
enum DialledTLS {
    case unused
    case offered
    /// The peer hung up on the offer without a word of TLS, as a node without certificates does. A peer whose certificate
    /// is bad, or that refuses ours, has not declined, and is never dialled without TLS for it.
    case declined
    case answered

    mutating func failed(_ error: any Error) {
        guard self == .offered else { return }
        let reason = error as? TLSError
        self = reason == nil || reason == .closedInHandshake ? .declined : .answered
    }
}
