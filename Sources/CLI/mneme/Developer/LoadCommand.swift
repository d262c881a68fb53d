import ArgumentParser
import Client
import Drills
import PersonalNode

/// `mneme load`: runs `LoadGenerator` against a cluster and prints the result as one line of JSON.
struct LoadCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "load",
        abstract: "Generate load, and measure throughput and latency.",
        discussion: """
            mneme load --endpoints 127.0.0.1:9077 --clients 16 --seconds 10 --op memory
            mneme load --op fill-register --keys 10000 && mneme load --op get-register --keys 10000 --clients 64

            Each client has one connection and one request in flight, and clients are spread over the endpoints. \
            Latency is measured from sending a request to receiving its response. Write operations store real data, so \
            use a disposable cluster. Before get-memory or get-register, run fill-memory or fill-register to write \
            every key once.
            """)

    @Option(help: "Comma-separated nodes, as host:port. (env MNEME_ENDPOINTS, else 127.0.0.1:9077)")
    var endpoints: String?
    @Option(help: "Closed-loop clients, 1 to 4096.")
    var clients = 64
    @Option(help: "Duration of the measurement in seconds.")
    var seconds = 5.0
    @Option(help: "Warm-up time in seconds, which is not measured.")
    var warmup = 0.5
    @Option(name: .customLong("op"), help: "The operation that each client repeats.")
    var operation = LoadOperation.memory
    @Option(help: "Namespace of the memories.")
    var namespace = "load"
    @Option(help: "Size of each content or value in bytes.")
    var size = 256
    @Option(help: "Number of keys, which are chosen uniformly.")
    var keys = 100_000
    @Option(help: "Number of common words in each title, 0 to 8.")
    var titleWords = 0
    @Option(help: "Random seed for keys and words.")
    var seed: UInt64 = 1
    @Option(help: "Seconds after which an operation counts as an error.")
    var timeout = 5.0

    func run() async throws {
        let store = try StoreConnection(nodes: endpoints)
        let nodes: [Endpoint]
        do {
            nodes = try store.nodes()
        } catch {
            throw ValidationError("--endpoints: \(error)")
        }
        var options = LoadOptions(
            endpoints: nodes, clients: clients, seconds: seconds, warmupSeconds: warmup, operation: operation,
            sizeBytes: size, keys: keys, titleWords: titleWords, seed: seed, timeoutSeconds: timeout)
        options.namespace = namespace
        options.apiKey = store.options().apiKey
        do {
            try options.validate()
        } catch {
            throw ValidationError(error.description)
        }
        print(try await LoadGenerator.run(options).jsonLine)
    }
}

extension LoadOperation: ExpressibleByArgument {}
