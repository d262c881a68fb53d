import Foundation
import TextFormats

/// The `process_` metrics, under the names that the official Prometheus client libraries use.
///
/// A metric is omitted if the system does not provide its value.
enum ProcessMetrics {
    /// Computed once, because jitter in the start time would look like a restart.
    private static let startSeconds: Double? = {
        guard let ticks = statusField(22), let uptime = words(of: "/proc/uptime").first.flatMap({ Double($0) }) else {
            return nil
        }
        return (Date().timeIntervalSince1970 - uptime + ticks / Double(sysconf(Int32(_SC_CLK_TCK)))).rounded()
    }()

    static func write(to text: inout PrometheusText) {
        func add(_ name: String, _ kind: PrometheusText.Kind, _ help: String, _ value: Double?) {
            if let value { text.metric("process_" + name, kind, help, value) }
        }
        var used = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used)
        add(
            "cpu_seconds_total", .counter, "User and system CPU time.",
            Double(used.tv_sec) + Double(used.tv_nsec) * 1e-9)
        add("max_fds", .gauge, "Maximum number of open files.", Double(sysconf(Int32(_SC_OPEN_MAX))))
        add("open_fds", .gauge, "Open files and sockets.", openDescriptors())
        add(
            "resident_memory_bytes", .gauge, "Resident memory.",
            statusField(24).map { $0 * Double(sysconf(Int32(_SC_PAGESIZE))) })
        add("start_time_seconds", .gauge, "Unix time at which the process started.", startSeconds)
    }

    private static func openDescriptors() -> Double? {
        guard let directory = opendir("/proc/self/fd") else { return nil }
        defer { closedir(directory) }
        // The listing also has `.`, `..` and its own descriptor.
        var count = -3.0
        while readdir(directory) != nil { count += 1 }
        return count
    }

    /// - Parameter number: The field number as in proc(5). Field 2 is the command name, which may contain spaces.
    private static func statusField(_ number: Int) -> Double? {
        let fields = words(of: "/proc/self/stat")
        guard let name = fields.lastIndex(where: { $0.hasSuffix(")") }) else { return nil }
        return fields.dropFirst(name + number - 2).first.flatMap { Double($0) }
    }

    private static func words(of path: String) -> [Substring] { text(of: path).split(whereSeparator: \.isWhitespace) }

    /// Returns the start of a file of the kernel, or nothing if it cannot be read.
    static func text(of path: String) -> String {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return "" }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: 8_192)
        let count = read(descriptor, &bytes, 8_192)
        return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
    }
}
