import NIOCore
import SocketOwner

/// Asks the kernel who is at the other end of a connection that this node has dialled.
extension Channel {
    var reachesOwnUser: Bool {
        guard let address = remoteAddress, address.isLoopback else { return false }
        return SocketOwner(ofListenerAt: address)?.isOwnUserOrRoot == true
    }
}
