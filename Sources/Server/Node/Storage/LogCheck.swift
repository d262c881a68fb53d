import Raft

/// Validates a node's `log/` as start-up would, without modifying it: the segments and the metadata files next to them.
public enum LogCheck {
    /// Inspects the log directory at `path`. Corruption is reported in the result, not thrown.
    public static func inspect(path: String) throws(DiskError) -> LogInspection {
        let disk = try PosixDisk(path: path, access: .inspect)
        var report = LogInspector.inspect(disk: disk)
        guard report.verdict.kind == .clean || report.verdict.kind == .tornTail else { return report }
        let checks: KeyValuePairs<String, () throws -> Void> = [
            "runs": { _ = try RunCounter.last(disk: disk) },
            "run-marks": { _ = try RunHistory.recorded(disk: disk) },
            "peer-marks": { _ = try PeerMarks.read(disk: disk) },
            BootstrapRecord.fileName: {
                _ = try DataDirectory.read(disk: disk, nodeID: try LogIdentity.read(disk: disk)?.nodeID.rawValue ?? 1)
            },
        ]
        for (file, check) in checks {
            do { try check() } catch {
                report.verdict.kind = .corrupt
                report.verdict.message = "\(error)"
                report.verdict.file = file
                report.verdict.offset = nil
                report.verdict.index = nil
                break
            }
        }
        return report
    }
}
