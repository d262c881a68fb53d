import Client
import ClusterTools
import Foundation
import JSON
import Posix

/// Stores, updates and deletes through one node and immediately recalls through another, using real processes.
///
/// Unless it is given running nodes, the drill starts its own cluster and always stops it. It fails on any miss (a write
/// that is not found) or ghost (deleted or replaced content that is found).
public struct FreshnessDrill: Sendable {
    /// The workload, cluster size and output settings of the drill.
    public struct Options: Hashable, Sendable {
        public var run: FreshnessRun.Options
        public var nodes: Int
        /// Running nodes to use. If there are none, the drill starts its own.
        public var endpoints: [Endpoint] = []
        /// The directory in which data and logs are kept. If nil, a temporary directory is used.
        public var directory: String?
        public var printsJSON: Bool
        public var keepsDirectory: Bool
        public init(
            run: FreshnessRun.Options, nodes: Int, directory: String? = nil, printsJSON: Bool = false,
            keepsDirectory: Bool = false
        ) {
            self.run = run
            self.nodes = nodes
            self.directory = directory
            self.printsJSON = printsJSON
            self.keepsDirectory = keepsDirectory
        }
    }
    private static let startLimit = Duration.seconds(60)
    /// The maximum number of faults that are printed while the drill runs.
    private static let faultsShown = 20
    private static let roundsPerLine = 100

    private let options: Options
    private let console = Console()

    public init(options: Options) { self.options = options }

    /// Runs the drill and prints its report.
    /// - Returns: The exit code: 0 on success, 1 on any fault or error, or 128 plus the signal number if interrupted.
    public func run() async -> Int32 {
        guard options.endpoints.isEmpty else { return exitCode(reporting: await drill(nil)) }
        return await DrillCluster.run(
            "mneme-freshness", in: options.directory, keeps: options.keepsDirectory, layout: prepare,
            drill: { await drill($0) }, report: exitCode)
    }

    private func exitCode(reporting outcome: Result<FreshnessReport, ToolError>) -> Int32 {
        switch outcome {
        case .success(let report):
            console.line(options.printsJSON ? report.json.text : "\n" + report.summary)
            return report.passed ? 0 : 1
        case .failure(let error):
            Console.error(block: "Error: \(error)")
            return 1
        }
    }

    /// Lays out the cluster. Its nodes use an embedding model if this machine has one.
    private func prepare(in directory: String) throws(ToolError) -> LocalCluster {
        // Memories from an earlier run have the same titles, so stores would update them instead of creating new ones.
        guard !FileManager.default.fileExists(atPath: "\(directory)/node-1") else {
            throw ToolError("\(directory) already holds a cluster; the drill needs a new directory")
        }
        let layout = try ClusterLayout(
            nodes: options.nodes, directory: directory, clusterID: "freshness drill", basePort: nil)
        return LocalCluster(layout: layout, executable: SystemText.ownExecutable())
    }

    private func drill(_ cluster: LocalCluster?) async -> Result<FreshnessReport, ToolError> {
        let console = console
        let options = options
        let shown = SharedCounter()
        do throws(ToolError) {
            try cluster?.startAll()
            let endpoints = cluster?.endpoints ?? options.endpoints
            let client = MemoryClient(endpoints: endpoints, options: options.run.client)
            let poller = ClusterPoller(client)
            let results = try await poller.wait(
                for: "all nodes up with a leader", within: Self.startLimit, abort: { cluster?.unexpectedExits().first },
                until: ClusterPoller.isHealthy)
            if cluster == nil { try await Self.requireEmptyStore(client) }
            if !options.printsJSON { console.line(introduction(results)) }
            let report = try await FreshnessRun(endpoints: endpoints, options: options.run).run { event in
                switch event {
                case .round(let number):
                    guard number % Self.roundsPerLine == 0, !options.printsJSON else { return }
                    console.progress("\(number) of \(options.run.rounds) rounds")
                case .fault(let text):
                    if shown.next() < Self.faultsShown { Console.error(block: text) }
                }
            }
            if let death = cluster?.unexpectedExits().first { throw ToolError(death) }
            return .success(report)
        } catch {
            return .failure(error)
        }
    }

    /// The drill deletes by pattern, and an earlier run's texts would look like faults.
    private static func requireEmptyStore(_ client: MemoryClient) async throws(ToolError) {
        let stats: JSONValue
        do { stats = try await client.document("GET", "/api/v1/stats") } catch { throw ToolError("\(error)") }
        guard stats["total"] == 0 else { throw ToolError("the cluster holds memories; the drill needs an empty one") }
    }

    private func introduction(_ results: [ClusterPoller.PollResult]) -> String {
        let embeds = results.allSatisfy { $0.report?.document["vectors"]?.objectValue != nil }
        let how =
            embeds
            ? "by keyword and by vector similarity"
            : "by keyword only, because the nodes have no embedding model (`make model` downloads one)"
        return
            "\(options.run.rounds) rounds by \(options.run.clients) clients on \(results.count) nodes, recall \(how); "
            + "seed \(options.run.seed)"
    }
}
