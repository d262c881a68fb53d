import BackupFormat
import Client
import Foundation
import JSON
import Posix
import Synchronization

/// Saves every shard of a fleet into one directory, while no subtree moves.
///
/// The shards are saved one after another, so the files are from different moments. Each namespace is in exactly one of
/// them. The manifest is written last, and a directory without it is incomplete.
public final class FleetBackup: Sendable {
    public static let manifestName = "fleet.json"
    /// How long a killed backup keeps moves from starting.
    private static let holdSeconds = 60
    private static let pollPause = Duration.milliseconds(200)

    private let fleet: FleetClient
    private let progress: ProgressLine
    private let patience: Duration
    private let namesFilesByTime: Bool
    private let holdName = "backup-\(String(UInt32.random(in: .min ... .max), radix: 16))"
    /// The directory that this backup has created, until the backup is complete.
    private let unfinished = Mutex<String?>(nil)

    /// - Parameters:
    ///   - patience: How long to wait for a move to end, and for a shard to clean up after one.
    ///   - namesFilesByTime: Whether a file is named as a cluster's backup is, and not after its shard. It can then be
    ///     copied beside the files of earlier backups.
    public init(
        _ fleet: FleetClient, progress: ProgressLine, patience: Duration = .seconds(60), namesFilesByTime: Bool = false
    ) {
        self.patience = patience
        self.namesFilesByTime = namesFilesByTime
        self.fleet = fleet
        self.progress = progress
    }

    /// - Parameter path: A new directory, or an existing one in which a new one is named after the time.
    /// - Returns: The directory and its manifest.
    public func run(to path: String) async throws -> (directory: String, manifest: JSONObject) {
        let createdAt = Date().formatted(.iso8601)
        let directory = try createDirectory(path, createdAt: createdAt)
        defer { abandon() }
        var manifest = try await holdingMoves { try await self.saveShards(in: directory) }
        manifest["created_at"] = .string(createdAt)
        var output = try BackupOutput(path: "\(directory)/\(Self.manifestName)", mayReplace: false)
        defer { output.close() }
        try output.write(Array((manifest.text + "\n").utf8))
        _ = try output.commit(.init())
        unfinished.withLock { $0 = nil }
        return (directory, manifest)
    }

    /// Returns the paths of the shards' files in a complete backup.
    public static func files(in directory: String) throws -> [String] {
        guard let manifest = FileManager.default.contents(atPath: "\(directory)/\(manifestName)"),
            let shards = try JSONValue.parse(Array(manifest))["shards"]?.arrayValue, !shards.isEmpty
        else { throw ToolError("\(directory) is no complete backup of a fleet: it has no valid \(manifestName)") }
        return shards.map { "\(directory)/\($0["file"]?.stringValue ?? "")" }
    }

    /// Removes an incomplete backup. Safe to call from any thread.
    public func abandon() {
        guard let directory = unfinished.withLock({ $0.take() }) else { return }
        do { try FileManager.default.removeItem(atPath: directory) } catch {
            progress.note("warning: cannot remove the incomplete backup \(directory): \(error.localizedDescription)")
        }
    }

    private func createDirectory(_ path: String, createdAt: String) throws(ToolError) -> String {
        guard path != BackupDownload.standardOutput else {
            throw ToolError("a fleet's backup has a file for each shard; name a directory instead of -")
        }
        var directory = path.hasSuffix("/") ? String(path.dropLast()) : path
        if FileManager.default.fileExists(atPath: path + "/.") {
            let stem = directory + "/mneme-fleet-" + createdAt.filter { $0 != "-" && $0 != ":" }
            directory = stem
            for number in 2... {
                guard access(directory, F_OK) == 0 else { break }
                directory = "\(stem)_\(number)"
            }
        }
        guard mkdir(directory, 0o700) == 0 else { throw ToolError("create the directory \(directory)", errno: errno) }
        unfinished.withLock { $0 = directory }
        GitExclusion.add(to: directory)
        return directory
    }

