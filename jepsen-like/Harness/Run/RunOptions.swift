import Client
import Foundation
import JSON

/// The options of one run, which stay fixed while it runs.
public struct RunOptions: Sendable {
    /// The databases that the harness can test.
    public enum System: String, Sendable, CaseIterable { case mneme, etcd }

    public var database = System.mneme
    public var workload: String
    /// The names of the faults to inject, in random order. Empty for a run without faults.
    public var faults: [String]
    /// The size of the cluster or of each shard, from 1 to 9.
    public var nodes = 5
    /// The duration of the fault phase, which follows one second without faults.
    public var seconds = 30
    /// The least time for which a fault is retried until it is proven. Some faults need seconds of preparation, and a
    /// snapshot that follows another takes over a minute.
    public var proofTime = Duration.seconds(100)
    /// If set, the run ends after this many proven faults instead of after `seconds`.
    public var goal: FaultGoal?
    /// The total operations per second of all clients.
    public var rate = 150
    public var clients = 10
    public var seed: UInt64
    /// The directory for the history and the report. The nodes' data is kept in it unless the run passes.
    public var directory: String
    /// The path of the executable under test.
    public var executable: String
    /// Another build, usually an older one, on which half of the nodes start. A restart upgrades a node to
    /// `executable`.
    public var otherExecutable: String?
    /// The directory of the preload libraries.
    public var libraries: String
    public var modelDirectory: String?
    /// The amount of data to preload, on disks that hold 2.5 times the data. Nil leaves the disks unlimited.
    public var smallDisksDataMebibytes: Int?
    /// Whether to use network namespaces instead of the proxy.
    public var usesNamespaces = false
    /// Whether nodes and clients use TLS.
    public var usesTLS = false
    /// For etcd only: whether to use reads that may be stale, to verify that the checkers detect them.
    public var readsAreSerializable = false
    /// The mean time between the end of one fault and the start of the next.
    public var quietMilliseconds = 1_500.0
    /// Whether to keep the nodes' data and logs even if the run passes.
    public var keepsData = false
    /// The deliberate bug to enable in a test build, such as `M12`.
    public var mutant: String?
    /// The indices of the nodes that have the bug, or nil for all nodes.
    public var mutantNodes: Set<Int>?
    /// Whether the deliberate bug is in the clients instead of the nodes.
    public var clientMutant = false
    /// Whether the nodes support failpoints. Setting `mutant` implies this.
    public var isTestBuild = false
    /// Whether the nodes run without the small limits that cause early snapshots, and under a `CheckpointLoad`.
    public var usesDefaultSettings = false
    /// Additional flags for every node.
    public var serveArguments: [String] = []
    /// A deliberate bug in the harness itself, to verify that it is detected.
    public var sabotage: Sabotage?
    /// A promise that a proxy between the clients and the nodes breaks, to verify that it is detected.
    public var lie: Lie?
    /// The nodes of a cluster that the harness does not start.
    public var endpoints: [Endpoint] = []
    /// The flags with paths that a repetition needs, such as `--mneme`. They are not stored with the run.
    public var pathArguments: [String] = []

    public init(
        workload: String, faults: [String], seed: UInt64, directory: String, executable: String, libraries: String
    ) {
        self.workload = workload
        self.faults = faults
        self.seed = seed
        self.directory = directory
        self.executable = executable
        self.libraries = libraries
    }

    /// The `mneme-jepsen` arguments that repeat this run.
    public var command: String {
        var arguments: [String]
        if !endpoints.isEmpty {
            arguments = [
                "external", "--endpoints", endpoints.map(\.url).joined(separator: ","), "--seconds", "\(seconds)",
            ]
        } else if let goal {
            arguments = ["power", "--cycles", "\(goal.proven)"]
        } else {
            arguments = ["run", "--seconds", "\(seconds)"]
            arguments += ["--faults", faults.isEmpty ? "none" : faults.joined(separator: ",")]
        }
        if endpoints.isEmpty { arguments += ["--workload", workload, "--nodes", "\(nodes)"] }
        arguments += ["--seed", "\(seed)", "--rate", "\(rate)", "--clients", "\(clients)"]
        if let otherExecutable { arguments += ["--other-mneme", otherExecutable] }
        if database != .mneme { arguments += ["--database", database.rawValue] }
        if usesDefaultSettings { arguments.append("--default-settings") }
        if usesTLS { arguments.append("--tls") }
        if usesNamespaces { arguments.append("--namespaces") }
        if let smallDisksDataMebibytes { arguments += ["--small-disks", "\(smallDisksDataMebibytes)"] }
        if let modelDirectory { arguments += ["--model", modelDirectory] }
        if readsAreSerializable { arguments.append("--serializable-reads") }
        if let mutant { arguments += ["--mutant", mutant] }
        if let mutantNodes {
            arguments += ["--mutant-nodes", mutantNodes.sorted().map { "\($0 + 1)" }.joined(separator: ",")]
        }
        if clientMutant { arguments.append("--client-mutant") }
        if isTestBuild { arguments.append("--test-build") }
        if let name = sabotage?.rawValue ?? lie?.name { arguments += ["--sabotage", name] }
        return arguments.shellCommand
    }

    /// The whole command line that repeats this run from the same directory.
    public var commandLine: String {
        ([CommandLine.arguments[0].shellWord, command] + pathArguments.map(\.shellWord)).joined(separator: " ")
    }

    /// Returns the settings for the first line of the history.
    func header(database: any Database) -> JSONObject {
        JSONObject([
            ("database", .string(database.name)), ("workload", .string(workload)), ("nemesis", .strings(faults)),
            ("seed", .integer(Int64(bitPattern: seed))), ("nodes", .strings(database.nodes.map(\.name))),
            ("seconds", .count(seconds)), ("rate", .count(rate)), ("clients", .count(clients)),
            ("started", .string(ISO8601DateFormatter().string(from: Date()))), ("command", .string(command)),
        ])
    }

    /// Returns why these options do not work with several shards, or nil if they do.
    func fleetError() -> String? {
        if usesTLS || usesNamespaces || smallDisksDataMebibytes != nil || otherExecutable != nil {
            return "a fleet runs without --tls, --namespaces, --small-disks and --other-mneme"
        }
        guard let fault = faults.first(where: { !Nemeses.inFleets.contains($0) }) else { return nil }
        return
            "the fault '\(fault)' does not work in a fleet; valid faults: \(Nemeses.inFleets.joined(separator: ", "))"
    }

    func validationError() -> String? {
        if usesTLS, database != .mneme { return "--tls is for Mneme only" }
        if usesDefaultSettings, database != .mneme { return "--default-settings is for Mneme only" }
        if !(1...9).contains(nodes) { return "--nodes must be 1 to 9 (got \(nodes))" }
        if !(1...86_400).contains(seconds) { return "--seconds must be 1 to 86400 (got \(seconds))" }
        if !(1...100_000).contains(rate) { return "--rate must be 1 to 100000 operations per second (got \(rate))" }
        if !(1...200).contains(clients) { return "--clients must be 1 to 200 (got \(clients))" }
        if let data = smallDisksDataMebibytes, !(1...100_000).contains(data) {
            return "--small-disks must be 1 to 100000 MiB of data (got \(data))"
        }
        return nil
    }
}
