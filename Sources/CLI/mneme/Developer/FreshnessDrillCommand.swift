import ArgumentParser
import Client
import Drills
import PersonalNode

/// `mneme drill freshness`: checks that a recall through one node immediately sees a write made through another.
struct FreshnessDrillCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "freshness",
        abstract: "Check that every node immediately recalls each write.",
        discussion: """
            mneme drill freshness
            mneme drill freshness --rounds 1000 --clients 16 --seed 7
            mneme drill freshness --rounds 1000 --consistency stale     # expected to fail

            Stores, updates and deletes through one node, and recalls through another. The nodes use this machine's \
            embedding model if there is one, and keyword recall otherwise. Each client has its own memories, in shared \
            namespaces. Nodes defer embeddings that they cannot compute within a tenth of a second. The exit code is 1 \
            if a memory is missed, or is returned after it was deleted or changed.
            """)

    @Option(name: .long, help: "Number of rounds, 1 to 10000000.")
    var rounds = 10_000
    @Option(name: .long, help: "Number of nodes, 2 to 9.")
    var nodes = 3
    @Option(name: .long, help: "Concurrent clients, 1 to 256.")
    var clients = 8
    @Option(name: .long, help: "Random seed. (default: a new one, which is printed)")
    var seed: UInt64?
    @Option(name: .long, help: "Read consistency of the recalls.")
    var consistency: ReadLevel = .linearizable
    @Option(name: .long, help: "Directory in which to keep data and logs. (default: a temporary one)")
    var directory: String?
    @Option(
        name: .long, help: "Use the running nodes of an empty cluster, as HOST:PORT,HOST:PORT.")
    var against: String?
    @Flag(name: .long, help: "Print one line of JSON instead of the summary.")
    var json = false
    @Flag(name: .long, help: "Keep the temporary directory with data and logs.")
    var keep = false

    func validate() throws {
        try require("--rounds", rounds, in: 1...10_000_000)
        try require("--nodes", nodes, in: 2...9)
        try require("--clients", clients, in: 1...256)
    }

    func run() async throws {
        let run = FreshnessRun.Options(
            rounds: rounds, clients: clients, seed: seed ?? UInt64.random(in: 0...999_999_999),
            consistency: consistency)
        var options = FreshnessDrill.Options(
            run: run, nodes: nodes, directory: directory, printsJSON: json, keepsDirectory: keep)
        if let against {
            let store = try StoreConnection(nodes: against)
            options.endpoints = try store.nodes()
            options.run.client = store.options()
            guard options.endpoints.count >= 2 else { throw ValidationError("--against needs at least two nodes") }
        }
        try end(with: await FreshnessDrill(options: options).run())
    }
}