    /// Waits for a running move to end, and keeps others from starting while `work` runs.
    private func holdingMoves(_ work: @escaping @Sendable () async throws -> JSONObject) async throws -> JSONObject {
        let outcome: Result<JSONObject, any Error>
        let renewing = Task {
            while true {
                try await Task.sleep(for: .seconds(Self.holdSeconds / 4))
                // If the hold lapses and a move starts, `saveShards` notices it.
                _ = try? await fleet.hold(holdName, seconds: Self.holdSeconds)
            }
        }
        do {
            try await waitForMove(on: "the fleet") { try await fleet.hold(holdName, seconds: Self.holdSeconds) }
            outcome = .success(try await work())
        } catch { outcome = .failure(error) }
        renewing.cancel()
        _ = await renewing.result
        do { try await fleet.release(holdName) } catch {
            progress.note("warning: moves stay on hold for up to \(Self.holdSeconds) s: \(error)")
        }
        return try outcome.get()
    }

    private func saveShards(in directory: String) async throws -> JSONObject {
        let status = try await fleet.rootStatus()
        var files: [JSONValue] = []
        for shard in status.shards {
            do { files.append(try await save(shard, of: status, in: directory)) } catch {
                throw ToolError("no backup was made, because shard \(shard.name) could not be saved: \(error)")
            }
        }
        let after = try await fleet.rootStatus()
        guard after.mapVersion == status.mapVersion, after.move == nil,
            after.shards.map(\.name) == status.shards.map(\.name)
        else {
            throw ToolError("no backup was made, because a move began or the shards changed meanwhile; try again")
        }
        return JSONObject([
            ("fleet_id", .string(status.id)), ("format", 1), ("map_version", .integer(Int64(status.mapVersion))),
            ("placements", status.document["placements"] ?? .array([])), ("root", .string(status.root)),
            ("shards", .array(files)),
        ])
    }

    /// Polls until `running` names no move. The wait begins again whenever that move has copied more.
    private func waitForMove(on name: String, running: () async throws -> Int?) async throws {
        var copied = 0
        var deadline = ContinuousClock.now + patience
        while let number = try await running() {
            if .now >= deadline {
                // A restored root may not know the move, which then makes no progress either.
                let move = try? await fleet.client.document("GET", "/fleet/v1/moves/\(number)")
                guard let items = move.flatMap({ FleetMove($0).copiedItems }), items > copied else {
                    throw ToolError("\(name) has not completed move \(number); see `mneme fleet status`, and try again")
                }
                copied = items
                deadline = .now + patience
            }
            progress.show("waiting for \(name) to complete move \(number)")
            try await Task.sleep(for: Self.pollPause)
        }
    }

    /// - Returns: The shard's entry in the manifest.
    private func save(
        _ shard: FleetStatus.Shard, of status: FleetStatus, in directory: String
    ) async throws -> JSONValue {
        // The name becomes a file name, and comes from a server.
        guard !shard.name.contains("/") else { throw ToolError("its name contains a slash") }
        let client = try fleet.client(of: shard)
        // Any node that responds may send the backup, and a restored copy would send outdated data.
        for (address, result) in zip(shard.addresses, await ClusterPoller(client).poll()) {
            guard let node = result.report, let problem = status.problem(of: node.document, as: shard) else { continue }
            throw ToolError("\(address): \(problem)")
        }
        try await waitForMove(on: shard.name) { try await FleetClient(client).requireStatus().move?.number }
        let path = namesFilesByTime ? directory : "\(directory)/\(shard.name).tar"
        let saved = try await BackupDownload(client, progress: progress).run(to: path, mayReplace: false)
        let file = URL(fileURLWithPath: saved.path ?? path).lastPathComponent
        return [
            "name": .string(shard.name), "file": .string(file), "epoch": .integer(Int64(shard.epoch)),
            "addresses": .array(shard.addresses.map(JSONValue.string)), "bytes": .integer(Int64(saved.bytes)),
            "cluster_id": .string(saved.manifest.clusterName), "index": .integer(Int64(clamping: saved.manifest.index)),
            "cluster_identity": saved.manifest.clusterIdentity.map(JSONValue.string) ?? .null,
            "memories": .integer(Int64(saved.manifest.memoryCount)),
            "state_sha256": .string(saved.manifest.stateSHA256),
        ]
    }
}
