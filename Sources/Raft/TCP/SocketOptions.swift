import Glibc
import NIOCore
import NIOPosix

/// The socket options of all transport connections.
///
/// TCP_NODELAY keeps a small message from waiting for an acknowledgement (RFC 896). Keepalive detects a vanished peer
/// while the connection is idle (RFC 1122 §4.2.3.6), and TCP_USER_TIMEOUT detects it while data is unacknowledged (RFC
/// 5482).
enum SocketOptions {
    private static let keepaliveIdleSeconds: ChannelOptions.Types.SocketOption.Value = 5
    private static let keepaliveIntervalSeconds: ChannelOptions.Types.SocketOption.Value = 2
    private static let keepaliveProbes: ChannelOptions.Types.SocketOption.Value = 3
    private static let backlogConnections: Int32 = 128
    /// The size range of one socket read. One delivery to the core contains at most a few reads.
    private static let readBytes = (minimum: 4 << 10, initial: 64 << 10, maximum: 256 << 10)

    private typealias Option = ChannelOptions.Types.SocketOption

    private static func connectionOptions(_ options: TCPOptions) -> [(Option, Option.Value)] {
        var result: [(Option, Option.Value)] = [
            (.tcpOption(.tcp_nodelay), 1),
            (.socketOption(.so_keepalive), 1),
        ]
        result += [
            (.tcpOption(.init(rawValue: TCP_KEEPIDLE)), keepaliveIdleSeconds),
            (.tcpOption(.init(rawValue: TCP_KEEPINTVL)), keepaliveIntervalSeconds),
            (.tcpOption(.init(rawValue: TCP_KEEPCNT)), keepaliveProbes),
            (.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), Option.Value(options.unacknowledgedTimeoutMilliseconds)),
        ]
        return result
    }

    private static var readAllocator: AdaptiveRecvByteBufferAllocator {
        AdaptiveRecvByteBufferAllocator(
            minimum: readBytes.minimum, initial: readBytes.initial, maximum: readBytes.maximum)
    }

    static func listening(_ bootstrap: ServerBootstrap, options: TCPOptions) -> ServerBootstrap {
        // SO_REUSEADDR lets a restarted node bind the port of its killed predecessor immediately.
        var bootstrap =
            bootstrap
            .serverChannelOption(.backlog, value: backlogConnections)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.recvAllocator, value: readAllocator)
        for (option, value) in connectionOptions(options) {
            bootstrap = bootstrap.childChannelOption(option, value: value)
        }
        return bootstrap
    }

    /// Sets `TCP_NOTSENT_LOWAT`, where the system has it. Linux would otherwise accept megabytes that it cannot send
    /// yet, and no heartbeat could overtake them. The option does not limit the data in flight.
    static func limitUnsentBytes(of channel: any Channel, to bytes: Int) {
        _ = channel.setOption(.tcpOption(.init(rawValue: 25)), value: Option.Value(bytes))
    }

    static func dialling(_ bootstrap: ClientBootstrap, options: TCPOptions) -> ClientBootstrap {
        var bootstrap = bootstrap.connectTimeout(.milliseconds(Int64(options.connectTimeoutMilliseconds)))
        for (option, value) in connectionOptions(options) {
            bootstrap = bootstrap.channelOption(option, value: value)
        }
        return bootstrap
    }
}
