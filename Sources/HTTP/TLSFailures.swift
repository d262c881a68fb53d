import Logging
import NIOCore
import TLS

/// Tells the log who was turned away, and why. Every port on a network sees many failed handshakes, and they must not
/// look like a fault of this node.
final class TLSFailures: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let client: SocketAddress?
    private let logger: Logger

    init(client: SocketAddress?, logger: Logger) {
        self.client = client
        self.logger = logger
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let error = error as? TLSError else { return context.fireErrorCaught(error) }
        switch error {
        // HTTP says itself where a request ends, and many clients hang up without a word.
        case .truncated: return
        case .notListed, .noClientCertificate: log(.notice, error)
        // Whoever only looks whether the port is open does this too.
        default: log(.debug, error)
        }
        context.fireErrorCaught(error)
    }

    private func log(_ level: Logger.Level, _ error: TLSError) {
        logger.log(level: level, "refused a client: \(error)", metadata: ["client": "\(client?.description ?? "?")"])
    }
}
