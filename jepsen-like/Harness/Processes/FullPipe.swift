import Foundation

/// A named pipe that is full and that nobody reads, as behind a log collector that hangs.
public final class FullPipe: Sendable {
    public let path: String
    private let descriptor: Int32

    public init(path: String) throws(HarnessError) {
        // Being a reader itself, it lets writers open the pipe without waiting (fifo(7)).
        let descriptor = mkfifo(path, 0o600) == 0 ? open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC) : -1
        guard descriptor >= 0 else { throw HarnessError("cannot make the pipe \(path): errno \(errno)") }
        self.path = path
        self.descriptor = descriptor
        let page = [UInt8](repeating: 0x0a, count: 4_096)
        while write(descriptor, page, page.count) > 0 {}
    }

    deinit {
        close(descriptor)
        unlink(path)
    }

    /// Whether not even one byte fits.
    public var isFull: Bool { write(descriptor, "\n", 1) < 0 && errno == EAGAIN }
}
