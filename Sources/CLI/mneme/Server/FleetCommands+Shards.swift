import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix

/// The commands that found a fleet, and add, replace and remove its shards.
extension FleetCommands {
    struct Init: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make this cluster the root of a new fleet.",
            discussion: """
                mneme fleet init --name eu --addresses http://10.0.0.1:9077,http://10.0.0.2:9077,http://10.0.0.3:9077

                The cluster keeps its data and goes on serving. `mneme fleet add` does this by itself, with the defaults.
                """)

        @Option(help: "Name of this shard.")
        var name = LocalFleet.shardName(0)
        @Option(
            help: ArgumentHelp(
                "URLs at which other shards reach its nodes. (default: the endpoints)", valueName: "a,b,c"))
        var addresses: String?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let fleet = FleetClient(try client.client())
            let answer = try await fleet.found(as: name, at: try client.shardURLs(addresses))
            print(client.json ? answer.text : "done: this cluster is \(name), the root of its fleet")
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Add an empty cluster as a shard.",
            discussion: """
                mneme fleet add s2 http://10.0.1.1:9077,http://10.0.1.2:9077 --endpoints 10.0.0.1:9077,10.0.0.2:9077

                If the cluster at --endpoints is in no fleet yet, it becomes the root, s1, and keeps its data. The new \
                shard owns nothing until you place or move a subtree.
                """)

        @Argument(help: "Name of the new shard.")
        var name: String
        @Argument(help: "Comma-separated URLs at which other shards reach its nodes.")
        var addresses: String
        @Option(help: ArgumentHelp("File with an admin key of the new cluster, if it requires one.", valueName: "file"))
        var shardKeyFile: String?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let fleet = FleetClient(try client.client())
            let urls = try client.shardURLs(addresses)
            let key = try shardKeyFile.map(KeyFile.key)
            if try await fleet.status() == nil { try await found(fleet, adding: urls, key: key) }
            client.report(
                try await fleet.add(name, at: urls, key: key), about: name,
                "\(name) is in the fleet; give it a subtree with: mneme fleet place PATTERN --shard \(name.shellWord)")
        }

        private func found(_ fleet: FleetClient, adding urls: [String], key: String?) async throws {
            let root = LocalFleet.shardName(0)
            guard name != root else {
                throw ToolError(
                    "this cluster would become \(root); give the new shard another name, or run `mneme fleet init --name`"
                )
            }
            let isLoopback = { (node: Endpoint) in
                node.host.hasPrefix("127.") || ["localhost", "::1"].contains(node.host)
            }
            let nodes = try Endpoint.list(parsing: addresses, trust: client.store.trust)
            if !nodes.allSatisfy(isLoopback), let local = fleet.client.endpoints.first(where: isLoopback) {
                throw ToolError(
                    "the new shard could not reach this cluster at \(local); first run `mneme fleet init --addresses URLS`"
                )
            }
            // A root cannot leave its fleet, so a cluster that cannot join must not found one.
            try await fleet.add(name, at: urls, key: key, isDryRun: true)
            try await fleet.found(as: root, at: try client.shardURLs(nil))
            Console.error("note: this cluster is now \(root), the root of a new fleet")
        }
    }

    struct Replace: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Take in a shard that was restored from a backup.",
            discussion: """
                mneme restore --from backup/s2.tar --data-dir /var/lib/mneme-new
                mneme serve --data-dir /var/lib/mneme-new --host 10.0.1.1
                mneme fleet replace s2 http://10.0.1.1:9077 --endpoints 10.0.0.1:9077

                Stop the former shard first. The restored one drops the subtrees that have moved away since the backup. \
                Those that have moved in are missing, and this command lists them.

                If a shard is lost and has no backup, --empty gives its subtrees to a new cluster, without their data. \
                For the root, give another shard as --endpoints.
                """)

        @Argument(help: "Name of the shard.")
        var name: String
        @Argument(help: "Comma-separated URLs at which other shards reach the new nodes.")
        var addresses: String
        @Flag(help: "The cluster is new and empty. The shard's data is given up.")
        var empty = false
        @Flag(help: "Replace a cluster that still responds, or a root that may not learn of it.")
        var force = false
        @Flag(help: "Replace nothing, and discard the rows that the shard hides.")
        var discard = false
        @Option(help: ArgumentHelp("With --empty: file with an admin key of the new cluster.", valueName: "file"))
        var shardKeyFile: String?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let answer = try await FleetClient(try client.client()).replace(
                name, at: try client.shardURLs(addresses), isEmpty: empty, isForced: force, discards: discard,
                key: try shardKeyFile.map(KeyFile.key))
            let done = discard ? "\(name) keeps no hidden rows" : "the cluster at these addresses serves as \(name)"
            client.report(answer, about: name, done)
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove a shard that owns nothing.",
            discussion: """
                mneme fleet move org/eu --to s2
                mneme fleet remove s3

                Its audit log and its subscriptions go with it. The root keeps its deleted ids.
                """)

        @Argument(help: "Name of the shard.")
        var name: String
        @Flag(help: "Give up its deleted ids if they cannot be copied.")
        var force = false
        @OptionGroup var client: ClientArguments

        func run() async throws {
            client.report(
                try await FleetClient(try client.client()).remove(name, isForced: force), about: name,
                "\(name) is removed; stop its nodes and delete their data, which holds the fleet's secret")
        }
    }
}

extension ClientArguments {
    /// Prints the result of a change to the list of shards.
    fileprivate func report(_ answer: JSONValue, about shard: String, _ done: String) {
        guard !json else { return print(answer.text) }
        if answer.texts("pending_shards").contains(shard) {
            print(
                "under way: \(shard) serves nothing until it has reached the root; "
                    + "check that its nodes can connect to the root's addresses in `mneme fleet status`")
        } else {
            print("done: \(done)")
        }
        for warning in answer.texts("warnings") { Console.error("warning: \(warning)") }
        answer.warnOfPendingShards()
    }

    /// Returns the base URLs of a shard's nodes.
    /// - Parameter addresses: Written like `--endpoints`, which is also the default.
    fileprivate func shardURLs(_ addresses: String?) throws -> [String] {
        let nodes = try addresses.map { try Endpoint.list(parsing: $0, trust: store.trust) } ?? store.nodes()
        if let socket = nodes.first(where: { $0.socketPath != nil }) {
            throw ToolError("other shards cannot reach \(socket); give the nodes' addresses as http://HOST:PORT")
        }
        return nodes.map(\.url)
    }
}
