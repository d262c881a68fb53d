import API
import Foundation

/// The `process_` families, under the names that Prometheus' own client libraries give them.
///
/// What the system does not tell is left out.
enum ProcessMetrics {
    /// It is kept, because a start time that wavers looks like a restart.
    private static let startSeconds: Double? = {
        guard let ticks = statusField(22), let uptime = words(of: "/proc/uptime").first.flatMap({ Double($0) }) else {
            return nil
        }
        return (Date().timeIntervalSince1970 - uptime + ticks / Double(sysconf(Int32(_SC_CLK_TCK)))).rounded()
    }()

    static func write(to text: inout PrometheusText) {
        func add(_ name: String, _ kind: PrometheusText.Kind, _ help: String, _ value: Double?) {
            guard let value else { return }
            text.family("process_" + name, kind, help)
            text.sample("process_" + name, value)
        }
        var used = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used)
        add("cpu_seconds_total", .counter, "User and system time.", Double(used.tv_sec) + Double(used.tv_nsec) * 1e-9)
        add("max_fds", .gauge, "The limit of open files.", Double(sysconf(Int32(_SC_OPEN_MAX))))
        add("open_fds", .gauge, "Open files and sockets.", openDescriptors())
        add(
            "resident_memory_bytes", .gauge, "Resident memory.",
            statusField(24).map { $0 * Double(sysconf(Int32(_SC_PAGESIZE))) })
        add("start_time_seconds", .gauge, "When the process started, since 1970.", startSeconds)
    }

    private static func openDescriptors() -> Double? {
        guard let directory = opendir("/proc/self/fd") else { return nil }
        defer { closedir(directory) }
        // The listing also has `.`, `..` and its own descriptor.
        var count = -3.0
        while readdir(directory) != nil { count += 1 }
        return count
    }

    /// - Parameter number: as proc(5) counts the fields. The second one is a name that may hold blanks.
    private static func statusField(_ number: Int) -> Double? {
        let fields = words(of: "/proc/self/stat")
        guard let name = fields.lastIndex(where: { $0.hasSuffix(")") }) else { return nil }
        return fields.dropFirst(name + number - 2).first.flatMap { Double($0) }
    }

    private static func words(of path: String) -> [Substring] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: 2_048)
        let count = read(descriptor, &bytes, 2_048)
        return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self).split(whereSeparator: \.isWhitespace)
    }
}
