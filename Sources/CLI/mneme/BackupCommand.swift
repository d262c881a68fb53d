import ArgumentParser
import BackupFormat
import Client
import ClusterTools
import Foundation
import JSON
import PersonalNode
import Posix
import Server

/// `mneme backup` saves one moment of a running cluster, and `mneme backup verify` proves that the file can be restored.
struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Save a running cluster to a file, or check such a file.",
        discussion: """
            mneme backup /var/backups --endpoints 10.0.0.1:9077,10.0.0.2:9077
            mneme backup - | zstd > mneme.tar.zst
            mneme backup verify mneme.tar
            mneme restore --from mneme.tar --data-dir /var/lib/mneme-new
            """,
        subcommands: [Create.self, Verify.self], defaultSubcommand: Create.self)

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Save everything that was acknowledged before now. Writes go on meanwhile.",
            discussion: """
                It needs a key with admin in **, once the cluster has keys. The file appears only when it is whole.
                Without endpoints it saves the server on this machine, or else your own node. --timeout bounds each
                silence of a node, not the backup.
                """)

        @Argument(help: "A new file, a directory for a file named after time and cluster, or - for standard output.")
        var path = "."
        @Flag(help: "Replace the file if it exists, once the new backup is whole.")
        var force = false
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let progress = ProgressLine()
            let nodes = MemoryClient(endpoints: try await endpoints(), options: client.options(agentID: nil))
            let download = BackupDownload(nodes, progress: progress)
            let outcome = try await progress.showing(onSignal: download.abandon) { [path, force] in
                try await download.run(to: path, mayReplace: force)
            }
            report(outcome)
        }

        /// A person's own node is never founded for this: an empty backup would hide a server that is down.
        private func endpoints() async throws -> [Endpoint] {
            let hasOwnNode = FileManager.default.fileExists(atPath: PersonalCommand.node.directory.path + "/data")
            let named = try client.parsedEndpoints()
            guard hasOwnNode else { return named }
            let found = try await client.memoryEndpoints()
            if found != named { Console.error("note: this saves your own node; a server is named by --endpoints") }
            return found
        }

        private func report(_ outcome: BackupDownload.Outcome) {
            func say(_ text: String) { if outcome.path == nil { Console.error(text) } else { print(text) } }
            guard !client.json else {
                var document = outcome.manifest.document
                document["bytes"] = .integer(Int64(outcome.bytes))
                document["path"] = outcome.path.map(JSONValue.string) ?? .null
                return say(document.text)
            }
            let size = ProgressEstimate.text(bytes: outcome.bytes)
            say("saved \(outcome.path ?? "to standard output") (\(size)): \(outcome.manifest.summary)")
            if let path = outcome.path { say("check it with: mneme backup verify \(path.shellWord)") }
        }
    }

    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Restore a backup into a scratch node, compare all digests, and remove that node.",
            discussion: """
                It needs no cluster and opens no port. The scratch node takes as much room as the backup, in $TMPDIR or
                /tmp. The exit code is 0 only if the backup can be restored.
                """)
        /// The log of the scratch node takes no entry.
        private static let segmentBytes = 8 << 20

        @Argument(help: "The backup, or - for standard input.")
        var path: String
        @Flag(help: "One line of JSON on standard output.")
        var json = false

        func run() async throws {
            let scratch = try TemporaryDirectory(prefix: "mneme-verify")
            let progress = ProgressLine()
            let remove: @Sendable () -> Void = {
                do { try scratch.remove() } catch { Console.error(block: "warning: \(error)") }
            }
            defer { remove() }
            let manifest: BackupManifest
            do {
                manifest = try await progress.showing(onSignal: remove) { [path] in
                    try Self.restore(path, in: scratch, progress)
                }
            } catch {
                if json { print(JSONObject([("error", .string("\(error)")), ("sound", false)]).text) }
                throw error
            }
            guard !json else {
                var document = manifest.document
                document["sound"] = true
                return print(document.text)
            }
            print("\(path == BackupRestore.standardInput ? "the backup" : path) is sound: \(manifest.summary)")
            print("its checksums, the digest of its state and those of \(manifest.tables.count) tables agree")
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
    /// Runs `work` and takes the line away. Ctrl-C ends the process at once, after `cleanUp`, because the work may be
    /// waiting for a pipe, a silent node or SQLite.
    fileprivate func showing<Value: Sendable>(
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
