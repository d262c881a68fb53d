import Logging
import NIOCore
import TLS

/// Logs which clients failed the TLS handshake, and why. Any network port sees many failed handshakes, so they are
/// logged at low levels and do not look like a fault of this node.
final class TLSFailureLogger: ChannelInboundHandler {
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
        // HTTP has its own message framing, and many clients close without `close_notify`.
        case .truncated: return
        case .notListed, .noClientCertificate, .notVouched, .withdrawn: log(.notice, error)
        case .plainHTTP: explain(error, context)
        // Port scanners and health checks cause these errors too.
        default: log(.debug, error)
        }
        context.fireErrorCaught(error)
    }

    /// Sends a plaintext 400. After a silent close, the client could not tell whether its write took effect or what to
    /// fix.
    private func explain(_ error: TLSError, _ context: ChannelHandlerContext) {
        log(.debug, error)
        let body = "\(error)\n"
        let head = "HTTP/1.1 400 Bad Request\r\nconnection: close\r\ncontent-length: \(body.utf8.count)\r\n\r\n"
        // If the TLS handler is gone, the connection is already closed. Writes through its context bypass encryption.
        let socket = try? context.pipeline.syncOperations.context(handlerType: TLSHandler.self)
        socket?.writeAndFlush(NIOAny(ByteBuffer(string: head + body)), promise: nil)
    }

    private func log(_ level: Logger.Level, _ error: TLSError) {
        logger.log(level: level, "refused a client: \(error)", metadata: ["client": "\(client?.description ?? "?")"])
    }
}
