import Foundation

/// A named pipe that is full and is never read, which simulates a hung log collector.
public final class FullPipe: Sendable {
    public let path: String
    private let descriptor: Int32

    /// Creates the pipe and fills it. The pipe is removed when this object is released.
    public init(path: String) throws(HarnessError) {
        // Opening with O_RDWR makes this process a reader, so that writers can open the pipe without blocking
        // (fifo(7)).
        let descriptor = mkfifo(path, 0o600) == 0 ? open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC) : -1
        guard descriptor >= 0 else { throw HarnessError("cannot create the pipe \(path): errno \(errno)") }
        self.path = path
        self.descriptor = descriptor
        let page = [UInt8](repeating: 0x0a, count: 4_096)
        while write(descriptor, page, page.count) > 0 {}
    }

    deinit {
        close(descriptor)
        unlink(path)
    }

    /// Whether a write of a single byte would block.
    public var isFull: Bool { write(descriptor, "\n", 1) < 0 && errno == EAGAIN }
}
