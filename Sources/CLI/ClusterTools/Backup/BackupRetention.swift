import BackupFormat
import Foundation
import Posix

/// Names the backups in a directory, and removes the older ones of a cluster.
public struct BackupRetention {
    private let directory: String
    private let manifest: BackupManifest

    /// - Parameter manifest: That of the new backup.
    public init(directory: String, manifest: BackupManifest) {
        self.directory = directory
        self.manifest = manifest
    }

    private var cluster: String {
        String(manifest.clusterName.map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "-" })
    }

    /// The path of the new backup, without its extension. The name holds the creation time, so a cluster's backups sort
    /// chronologically. A log index would not sort that way, because indexes restart lower after a restore.
    var stem: String {
        "\(directory)/mneme-\(manifest.createdAt.prefix(19).filter { $0 != "-" && $0 != ":" })Z-\(cluster)"
    }

    /// Removes the cluster's oldest backups until `count` are left. Files with other names are never removed.
    /// - Parameter newest: The path of the new backup, which is kept even if a wrong clock gave it an early name.
    /// - Returns: The removed paths.
    public func keep(_ count: Int, including newest: String) throws -> [String] {
        let others = try FileManager.default.contentsOfDirectory(atPath: directory).compactMap { name in
            name.wholeMatch(of: /mneme-(\d{8}T\d{6})Z-([A-Za-z0-9-]*)(?:_(\d+))?\.tar/)
        }
        .filter { $0.2 == cluster && !newest.hasSuffix("/\($0.0)") }
        .map { (time: $0.1, number: $0.3.flatMap { Int($0) } ?? 1, path: "\(directory)/\($0.0)") }
        let excess = others.sorted(by: <).dropLast(count - 1).map(\.path)
        for path in excess where unlink(path) != 0 && errno != ENOENT {
            throw ToolError("remove the old backup \(path)", errno: errno)
        }
        return excess
    }

    /// Renames a backup that failed verification, so that it neither displaces a good one nor accumulates.
    /// - Returns: Its new path.
    public func setAside(_ path: String) throws(ToolError) -> String {
        let target = "\(directory)/mneme-unverified-\(cluster).tar"
        guard rename(path, target) == 0 else { throw ToolError("rename \(path)", errno: errno) }
        return target
    }
}
