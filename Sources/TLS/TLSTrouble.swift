/// Why TLS failed on a connection, for whoever only hears that it closed.
///
/// The last error is recorded and still passed on to the handlers further down the pipeline.
import NIOCore
import Synchronization

public final class TLSTrouble: Sendable {
    private let reason = Mutex<TLSError?>(nil)

    public init() {}

    /// Returns the recorded error and clears it.
    public func take() -> TLSError? {
        reason.withLock { reason in
            defer { reason = nil }
            return reason
        }
    }

    /// Belongs right behind the one that speaks TLS.
    public func handler() -> some ChannelInboundHandler { Listener(self) }

    private final class Listener: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let trouble: TLSTrouble

        init(_ trouble: TLSTrouble) { self.trouble = trouble }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            if let error = error as? TLSError { trouble.reason.withLock { $0 = error } }
            context.fireErrorCaught(error)
        }
    }
}
