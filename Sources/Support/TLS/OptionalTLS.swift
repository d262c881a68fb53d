import NIOCore

/// Lets one port take connections with and without TLS, while a cluster changes over.
///
/// A handshake of TLS begins with the bytes 22 and 3. No HTTP method does, and as the length of a node's hello they
/// would mean 790 bytes, more than any has.
public final class OptionalTLS: ChannelInboundHandler {
    public typealias InboundIn = ByteBuffer
    public typealias InboundOut = ByteBuffer

    private let tls: TLSContext
    /// It is nil once the connection has shown what it is.
    private var beginning: ByteBuffer? = ByteBuffer()

    public init(server tls: TLSContext) { self.tls = tls }

    public func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard var bytes = beginning else { return context.fireChannelRead(data) }
        bytes.writeImmutableBuffer(unwrapInboundIn(data))
        beginning = bytes
        guard let mark = bytes.getInteger(at: bytes.readerIndex, as: UInt16.self) else { return }
        beginning = nil
        do {
            if mark == 0x1603 {
                try context.pipeline.syncOperations.addHandler(TLSHandler(server: tls), position: .after(self))
            }
            context.fireChannelRead(wrapInboundOut(bytes))
        } catch {
            context.fireErrorCaught(error)
        }
    }
}
