import Raft

/// Judges a node's `log/` as a start would, without changing it: the segments, and the small files beside them.
public enum LogCheck {
    public static func inspect(path: String) throws(DiskError) -> LogInspection {
        let disk = try PosixDisk(path: path, access: .inspect)
        var report = LogInspector.inspect(disk: disk)
        guard report.verdict.kind == .clean || report.verdict.kind == .tornTail else { return report }
        let checks: KeyValuePairs<String, () throws -> Void> = [
            "runs": { _ = try RunCounter.last(disk: disk) },
            "run-marks": { _ = try RunHistory.recorded(disk: disk) },
            "peer-marks": { _ = try PeerMarks.read(disk: disk) },
            Founding.fileName: {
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
