import NIOCore
import SocketOwner
import TextFormats

/// Decides who may reach a node that has no keys or certificates.
extension ServeFlags {
    var allowsPlainNodes: Bool { plainCallers == .nodes || plainCallers == .all }

    /// Whether the node may talk only to nodes that its own user or root runs on this machine. API keys do not protect
    /// the Raft port, where a member gets all data.
    var requiresOwnPeers: Bool { certificates == nil && !allowsPlainNodes }
}

extension PeerAddress {
    /// Explains why a node that talks only to its own user's nodes cannot listen here. Nil for loopback.
    var exposureProblem: String? {
        // The listener reports a name that does not resolve.
        guard let address = try? SocketAddress.makeAddressResolvingHost(host, port: port), !address.isLoopback else {
            return nil
        }
        return """
            without certificates, any machine that reaches the Raft port at \(self) could read and change all data, \
            even if API keys are required. Pass --certs (see `mneme certs create`), or --allow-plain nodes if only the \
            cluster's nodes can reach that port
            """
    }
}
