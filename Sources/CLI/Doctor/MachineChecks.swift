import ClusterTools
import Foundation
import NIOCore
import NIOPosix
import Posix
import Server

/// What a node that is started from this shell would find on this machine.
enum MachineChecks {
    /// With fewer, a node turns clients away long before it is busy.
    private static let openFilesComfortable = 4_096
    /// 2025-01-01. A machine without a battery starts in 1970, or at the day its image was made.
    private static let secondsMin = 1_735_689_600

    static func findings() -> [Finding] {
        var found = [openFiles(limit: limit(RLIMIT_NOFILE).rlim_max)]
        let fileBytesMax = limit(RLIMIT_FSIZE).rlim_cur
        if fileBytesMax != .max {
            found.append(
                .warning(
                    .files, "no file may grow beyond \(ProgressEstimate.text(bytes: Int(clamping: fileBytesMax)))",
                    "ulimit -f unlimited, or LimitFSIZE=infinity in a systemd unit"))
        }
        let now = Date()
        found.append(
            now.timeIntervalSince1970 >= Double(secondsMin)
                ? .ok(.clock, now.ISO8601Format())
                : .problem(.clock, "it is \(now.ISO8601Format()), which cannot be", clockAdvice))
        return found
    }

    static let clockAdvice = "timedatectl set-ntp true, on the machine whose clock is wrong"

    /// - Parameter limit: the hard one, to which a node raises its soft one.
    static func openFiles(limit: rlim_t) -> Finding {
        let text = "a node started from here may open \(limit == .max ? "any number of" : "\(limit)") files"
        let advice = "as root: ulimit -n 65536, or LimitNOFILE=65536 in a systemd unit"
        if limit < DescriptorLimit.limitMin {
            return .problem(.files, "\(text), and needs \(DescriptorLimit.limitMin)", advice)
        }
        guard limit >= openFilesComfortable else { return .warning(.files, "\(text), one for each client", advice) }
        return .ok(.files, text)
    }

    /// A limit that cannot be read counts as none.
    private static func limit(_ resource: __rlimit_resource) -> rlimit {
        var limit = rlimit(rlim_cur: .max, rlim_max: .max)
        getrlimit(__rlimit_resource_t(resource.rawValue), &limit)
        return limit
    }

    /// Binds the address for a moment, without listening.
    /// - Returns: why a node could not listen there; nil when it could.
    static func obstacle(host: String, port: Int) -> String? {
        let address: SocketAddress
        do { address = try SocketAddress.makeAddressResolvingHost(host, port: port) } catch {
            return "the name \(host) does not resolve"
        }
        return address.withSockAddr { pointer, length in
            let descriptor = socket(Int32(pointer.pointee.sa_family), Int32(SOCK_STREAM.rawValue), 0)
            guard descriptor >= 0 else { return SystemText.error(errno) }
            defer { close(descriptor) }
            var reuse: Int32 = 1
            setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
            return bind(descriptor, pointer, socklen_t(length)) == 0 ? nil : SystemText.error(errno)
        }
    }

    static func whoListens(on port: Int) -> String { "ss -ltnp 'sport = :\(port)' shows who has the port" }
}
