import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix

/// `mneme fleet` and its subcommands. Those that change shards or move subtrees are in files of their own.
struct FleetCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fleet",
        abstract: "Spread namespaces over several clusters.",
        discussion: """
            mneme fleet up --shards 3
            mneme fleet place org/eu --shard s2
            mneme fleet move org/eu --to s3 --dry-run
            mneme fleet status

            A shard is a cluster that owns subtrees of namespaces. Any node of any shard takes any request. If the \
            fleet has keys, these commands need one with the admin role for all namespaces.
            """,
        subcommands: [
            Up.self, Status.self, Init.self, Add.self, Place.self, Move.self, Abort.self, Backup.self, Replace.self,
            Remove.self,
        ])

    struct Up: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Run a fleet on this machine until Ctrl-C.",
            discussion: """
                mneme fleet up --shards 3
                mneme fleet up --shards 4 --nodes 3 --regions eu,us --directory /var/tmp/fleet --base-port 9200
                mneme fleet up -- --no-embeddings --log-level debug

                The shards are named s1, s2 and so on, and s1 is the root. Their nodes listen for HTTP on consecutive \
                ports from the base port, and for Raft on those ports + 100. The data stays in the directory; running \
                the same command again reuses it, and a greater --shards adds empty shards.
                """)

        @Option(help: "Number of shards, 1 to \(LocalFleet.shardsMax).")
        var shards = 3
        @Option(help: "Number of nodes in each shard: 1, 3 or 5.")
        var nodes = 1
        @Option(help: "Directory for the data and logs of s1, s2 and so on.")
        var directory = "./mneme-fleet"
        @Option(help: "HTTP port of the first node of s1.")
        var basePort = 9077
        @Option(help: ArgumentHelp("Regions that the shards take in turn.", valueName: "a,b"))
        var regions: String?
        @OptionGroup var tls: LocalTLSFlags
        @Argument(
            parsing: .postTerminator, help: ArgumentHelp("Flags of `mneme serve` for every node.", valueName: "flags"))
        var serveArguments: [String] = []

        func validate() throws {
            try require("--shards", shards, in: 1...LocalFleet.shardsMax)
            guard [1, 3, 5].contains(nodes) else { throw ValidationError("--nodes must be 1, 3 or 5 (got \(nodes))") }
            guard !directory.isEmpty else { throw ValidationError("--directory must name a directory") }
            guard regions?.commaParts.isEmpty != true else { throw ValidationError("--regions must name a region") }
            let portMax = 65_535 - ClusterLayout.raftPortOffset - shards * nodes + 1
            try require("--base-port", basePort, in: 1...portMax)
        }

        func run() async throws {
            var options = ClusterUp.Options(nodes: nodes, directory: directory, basePort: basePort)
            options.certificates = tls.certificates
            let fleet = try LocalFleet(
                shards: shards, options: options, regions: regions?.commaParts ?? [], serveArguments: serveArguments)
            try end(with: await ClusterUp(fleet).run())
        }
    }

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the shards, and which subtrees each owns.",
            discussion: """
                UP counts the nodes that respond and serve the shard. EPOCH is the number of the last move that a shard \
                gave or took. The root owns every namespace that no placement covers.
                """)

        @Flag(help: "Exit with 1 unless every shard has a leader and all its nodes up, and agrees with the root.")
        var check = false
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let fleet = FleetClient(try client.client())
            let view = try await FleetStatusView(fleet.requireStatus(), through: fleet)
            if client.json { print(view.json.text) } else { print(block: view.text) }
            if check, !view.isHealthy { throw ExitCode(ExitStatus.failure) }
        }
    }

    struct Backup: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Back up all shards while no subtree moves.",
            discussion: """
                mneme fleet backup /var/backups

                This waits for a running move, and keeps others from starting. Clients are not paused. The backup is a \
                directory with one file for each shard, which `mneme restore` takes, and \(FleetBackup.manifestName).
                """)

        @Argument(help: "A new directory, or an existing one in which a new one is named after the time.")
        var path = "."
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let fleet = FleetClient(try client.client())
            let progress = ProgressLine()
            _ = try await fleet.requireStatus()
            let backup = FleetBackup(fleet, progress: progress)
            let (directory, manifest) = try await progress.showing(onSignal: backup.abandon) { [path] in
                try await backup.run(to: path)
            }
            Self.report(directory, manifest, isJSON: client.json)
        }

        /// - Parameter removed: The older backups that were removed, or nil if this one was not verified.
        static func report(_ directory: String, _ manifest: JSONObject, removed: [String]? = nil, isJSON: Bool) {
            guard !isJSON else {
                var document = manifest
                document["path"] = .string(directory)
                if let removed { document["removed"] = .array(removed.map(JSONValue.string)) }
                return print(document.text)
            }
            for shard in manifest["shards"]?.arrayValue ?? [] {
                let size = ProgressEstimate.text(bytes: shard["bytes"]?.integerValue ?? 0)
                print(
                    "saved \(directory)/\(shard.cell("file")) (\(size)): \(shard.cell("memories")) memories "
                        + "at epoch \(shard.cell("epoch"))")
            }
            guard let removed else {
                return print("the backup is complete; check each file with: mneme backup verify FILE")
            }
            print("verified each file in a temporary node")
            for path in removed { print("removed \(path)") }
        }
    }
}
