import Foundation

/// Blocking I/O on an inherited file descriptor, which may be a pipe, socket, file or terminal, and may be
/// non-blocking.
public enum Descriptor {
    /// Blocks until all bytes are written.
    /// - Returns: Nil on success, otherwise the `errno`. Some bytes may have been written before a failure.
    public static func write(_ bytes: [UInt8], to descriptor: Int32) -> Int32? {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Foundation.write(descriptor, $0.baseAddress, $0.count) }
            if count >= 0 {
                rest = rest.dropFirst(count)
            } else if errno == EAGAIN {
                // Another process that shares the descriptor has made it non-blocking.
                wait(on: descriptor, for: POLLOUT)
            } else if errno != EINTR {
                return errno
            }
        }
        return nil
    }

    /// Blocks until one of the `poll` events occurs or the other end is closed.
    public static func wait(on descriptor: Int32, for events: Int32) {
        var entry = pollfd(fd: descriptor, events: Int16(events), revents: 0)
        while poll(&entry, 1, -1) < 0, errno == EINTR {}
    }
}
