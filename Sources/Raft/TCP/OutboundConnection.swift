import NIOCore
import Raft
import TLS

/// Reads the handshake response on an outbound connection. Any further frame is an error, because peers send messages
/// only on connections that they dial.
final class OutboundConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let link: PeerLink
    private let generation: UInt64
    private var decoder = FrameDecoder(bodyBytesMax: Frame.smallestUsefulBodyBytesMax)

    init(link: PeerLink, generation: UInt64) {
        self.link = link
        self.generation = generation
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let buffer = unwrapInboundIn(data)
        do {
            try buffer.withUnsafeReadableBytes { bytes in
                try decoder.feed(bytes) { body throws(WireError) in
                    try link.handleResponse(try ControlFrame.decode(body), generation: generation)
                }
            }
        } catch {
            errorCaught(context: context, error: error)
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let tls = event as? TLSEstablished { link.secured(tls, generation: generation) }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        link.failed(error, generation: generation)
        context.close(promise: nil)
    }
}
