import BackupFormat
import Client
import ClusterTools
import Foundation
import JSON
import Posix

/// `mneme backup` on a fleet saves every shard.
extension BackupCommand.Create {
    /// - Parameter askedShard: The shard of `nodes`. It is saved even if another shard cannot be.
    func saveFleet(_ nodes: MemoryClient, askedShard: String) async throws {
        guard FileManager.default.fileExists(atPath: path + "/.") else {
            throw ToolError(
                """
                one file holds only one shard of a fleet; name an existing directory to save all shards, or pass \
                --shard \(askedShard.shellWord)
                """)
        }
        let progress = ProgressLine()
        let backup = FleetBackup(FleetClient(nodes), progress: progress, namesFilesByTime: upload != nil)
        let saved: (directory: String, manifest: JSONObject)
        do {
            saved = try await progress.showing(onSignal: backup.abandon) { [path] in try await backup.run(to: path) }
        } catch {
            try await saveCluster(nodes, isRecorded: false)
            throw ToolError("only the shard \(askedShard) was saved. Of the whole fleet, \(error)")
        }
        guard let keep else { return FleetCommands.Backup.report(saved.directory, saved.manifest, isJSON: client.json) }

        let retention = FleetBackupRetention(directory: saved.directory, manifest: saved.manifest)
        let shards = saved.manifest["shards"]?.arrayValue ?? []
        var verified: [(file: String, manifest: BackupManifest)] = []
        for file in shards.map({ "\(saved.directory)/\($0.cell("file"))" }) {
            do { verified.append((file, try await BackupCommand.Verify.verify(file))) } catch {
                let aside = try retention.setAside()
                throw ToolError("the backup was not verified, so no older one was removed; it is in \(aside): \(error)")
            }
        }
        FleetCommands.Backup.report(
            saved.directory, saved.manifest, removed: try retention.keep(keep), isJSON: client.json)
        for (file, manifest) in verified { try await upload(file, of: manifest) }
        // The oldest file gives the backup its age.
        guard let oldest = verified.first else { return }
        try await record(oldest.manifest, bytes: shards.reduce(0) { $0 + ($1["bytes"]?.integerValue ?? 0) }, in: nodes)
    }
}
