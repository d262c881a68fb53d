import Foundation
import JSON
import Posix

/// Removes the older backups of a fleet, each of which is a directory.
public struct FleetBackupRetention {
    private let newest: URL
    private let fleetID: String?

    /// - Parameters:
    ///   - directory: That of the new backup. The older ones are beside it.
    ///   - manifest: That of the new backup.
    public init(directory: String, manifest: JSONObject) {
        newest = URL(fileURLWithPath: directory)
        fleetID = manifest["fleet_id"]?.stringValue
    }

    private var parent: String { newest.deletingLastPathComponent().path }

    /// Removes the fleet's oldest backups until `count` are left, and returns their paths.
    public func keep(_ count: Int) throws -> [String] {
        let older = try FileManager.default.contentsOfDirectory(atPath: parent)
            .filter { $0 != newest.lastPathComponent }
            .compactMap { $0.wholeMatch(of: /mneme-fleet-(\d{8}T\d{6})Z(?:_(\d+))?/) }
            .map { (time: $0.1, number: $0.2.flatMap { Int($0) } ?? 1, path: "\(parent)/\($0.0)") }
            .sorted { ($0.time, $0.number) < ($1.time, $1.number) }
        let own = BackupRetention.own(older.map(\.path), cluster: fleetID, origin: Self.fleetID)
        let excess = Array(own.dropLast(count - 1))
        for path in excess { try FileManager.default.removeItem(atPath: path) }
        return excess
    }

    /// Renames a backup that failed verification, so that it neither displaces a good one nor accumulates.
    /// - Returns: Its new path.
    public func setAside() throws -> String {
        let target = "\(parent)/mneme-unverified-fleet-\((fleetID ?? "").filter(\.isHexDigit))"
        if access(target, F_OK) == 0 { try FileManager.default.removeItem(atPath: target) }
        try FileManager.default.moveItem(atPath: newest.path, toPath: target)
        return target
    }

    /// A directory without a readable manifest has none, and is left alone.
    private static func fleetID(ofBackup directory: String) -> String? {
        guard let bytes = FileManager.default.contents(atPath: "\(directory)/\(FleetBackup.manifestName)") else {
            return nil
        }
        do { return try JSONValue.parse(Array(bytes))["fleet_id"]?.stringValue } catch {
            // The manifest is damaged.
            return nil
        }
    }
}
