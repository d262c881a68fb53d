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
        let older = try FileManager.default.contentsOfDirectory(atPath: directory).compactMap { name in
            name.wholeMatch(of: /mneme-(\d{8}T\d{6})Z-([A-Za-z0-9-]*)(?:_(\d+))?\.tar/)
        }
        .filter { !newest.hasSuffix("/\($0.0)") }
        .map { (time: $0.1, number: $0.3.flatMap { Int($0) } ?? 1, cluster: $0.2, path: "\(directory)/\($0.0)") }
        .sorted { ($0.time, $0.number) < ($1.time, $1.number) }
        let own = Set(Self.own(older.map(\.path), cluster: manifest.clusterIdentity, origin: Self.identity))
        let excess = older.filter { $0.cluster == cluster && own.contains($0.path) }.dropLast(count - 1).map(\.path)
        for path in excess where unlink(path) != 0 && errno != ENOENT {
            throw ToolError("remove the old backup \(path)", errno: errno)
        }
        return excess
    }

    /// Returns the backups that are known to be of `cluster`, which alone may be removed, and warns of the others.
    /// - Parameters:
    ///   - cluster: The identity in the new backup.
    ///   - origin: Returns the identity in an older one, or nil if it cannot be told.
    public static func own(_ paths: [String], cluster: String?, origin: (String) -> String?) -> [String] {
        guard let cluster else {
            if !paths.isEmpty {
                Console.error("warning: no older backup was removed, because the cluster did not tell its identity")
            }
            return []
        }
        var groups = Dictionary(grouping: paths, by: origin)
        let own = groups.removeValue(forKey: cluster) ?? []
        for (identity, paths) in groups.sorted(by: { $0.value[0] < $1.value[0] }) {
            let reason = identity.map { "another cluster (identity \($0), not \(cluster))" }
            Console.error(
                """
                warning: kept \(paths.count) backup(s) of \(reason ?? "unknown origin"), such as \(paths[0]); \
                \(identity == nil ? "" : "if data was lost, restore one, and otherwise ")remove them when you no \
                longer need them
                """)
        }
        return own
    }

    /// Reads the identity from a backup's manifest. A file that is unreadable, cut short or no backup has none.
    private static func identity(ofFile path: String) -> String? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var decoder = BackupDecoder()
        var chunk = [UInt8](repeating: 0, count: 16 << 10)
        while true {
            let count = read(descriptor, &chunk, chunk.count)
            guard count > 0 else { return nil }
            // A file that is not recognized as a backup is left alone.
            do { _ = try decoder.consume(chunk[..<count]) } catch { return nil }
            guard let manifest = decoder.manifest else { continue }
            let expectedBytes = decoder.totalBytes
            return Int(lseek(descriptor, 0, SEEK_END)) == expectedBytes ? manifest.clusterIdentity : nil
        }
    }

    /// Renames a backup that failed verification, so that it neither displaces a good one nor accumulates. It replaces
    /// only such a backup of the same cluster, because verification also fails for a lack of space.
    /// - Returns: Its new path.
    public func setAside(_ path: String) throws(ToolError) -> String {
        var target = "\(directory)/mneme-unverified-\(cluster).tar"
        if access(target, F_OK) == 0 {
            // Without an identity, it is never counted as a good backup.
            guard let identity = manifest.clusterIdentity else { return path }
            if Self.identity(ofFile: target) != identity { target = "\(target.dropLast(4))_\(identity).tar" }
        }
        guard rename(path, target) == 0 else { throw ToolError("rename \(path)", errno: errno) }
        return target
    }
}
