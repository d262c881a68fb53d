import CAffinity
import Logging
import Service

/// Reads this process's memory use, and the limits of its control groups (cgroup v1 or v2) and its machine.
///
/// They are read each time, because the limits of a running container can change.
struct ResourceLimits {
    /// The cores that the process could use at its start, rounded up. It determines the threads for reads and models.
    static let coreCount = Int(ResourceLimits().cpuLimit.rounded(.up))

    /// The directory that holds `proc` and `sys`. Only tests change it.
    var root = ""

    /// Nil if `/proc` cannot be read.
    var report: ResourceReport? {
        guard let used = bytes("RssAnon:", in: "/proc/self/status"), let total = bytes("MemTotal:", in: "/proc/meminfo")
        else { return nil }
        let memory = groups(of: "memory").flatMap {
            numbers(in: $0, "memory.max", "memory.high", "memory.limit_in_bytes")
        }
        return ResourceReport(privateBytes: used, memoryLimitBytes: memory.reduce(total, min), cpuLimit: cpuLimit)
    }

    /// The least of the groups' quotas and the cores to which the process is bound.
    private var cpuLimit: Double {
        let quotas = groups(of: "cpu").compactMap { group -> Double? in
            // Without a limit, the quota is `max` or -1, which leaves only the period.
            let quota = numbers(in: group, "cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us")
            return quota.count == 2 ? Double(quota[0]) / Double(quota[1]) : nil
        }
        return quotas.reduce(Double(mneme_allowed_core_count()), min)
    }

    /// Logs a warning whenever the node comes near its memory limit. Runs until the task is cancelled.
    func monitor(_ activity: Activity, logger: Logger) async {
        let listener = activity.makeListener()
        var hasWarned = false
        repeat {
            let warning = report?.warning
            if let warning, !hasWarned { logger.warning("\(warning): raise the limit on every node") }
            hasWarned = warning != nil
        } while await listener.wait(atLeast: .seconds(5))
    }

    /// Returns the directories of the process's group and of its ancestors, whose limits apply too. In a container, only
    /// the topmost may exist, and is then the container's own.
    private func groups(of controller: Substring) -> [String] {
        text(of: "/proc/self/cgroup").split(separator: "\n").flatMap { line -> [String] in
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3, fields[1].isEmpty || fields[1].split(separator: ",").contains(controller) else {
                return []
            }
            let mount = fields[1].isEmpty ? "/sys/fs/cgroup/" : "/sys/fs/cgroup/\(controller)/"
            let names = fields[2].split(separator: "/")
            return (0...names.count).map { mount + names.prefix($0).joined(separator: "/") }
        }
    }

    private func numbers(in directory: String, _ files: String...) -> [Int] {
        files.flatMap { words(of: "\(directory)/\($0)") }.compactMap { Int($0) }.filter { $0 > 0 }
    }

    private func bytes(_ label: Substring, in path: String) -> Int? {
        let kibibytes = words(of: path).drop { $0 != label }.dropFirst().first
        return kibibytes.flatMap { Int($0) }.map { $0 << 10 }
    }

    /// Splits bytes, because splitting characters is a measurable part of an idle node's CPU time.
    private func words(of path: String) -> [Substring] {
        text(of: path).utf8.split { $0 <= UInt8(ascii: " ") }.map(Substring.init)
    }

    private func text(of path: String) -> String { ProcessMetrics.text(of: root + path) }
}
