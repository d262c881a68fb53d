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
        case .notListed, .noClientCertificate, .notVouched, .withdrawn: log(.notice, error)
        case .plainHTTP: explain(error, context)
        // Whoever only looks whether the port is open does this too.
        default: log(.debug, error)
        }
        context.fireErrorCaught(error)
    }

    /// A client that only saw its connection close could not tell whether its write took effect, nor what to change.
    private func explain(_ error: TLSError, _ context: ChannelHandlerContext) {
        log(.debug, error)
        let body = "\(error)\n"
        let head = "HTTP/1.1 400 Bad Request\r\nconnection: close\r\ncontent-length: \(body.utf8.count)\r\n\r\n"
        // Without the handler the connection is closed already. What its context writes is not encrypted.
        let socket = try? context.pipeline.syncOperations.context(handlerType: TLSHandler.self)
        socket?.writeAndFlush(NIOAny(ByteBuffer(string: head + body)), promise: nil)
    }

    private func log(_ level: Logger.Level, _ error: TLSError) {
        logger.log(level: level, "refused a client: \(error)", metadata: ["client": "\(client?.description ?? "?")"])
    }
}
