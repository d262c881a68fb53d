import ClusterTools
import Foundation
import NIOCore
import NIOPosix
import Posix
import Server

/// Checks the resource limits and the clock that a node started from this shell would run with.
enum MachineChecks {
    /// Below this open-file limit, a node rejects clients long before it is busy.
    private static let openFilesRecommended = 4_096
    /// The earliest plausible time, 2025-01-01. A machine without a clock battery boots in 1970 or on the day its image
    /// was built.
    private static let secondsMin = 1_735_689_600

    static func findings() -> [Finding] {
        var found = [openFiles(limit: limit(RLIMIT_NOFILE).rlim_max)]
        let fileBytesMax = limit(RLIMIT_FSIZE).rlim_cur
        if fileBytesMax != .max {
            found.append(
                .warning(
                    .files, "the file size limit is \(ProgressEstimate.text(bytes: Int(clamping: fileBytesMax)))",
                    "ulimit -f unlimited, or LimitFSIZE=infinity in a systemd unit"))
        }
        let now = Date()
        found.append(
            now.timeIntervalSince1970 >= Double(secondsMin)
                ? .ok(.clock, now.ISO8601Format())
                : .problem(
                    .clock, "the system time \(now.ISO8601Format()) is too far in the past to be correct", clockAdvice))
        return found
    }

    static let clockAdvice = "timedatectl set-ntp true, on the machine whose clock is wrong"

    /// - Parameter limit: The hard limit, because a node raises its soft limit to that value.
    static func openFiles(limit: rlim_t) -> Finding {
        let text = "a node started from here may open \(limit == .max ? "any number of" : "\(limit)") files"
        let advice = "as root: ulimit -n 65536, or LimitNOFILE=65536 in a systemd unit"
        if limit < DescriptorLimit.limitMin {
            return .problem(.files, "\(text), but it needs at least \(DescriptorLimit.limitMin)", advice)
        }
        guard limit >= openFilesRecommended else {
            return .warning(.files, "\(text), which limits the number of clients because each needs one", advice)
        }
        return .ok(.files, text)
    }

    /// A limit that cannot be read is treated as unlimited.
    private static func limit(_ resource: __rlimit_resource) -> rlimit {
        var limit = rlimit(rlim_cur: .max, rlim_max: .max)
        getrlimit(__rlimit_resource_t(resource.rawValue), &limit)
        return limit
    }

    /// Briefly binds the address, without listening on it.
    /// - Returns: Why a node could not listen there, or nil if it could.
    static func bindFailure(host: String, port: Int) -> String? {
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

    static func portOwnerAdvice(on port: Int) -> String {
        "ss -ltnp 'sport = :\(port)' shows which process uses the port"
    }
}
