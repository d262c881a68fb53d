import Foundation
import Synchronization

/// Finds unused ports on 127.0.0.1.
///
/// Processes that use this type avoid each other's last 64 ports. Another program may still take one first.
public enum LoopbackPorts {
    /// These ports are below the kernel's ephemeral range, so that a killed node finds its port still free when it
    /// restarts.
    private static let candidates = 15_000...31_999
    private static let attemptsMax = 2000
    /// The sockets that reserve the ports chosen last, oldest first.
    private static let reservations = Mutex<[Int32]>([])
    private static let reservationsMax = 64

    /// Whether a listener can currently bind to this port.
    public static func isFree(_ port: Int) -> Bool {
        guard let descriptor = bound(SOCK_STREAM.rawValue, to: port) else { return false }
        defer { close(descriptor) }
        return listen(descriptor, 1) == 0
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
            if !ports.contains(port) && reserve(port) && isFree(port) { ports.append(port) }
        }
        return ports
    }

    /// Binds the UDP port of the same number, which marks the TCP port as taken while its node is not listening.
    private static func reserve(_ port: Int) -> Bool {
        guard let descriptor = bound(SOCK_DGRAM.rawValue, to: port) else { return false }
        reservations.withLock {
            $0.append(descriptor)
            if $0.count > reservationsMax { close($0.removeFirst()) }
        }
        return true
    }

    private static func bound(_ type: UInt32, to port: Int) -> Int32? {
        let descriptor = socket(AF_INET, Int32(type | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        var reuse: Int32 = type == SOCK_STREAM.rawValue ? 1 : 0
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(port).bigEndian
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        let status = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { generic in
                bind(descriptor, generic, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        if status != 0 { close(descriptor) }
        return status == 0 ? descriptor : nil
    }
}
