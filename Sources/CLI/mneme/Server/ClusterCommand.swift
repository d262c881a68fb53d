import ArgumentParser
import Client
import ClusterTools
import JSON
import PersonalNode
import Posix

/// `mneme cluster` and its subcommands. Those that change membership are in `MembershipCommands.swift`.
struct ClusterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "Inspect or change a cluster, or run one locally.",
        subcommands: [
            ClusterUpCommand.self, ClusterStatusCommand.self, ClusterVerifyCommand.self, MembersCommand.self,
            AddMemberCommand.self,
            RemoveMemberCommand.self, ReplaceMemberCommand.self, PromoteMemberCommand.self, PriorityCommand.self,
            TransferCommand.self,
        ])
}

struct ClusterUpCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "up",
        abstract: "Run a cluster on this machine until Ctrl-C.",
        discussion: """
            mneme cluster up --nodes 3
            mneme cluster up --tls
            mneme cluster up --nodes 5 --directory /var/tmp/five --base-port 9200
            mneme cluster up -- --no-embeddings --log-level debug

            Node N listens for HTTP on the base port + N - 1, and for Raft on that port + 100.
            The data stays in the directory; running the same command again reuses it.
            """)

    @Option(name: .long, help: "Number of nodes: 3 or 5.")
    var nodes = 3
    @Option(name: .long, help: "Directory for the data and logs of node-1, node-2 and so on.")
    var directory = "./mneme-cluster"
    @Option(name: .long, help: "HTTP port of node 1.")
    var basePort = 9077
    @OptionGroup var tls: LocalTLSFlags
    @Argument(
        parsing: .postTerminator, help: ArgumentHelp("Flags of `mneme serve` for every node.", valueName: "flags"))
    var serveArguments: [String] = []

    func validate() throws {
        guard nodes == 3 || nodes == 5 else { throw ValidationError("--nodes must be 3 or 5 (got \(nodes))") }
        let portMax = 65_535 - ClusterLayout.raftPortOffset - nodes + 1
        try require("--base-port", basePort, in: 1...portMax)
    }

    func run() async throws {
        var options = ClusterUp.Options(nodes: nodes, directory: directory, basePort: basePort)
        options.certificates = tls.certificates
        let up = try ClusterUp(options: options, serveArguments: serveArguments)
        try end(with: await up.run())
    }
}

/// The TLS flags of `cluster up` and `fleet up`.
struct LocalTLSFlags: ParsableArguments {
    @Flag(help: "Use TLS between nodes and for clients, creating any missing certificates.")
    var tls = false
    @Option(help: "Directory made by `mneme certs create`; implies --tls. (default: ./mneme-certs)")
    var certs: String?

    /// The certificate directory, or nil without TLS.
    var certificates: String? { certs ?? (tls ? CertificateFolder.pathDefault : nil) }

    func validate() throws {
        guard certs != "" else { throw ValidationError("--certs must name a directory") }
    }
}

struct ClusterStatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show the status of each node.",
        discussion: """
            mneme cluster status --endpoints 127.0.0.1:9077,127.0.0.1:9078,127.0.0.1:9079
            mneme cluster status --watch
            mneme cluster status --json
            mneme cluster status --check

            LAG is the number of committed entries that a node has not applied yet. MEMBER is its role in the cluster. \
            Members that are not among the endpoints are listed below the table. The exit code is 1 if no node knows a \
            leader, or if the endpoints belong to different clusters.
            """)

    @Flag(name: .shortAndLong, help: "Refresh every second until Ctrl-C.")
    var watch = false
    @Flag(help: "Exit with 1 unless every member is alive, and every endpoint responds and is ready.")
    var check = false
    @OptionGroup var client: ClientArguments

    func validate() throws {
        if check, watch { throw ValidationError("--check cannot be combined with --watch, which never exits") }
    }

    func run() async throws {
        let endpoints = try client.store.nodes()
        let watcher = ClusterPoller(try client.client())
        while true {
            let view = ClusterStatusView(endpoints: endpoints, results: await watcher.poll())
            if client.json {
                Console.write(view.json.text + "\n")
            } else {
                // Move the cursor home and clear the screen, so that the table is redrawn in place.
                let prefix = watch && SystemText.isTerminal(1) ? "\u{1b}[H\u{1b}[J" : ""
                Console.write(styled: prefix + view.table.escapedBlock + "\n")
            }
            guard watch, Console.outputFailure == nil else {
                if !view.hasLeader || view.clusterProblem != nil || (check && !view.isHealthy) {
                    throw ExitCode(ExitStatus.failure)
                }
                return
            }
            try await Task.sleep(for: .seconds(1))
        }
    }
}
