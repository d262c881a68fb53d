import NIOCore
import NIOPosix

/// Gives NIO addresses that are already known, so that it only races IPv6 against IPv4.
private struct KnownAddresses: Resolver, Sendable {
    let addresses: [SocketAddress]
    let loop: any EventLoop

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> { addresses(.inet, port: port) }
    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        addresses(.inet6, port: port)
    }
    func cancelQueries() {}

    private func addresses(_ family: NIOBSDSocket.ProtocolFamily, port: Int) -> EventLoopFuture<[SocketAddress]> {
        var found = addresses.filter { $0.protocol == family }
        for index in found.indices { found[index].port = port }
        return loop.makeSucceededFuture(found)
    }
}

/// Opens TCP connections to names.
extension NameResolver {
    /// Connects to a name or an IP address. The bootstrap's timeout begins after the lookup.
    package func connect(
        host: String, port: Int, on loop: any EventLoop, lookupTimeout: TimeAmount,
        bootstrap: @escaping @Sendable () -> ClientBootstrap
    ) -> EventLoopFuture<any Channel> {
        // The only failure is that the host is not an IP address.
        if let address = try? SocketAddress(ipAddress: host, port: port) { return bootstrap().connect(to: address) }
        return addresses(of: host, on: loop, within: lookupTimeout).flatMap {
            bootstrap().resolver(KnownAddresses(addresses: $0, loop: loop)).connect(host: host, port: port)
        }
    }
}
