import CAffinity
import Foundation
import Service
import Testing

@testable import Server

/// Reads limits from copies of the files that the kernel offers.
@Suite struct ResourceLimitsTests {
    /// Returns the report for a process that uses 450 MiB on a machine with 4 GiB.
    private func report(membership: String, files: [String: String]) throws -> ResourceReport {
        let root = FileManager.default.temporaryDirectory.appendingPathComponent("limits-\(UUID().uuidString)")
        var all = [
            "proc/self/cgroup": membership, "proc/meminfo": "MemTotal:  4194304 kB\n",
            "proc/self/status": "VmRSS:\t900000 kB\nRssAnon:\t  460800 kB\n",
        ]
        for (name, text) in files { all["sys/fs/cgroup/" + name] = text + "\n" }
        for (name, text) in all {
            let file = root.appendingPathComponent(name)
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(text.utf8).write(to: file)
        }
        let report = ResourceLimits(root: root.path).report
        try FileManager.default.removeItem(at: root)
        return try #require(report)
    }

    @Test func `the lowest limit of a cgroup v2 and its ancestors counts`() throws {
        let files = [
            "pod/node/memory.max": "max", "pod/memory.max": "536870912", "pod/node/cpu.max": "25000 100000",
            "pod/cpu.max": "max 100000",
        ]
        let report = try report(membership: "0::/pod/node\n", files: files)
        #expect(report == ResourceReport(privateBytes: 450 << 20, memoryLimitBytes: 512 << 20, cpuLimit: 0.25))
        #expect(report.warning?.contains("450 of its 512 MiB") == true)
    }

    @Test func `the limit at which a cgroup is throttled counts too`() throws {
        let files = ["unit/memory.max": "max", "unit/memory.high": "734003200"]
        #expect(try report(membership: "0::/unit\n", files: files).memoryLimitBytes == 700 << 20)
    }

    @Test func `a container finds its cgroup v1 at the top, under another name`() throws {
        let files = [
            "memory/memory.limit_in_bytes": "1073741824", "cpu/cpu.cfs_quota_us": "50000",
            "cpu/cpu.cfs_period_us": "100000",
        ]
        let report = try report(membership: "4:memory:/docker/abc\n3:cpu,cpuacct:/docker/abc\n", files: files)
        #expect(report == ResourceReport(privateBytes: 450 << 20, memoryLimitBytes: 1 << 30, cpuLimit: 0.5))
        #expect(report.warning == nil)
        #expect(report.warning(addingVectors: 320_000, dimension: 384) == nil)
        #expect(report.warning(addingVectors: 320_000, dimension: 1_536)?.contains("523 MiB more") == true)
    }

    @Test func `without limits, the machine's memory and cores count`() throws {
        let files = [
            "memory/memory.limit_in_bytes": "9223372036854771712", "cpu/cpu.cfs_quota_us": "-1",
            "cpu/cpu.cfs_period_us": "100000",
        ]
        let report = try report(membership: "4:memory:/\n1:cpu:/\n0::/\n", files: files)
        #expect(report.memoryLimitBytes == 4 << 30)
        #expect(report.cpuLimit == Double(mneme_allowed_core_count()))
    }
}
