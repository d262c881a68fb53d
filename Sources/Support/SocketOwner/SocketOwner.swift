import CSocketOwner
import Glibc
import NIOCore

/// The user of this machine who owns a TCP socket, according to the kernel.
///
/// There is none if the socket is on another machine or in another network namespace, if its process has closed it, or
/// if the kernel does not tell.
public struct SocketOwner: Equatable, Sendable {
    /// Linux distributions give lower ids to root and to the accounts of services.
    private static let firstOrdinaryUser: uid_t = 1_000

    public let user: uid_t

    /// Finds the owner of the other end of an accepted connection.
    public init?(ofClient channel: any Channel) {
        guard let client = channel.remoteAddress, let server = channel.localAddress else { return nil }
        self.init(client) { own, user in server.withSockAddr { other, _ in mneme_socket_owner(own, other, &user) } }
    }

    /// Finds the owner of the listener that would accept a connection to an address of this machine.
    public init?(ofListenerAt address: SocketAddress) {
        self.init(address) { own, user in mneme_socket_owner(own, nil, &user) }
    }

    private init?(_ address: SocketAddress, ask: (UnsafePointer<sockaddr>, inout uid_t) -> Int32) {
        var found = uid_t.max
        guard address.ipAddress != nil, address.withSockAddr({ own, _ in ask(own, &found) }) == 0 else { return nil }
        user = found
    }

    /// Whether it is the user of this process, or root. Both can read this process's files anyway.
    public var isOwnUserOrRoot: Bool { user == geteuid() || user == 0 }

    /// Whether it is another person, and neither root nor a service that root has set up.
    public var isAnotherPerson: Bool { user != geteuid() && user >= Self.firstOrdinaryUser }
}

extension SocketAddress {
    public var isLoopback: Bool {
        guard let address = ipAddress else { return false }
        return address == "::1" || address.hasPrefix("127.") || address.hasPrefix("::ffff:127.")
    }
}
