import ArgumentParser
import BackupFormat
import Client
import ClusterTools
import Foundation
import JSON
import PersonalNode
import Posix
import Server

/// `mneme backup`: saves a consistent snapshot of a running cluster, or verifies that a backup can be restored.
struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Back up a running cluster, or verify a backup.",
        discussion: """
            mneme backup /var/backups --endpoints 10.0.0.1:9077,10.0.0.2:9077
            mneme backup /var/backups --keep 14
            mneme backup - | zstd > mneme.tar.zst
            mneme backup verify mneme.tar
            mneme restore --from mneme.tar --data-dir /var/lib/mneme-new
            """,
        subcommands: [Create.self, Verify.self], defaultSubcommand: Create.self)

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Back up all acknowledged writes without pausing the cluster.",
            discussion: """
                If the cluster has keys, this needs one with the admin role for all namespaces. The file appears only \
                when it is complete. Without endpoints, it backs up the server on this machine, or else your personal \
                node. --timeout limits how long a node may be silent, not the whole backup.
                """)

        @Argument(
            help: "A new file, a directory (the file is named after the time and cluster), or - for standard output.")
        var path = "."
        @Flag(help: "Replace an existing file once the new backup is complete.")
        var force = false
        @Option(
            help: ArgumentHelp(
                "Verify the backup, keep only this many of the same cluster, and report the success to the cluster.",
                valueName: "count"))
        var keep: Int?
        @Option(
            help: ArgumentHelp(
                "With --keep, run this with the verified file and the cluster's identity. The backup fails with it.",
                valueName: "program"))
        var upload: String?
        @Option(help: ArgumentHelp("In a fleet, save only this shard. A single file needs it.", valueName: "name"))
        var shard: String?
        @OptionGroup var client: ClientArguments

        func validate() throws {
            guard keep != nil || upload == nil else { throw ValidationError("--upload needs --keep") }
            guard let keep else { return }
            guard keep >= 1 else { throw ValidationError("--keep must be at least 1") }
            guard FileManager.default.fileExists(atPath: path + "/.") else {
                throw ValidationError("--keep needs an existing directory, and '\(path)' is none")
            }
        }

        func run() async throws {
            let nodes = MemoryClient(endpoints: try await endpoints(), options: client.options(agentID: nil))
            let fleet: FleetStatus?
            do { fleet = try await FleetClient(nodes).status() } catch {
                guard error.status == 401 || error.status == 403 else { throw error }
                // The download is refused too, and says which key it needs.
                fleet = nil
            }
            if let shard {
                guard let fleet, let named = fleet.shards.first(where: { $0.name == shard }) else {
                    throw ToolError("there is no shard '\(shard)'; `mneme fleet status` lists the shards")
                }
                let own = shard == fleet.shard ? nodes : try FleetClient(nodes).client(of: named)
                // A fleet's registers are on its root, whose backup would seem recent.
                return try await saveCluster(own, isRecorded: shard == fleet.root)
            }
            guard let fleet, fleet.shards.count > 1 else { return try await saveCluster(nodes, isRecorded: true) }
            try await saveFleet(nodes, askedShard: fleet.shard)
        }

        func saveCluster(_ nodes: MemoryClient, isRecorded: Bool) async throws {
            let progress = ProgressLine()
            let download = BackupDownload(nodes, progress: progress)
            let outcome = try await progress.showing(onSignal: download.abandon) { [path, force] in
                try await download.run(to: path, mayReplace: force)
            }
            guard let keep, let file = outcome.path else { return report(outcome, removed: nil) }
            let retention = BackupRetention(
                directory: path.hasSuffix("/") ? String(path.dropLast()) : path, manifest: outcome.manifest)
            do { _ = try await Verify.verify(file) } catch {
                let aside = try retention.setAside(file)
                throw ToolError("the backup was not verified, so no older one was removed; it is in \(aside): \(error)")
            }
            report(outcome, removed: try retention.keep(keep, including: file))
            try await upload(file, of: outcome.manifest)
            if isRecorded { try await record(outcome.manifest, bytes: outcome.bytes, in: nodes) }
        }

        /// It runs before the success is recorded, so that the alerts on a backup's age also cover failed uploads.
        func upload(_ file: String, of manifest: BackupManifest) async throws {
            guard let program = upload else { return }
            do {
                guard let identity = manifest.clusterIdentity else {
                    throw ToolError("the cluster has no identity yet; try again")
                }
                let job = try ForegroundJob(
                    executable: program, arguments: [file, identity], environment: client.store.environment)
                await job.wait()
                let status = job.finish()
                guard status == 0 else { throw ToolError("\(program) exited with \(status)") }
            } catch {
                throw ToolError("\(file) is valid, but was not uploaded: \(error)")
            }
        }

        /// Stores the time of a verified backup in the cluster, whose metrics then show its age.
        func record(_ manifest: BackupManifest, bytes: Int, in nodes: MemoryClient) async throws {
            let receipt = JSONObject([
                ("bytes", .count(bytes)), ("created_at", .string(manifest.createdAt)),
                ("index", .integer(Int64(clamping: manifest.index))),
            ])
            do {
                _ = try await nodes.document(
                    "PUT", "/cluster/v1/registers/\(BackupManifest.registerKey)", body: receipt)
            } catch {
                throw ToolError("the backup is valid, but the cluster did not record it for its metrics: \(error)")
            }
        }

        /// Returns the endpoints to back up. It never creates a personal node (the user's on-demand local node),
        /// because an empty backup would hide that the server is down.
        private func endpoints() async throws -> [Endpoint] {
            let personal = PersonalCommand.node.directory
            // Root's timer means the server, whoever runs it.
            let meansServer = geteuid() == 0 && client.store.name == nil && Endpoint.default.belongsToAnotherPerson
            guard !meansServer, FileManager.default.fileExists(atPath: personal.path + "/data") else {
                return try client.store.nodes()
            }
            let found = try await client.memoryEndpoints()
            if client.store.endpoints == nil, found == [personal.endpoint] {
                Console.error("note: backing up your personal node; use --endpoints to back up a server")
            }
            return found
        }

        /// - Parameter removed: The older backups that were removed, or nil if this one was not verified.
        private func report(_ outcome: BackupDownload.Outcome, removed: [String]?) {
            func say(_ text: String) { if outcome.path == nil { Console.error(text) } else { print(text) } }
            guard !client.json else {
                var document = outcome.manifest.document
                document["bytes"] = .integer(Int64(outcome.bytes))
                document["path"] = outcome.path.map(JSONValue.string) ?? .null
                if let removed { document["removed"] = .array(removed.map(JSONValue.string)) }
                return say(document.text)
            }
            let size = ProgressEstimate.text(bytes: outcome.bytes)
            say("saved \(outcome.path ?? "to standard output") (\(size)): \(outcome.manifest.summary)")
            if let removed {
                say("verified it in a temporary node")
                for path in removed { say("removed \(path)") }
            } else if let path = outcome.path {
                say("check it with: " + ["mneme", "backup", "verify"].shellCommand(with: [path]))
            }
        }
    }

    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Check a backup by restoring it into a temporary node.",
            discussion: """
                This compares all digests. It needs no cluster and opens no port. The temporary node needs as much \
                disk space as the backup, in $TMPDIR or /tmp. The exit code is 0 only if the backup can be restored.
                """)
        /// The segment size is small, because nothing is appended to the temporary node's log.
        private static let segmentBytes = 8 << 20

        @Argument(help: "The backup, the directory of a fleet's backup, or - for standard input.")
        var path: String
        @Flag(help: "Print one line of JSON for each file.")
        var json = false

        func run() async throws {
            guard FileManager.default.fileExists(atPath: path + "/.") else { return try await report(on: path) }
            for file in try FleetBackup.files(in: path) { try await report(on: file) }
        }

        private func report(on path: String) async throws {
            let manifest: BackupManifest
            do { manifest = try await Self.verify(path) } catch {
                if json { print(JSONObject([("error", .string("\(error)")), ("sound", false)]).text) }
                throw error
            }
            guard !json else {
                var document = manifest.document
                document["sound"] = true
                return print(document.text)
            }
            print("\(path == BackupRestore.standardInput ? "the backup" : path) is valid: \(manifest.summary)")
            print("its checksums, its state digest and the digests of \(manifest.tables.count) tables are all correct")
        }

        static func verify(_ path: String) async throws -> BackupManifest {
            let scratch = try TemporaryDirectory(prefix: "mneme-verify")
            let progress = ProgressLine()
            let remove: @Sendable () -> Void = {
                do { try scratch.remove() } catch { Console.error(block: "warning: \(error)") }
            }
            defer { remove() }
            return try await progress.showing(onSignal: remove) { try restore(path, in: scratch, progress) }
        }

        private static func restore(
            _ path: String, in scratch: TemporaryDirectory, _ progress: ProgressLine
        ) throws -> BackupManifest {
            let flags = ServeFlags(dataDirectory: scratch.path + "/node", host: "127.0.0.1", port: 0)
            var restore = try BackupRestore(source: path, flags)
            restore.segmentBytes = segmentBytes
            return try restore.run(progress: progress.show).manifest
        }
    }
}

extension BackupManifest {
    var summary: String {
        "\(memoryCount) memories of cluster \(clusterName), from node \(nodeID) at index \(index), \(createdAt)"
    }
}

extension ProgressLine {
    /// Runs `work`, then removes the progress line. Ctrl-C runs `cleanUp` and exits immediately, because the work may
    /// be blocked on a pipe, an unresponsive node or SQLite.
    func showing<Value: Sendable>(
        onSignal cleanUp: @escaping @Sendable () -> Void, _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        defer { finish() }
        let end: @Sendable (Int32) -> Void = { [self] signal in
            finish()
            cleanUp()
            _exit(128 + signal)
        }
        let (result, _) = await SignalTrap.run(onSignal: end) { () -> Result<Value, any Error> in
            do { return .success(try await work()) } catch { return .failure(error) }
        }
        return try result.get()
    }

    func show(_ step: BackupRestore.Step) {
        switch step {
        case .reading(let bytes, let wholeBytes): show("reading", done: bytes, of: wholeBytes)
        case .opening: show("opening the database (1 of 3)")
        case .comparing: show("comparing digests (2 of 3)")
        case .examining: show("checking indexes (3 of 3)")
        }
    }
}
