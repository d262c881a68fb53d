import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix

/// The commands that found a fleet, add a shard and replace one.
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
            let (urls, key) = (try client.shardURLs(addresses), try shardKeyFile.map(KeyFile.text))
            if try await fleet.status() == nil { try await found(fleet) }
            let answer = try await fleet.add(name, at: urls, key: key)
            guard !client.json else { return print(answer.text) }
            print("done: \(name) is in the fleet; give it a subtree with: mneme fleet place PATTERN --shard \(name)")
        }

        private func found(_ fleet: FleetClient) async throws {
            let root = LocalFleet.shardName(0)
            guard name != root else {
                throw ToolError(
                    "this cluster would become \(root); give the new shard another name, or run `mneme fleet init --name`"
                )
            }
            let isLoopback = { (node: Endpoint) in
                node.host.hasPrefix("127.") || ["localhost", "::1"].contains(node.host)
            }
            let nodes = try ClientArguments.endpoints(addresses, certs: client.certs)
            if !nodes.allSatisfy(isLoopback), let local = fleet.client.endpoints.first(where: isLoopback) {
                throw ToolError(
                    "the new shard could not reach this cluster at \(local); first run `mneme fleet init --addresses URLS`"
                )
            }
            // A cluster cannot leave its fleet, so a mistyped address must not found one.
            let reasons = await ClusterPoller(endpoints: nodes).poll().compactMap { result in
                if case .unreachable(let reason) = result { reason } else { nil }
            }
            guard reasons.count < nodes.count else {
                throw ToolError(
                    "nothing was changed, because the new cluster does not respond: \(nodes[0]): \(reasons[0])")
            }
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
                """)

        @Argument(help: "Name of the shard.")
        var name: String
        @Argument(help: "Comma-separated URLs at which other shards reach the restored nodes.")
        var addresses: String
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let answer = try await FleetClient(try client.client()).replace(name, at: try client.shardURLs(addresses))
            guard !client.json else { return print(answer.text) }
            print("done: the restored cluster serves as \(name)")
            for warning in answer.texts("warnings") { Console.error("warning: \(warning)") }
        }
    }
}

extension ClientArguments {
    /// Returns the base URLs of a shard's nodes.
    /// - Parameter addresses: Written like `--endpoints`, which is also the default.
    fileprivate func shardURLs(_ addresses: String?) throws -> [String] {
        let nodes = try Self.endpoints(addresses ?? endpoints, certs: certs)
        if let socket = nodes.first(where: { $0.socketPath != nil }) {
            throw ToolError("other shards cannot reach \(socket); give the nodes' addresses as http://HOST:PORT")
        }
        return nodes.map(\.url)
    }
}
