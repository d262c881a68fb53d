import Foundation

/// Finds unused ports on 127.0.0.1.
///
/// A port is only known to have been free a moment ago. Another process may still take it first.
public enum LoopbackPorts {
    /// These ports are below the kernel's ephemeral range, so that a killed node finds its port still free when it
    /// restarts.
    private static let candidates = 15_000...31_999
    private static let attemptsMax = 2000

    /// Whether a listener can currently bind to this port.
    public static func isFree(_ port: Int) -> Bool {
        let descriptor = socket(AF_INET, streamType, 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var reuse: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(port).bigEndian
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        let bound = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { generic in
                bind(descriptor, generic, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        return bound == 0 && listen(descriptor, 1) == 0
    }

    /// Returns `count` distinct free ports, chosen at random.
    public static func free(_ count: Int) throws(ToolError) -> [Int] {
        var ports: [Int] = []
        var attempts = 0
        while ports.count < count {
            attempts += 1
            guard attempts <= attemptsMax else {
                let range = "\(candidates.lowerBound) and \(candidates.upperBound)"
                throw ToolError("cannot find \(count) free ports between \(range)")
            }
            let port = Int.random(in: candidates)
            if !ports.contains(port) && isFree(port) { ports.append(port) }
        }
        return ports
    }

    private static var streamType: Int32 {
        Int32(SOCK_STREAM.rawValue)
    }
}
