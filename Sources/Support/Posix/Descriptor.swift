import Foundation

/// Standard input and output as a process inherits them: a pipe, a socket, a file or a terminal, blocking or not.
public enum Descriptor {
    /// Blocks until all bytes are written.
    /// - Returns: the `errno` of a failure, before which a part may have been written.
    public static func write(_ bytes: [UInt8], to descriptor: Int32) -> Int32? {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Foundation.write(descriptor, $0.baseAddress, $0.count) }
            if count >= 0 {
                rest = rest.dropFirst(count)
            } else if errno == EAGAIN {
                // Whoever shares the descriptor has made it non-blocking.
                wait(on: descriptor, for: POLLOUT)
            } else if errno != EINTR {
                return errno
            }
        }
        return nil
    }

    /// Blocks until one of the events of `poll` happens, or the other end is gone.
    public static func wait(on descriptor: Int32, for events: Int32) {
        var entry = pollfd(fd: descriptor, events: Int16(events), revents: 0)
        while poll(&entry, 1, -1) < 0, errno == EINTR {}
    }
}
