import COpenSSL
import NIOCore

/// The encrypted bytes in transit between a NIO channel and OpenSSL.
///
/// OpenSSL reads directly from the channel's buffer and writes into the buffer that the channel will send. OpenSSL's
/// memory BIOs would add a copy of every byte, and would have to be polled for pending data.
struct CipherBuffers {
    /// Nil instead of empty, so that the channel can reuse its buffer.
    var received: ByteBuffer?
    var unsent: ByteBuffer?

    /// Creates a BIO, or returns nil if memory runs out. The caller must set its data to a `CipherBuffers` that
    /// outlives it.
    static func makeStream() -> OpaquePointer? {
        guard let method, let stream = BIO_new(method) else { return nil }
        BIO_set_init(stream, 1)
        return stream
    }

    static func append(_ bytes: ByteBuffer, to buffer: inout ByteBuffer?) {
        if buffer == nil { buffer = bytes } else { buffer?.writeImmutableBuffer(bytes) }
    }

    /// Created once and never modified or freed, so any thread may use it.
    nonisolated(unsafe) private static let method: OpaquePointer? = {
        guard let method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "mneme") else { return nil }
        BIO_meth_set_read(method) { CipherBuffers.read($0, into: $1, count: Int($2)) }
        BIO_meth_set_write(method) { CipherBuffers.write($0, from: $1, count: Int($2)) }
        // The BIO does not buffer, so a flush always succeeds. Zero marks any other control command as unsupported.
        BIO_meth_set_ctrl(method) { _, command, _, _ in command == BIO_CTRL_FLUSH ? 1 : 0 }
        return method
    }()

    private static func read(_ stream: OpaquePointer?, into space: UnsafeMutablePointer<CChar>?, count: Int) -> Int32 {
        BIO_clear_flags(stream, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
        guard let space, count > 0, let buffers = BIO_get_data(stream)?.assumingMemoryBound(to: CipherBuffers.self)
        else {
            return 0
        }
        guard var bytes = buffers.pointee.received.take() else {
            // Ask for a retry. Returning zero would signal the end of the stream.
            BIO_set_flags(stream, BIO_FLAGS_READ | BIO_FLAGS_SHOULD_RETRY)
            return -1
        }
        let taken = min(count, bytes.readableBytes)
        bytes.readWithUnsafeReadableBytes { source in
            UnsafeMutableRawBufferPointer(start: space, count: taken)
                .copyMemory(from: UnsafeRawBufferPointer(rebasing: source[..<taken]))
            return taken
        }
        if bytes.readableBytes > 0 { buffers.pointee.received = bytes }
        return Int32(taken)
    }

    private static func write(_ stream: OpaquePointer?, from start: UnsafePointer<CChar>?, count: Int) -> Int32 {
        guard let start, count > 0, let buffers = BIO_get_data(stream)?.assumingMemoryBound(to: CipherBuffers.self)
        else {
            return 0
        }
        var bytes = buffers.pointee.unsent.take() ?? ByteBufferAllocator().buffer(capacity: count)
        bytes.writeBytes(UnsafeRawBufferPointer(start: start, count: count))
        buffers.pointee.unsent = bytes
        return Int32(count)
    }
}
