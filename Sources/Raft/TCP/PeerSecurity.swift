import Raft
import TLS

/// Mutual TLS between nodes. A peer is identified by the node id in its certificate, not by its address, so a node can
/// move or run behind a proxy but cannot impersonate another.
public struct PeerSecurity: Sendable {
    public var context: TLSContext
    public var clusterName: String
    /// Whether plaintext connections are accepted and dialed, which is needed while a cluster migrates to TLS.
    public var allowsPlain: Bool

    public init(context: TLSContext, clusterName: String, allowsPlain: Bool = false) {
        self.context = context
        self.clusterName = clusterName
        self.allowsPlain = allowsPlain
    }

    /// Returns the reason why the certificate does not identify `node`, or nil if it does.
    func refusal(of tls: TLSEstablished, as node: NodeID) -> String? {
        guard let certificate = tls.verifiedCertificate else { return "it presented no certificate" }
        return certificate.mismatch(node: node.rawValue, cluster: clusterName).map { "its certificate \($0)" }
    }
}

/// The state of the TLS handshake on an outbound connection.
enum DialledTLS {
    case unused
    case offered
    /// The peer closed the connection without any TLS response, as a node without certificates does. A certificate
    /// error on either side does not count as declined, and never causes a plaintext fallback.
    case declined
    case answered

    mutating func failed(_ error: any Error) {
        guard self == .offered else { return }
        let reason = error as? TLSError
        self = reason == nil || reason == .closedInHandshake ? .declined : .answered
    }
}
