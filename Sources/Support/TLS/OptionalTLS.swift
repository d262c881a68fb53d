import NIOCore

/// Lets one port accept both TLS and plaintext connections while a cluster migrates to TLS.
///
/// A TLS handshake starts with the bytes 22 and 3. No HTTP method starts that way. Read as the length of a node's hello
/// message they would mean 790 bytes, which is longer than any hello.
public final class OptionalTLS: ChannelInboundHandler {
    public typealias InboundIn = ByteBuffer
    public typealias InboundOut = ByteBuffer

    private let tls: TLSContext
    /// The first bytes received. Nil once the connection's protocol has been detected.
    private var firstBytes: ByteBuffer? = ByteBuffer()

    public init(server tls: TLSContext) { self.tls = tls }

    public func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard var bytes = firstBytes else { return context.fireChannelRead(data) }
        bytes.writeImmutableBuffer(unwrapInboundIn(data))
        firstBytes = bytes
        guard let mark = bytes.getInteger(at: bytes.readerIndex, as: UInt16.self) else { return }
        firstBytes = nil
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
