// The `chaos`, `matrix` and `power` commands, which run many workloads or many faults in one go.

import ArgumentParser
import ClusterTools
import Harness

struct ChaosCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "chaos",
        abstract: "Run a ten-minute overall test, with a different workload and faults in each run.")

    @OptionGroup var common: CommonOptions
    @Option(help: "Duration of the fault phase in each of the seventeen runs, in seconds.")
    var seconds = 16
    @Option(help: "Comma-separated fault mixes to leave out.")
    var without: String?

    func run() async throws {
        var mixes = Dictionary(uniqueKeysWithValues: FaultMix.all.map { ($0.name, $0) })
        for name in try Selection.of(without, from: FaultMix.all.map(\.name), flag: "--without") ?? [] {
            mixes[name] = nil
        }
        let pairs = [
            ("changes", "outages"), ("list-append", "network"), ("bank", "disks"), ("changes", "copies"),
            ("counter", "late"), ("webhooks", "processes"), ("changes", "decay"), ("watch", "members"),
            ("leases", "network"), ("history", "disks"), ("erasure", "processes"), ("records", "addresses"),
            ("register", "slow"), ("set", "hung"), ("counter", "overload"), ("changes", "defaults"),
        ]
        let small = mixes["outages"].map { [Campaign.Cell(workload: "changes", mix: $0, nodes: 3)] } ?? []
        var cells =
            small + pairs.compactMap { workload, mix in mixes[mix].map { Campaign.Cell(workload: workload, mix: $0) } }
        // Most operations of this workload are reads, and a fault can only lose writes.
        for index in cells.indices where cells[index].workload == "changes" {
            cells[index].rate = 2 * min(common.load.rate, 50_000)
        }
        try await CampaignRunner(common: common, seconds: seconds, title: "Chaos").run(
            cells.map { Self.adaptedToNamespaces($0, common) })
    }

    /// Adapts a cell to `--namespaces`, where there is no proxy and webhooks cannot reach this process.
    private static func adaptedToNamespaces(_ cell: Campaign.Cell, _ common: CommonOptions) -> Campaign.Cell {
        guard common.namespaces else { return cell }
        var cell = cell
        cell.mix.faults.removeAll(where: Nemeses.needsProxy)
        // Some mixes consist only of proxy faults. Use disk faults instead of running without any.
        if cell.mix.faults.isEmpty, let disks = FaultMix.all.first(where: { $0.name == "disks" }) { cell.mix = disks }
        if cell.workload == "webhooks" { cell.workload = "sessions" }
        return cell
    }
}

struct MatrixCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "matrix", abstract: "Run every workload under every fault mix.")

    @OptionGroup var common: CommonOptions
    @Option(help: "Duration of the fault phase in each run, in seconds.")
    var seconds = 40
    @Option(help: "Comma-separated workloads. (default: all)")
    var workloads: String?
    @Option(help: "Comma-separated fault mixes. (default: all)")
    var mixes: String?

    func run() async throws {
        let names = try Selection.of(workloads, from: Workloads.all.map(\.name), flag: "--workloads")
        let chosen = try Selection.of(mixes, from: FaultMix.all.map(\.name), flag: "--mixes")
        try await CampaignRunner(common: common, seconds: seconds, title: "Matrix").run(
            Campaign.cells(
                workloads: names ?? Self.availableWorkloads(common),
                mixes: FaultMix.all.filter { chosen?.contains($0.name) ?? true }))
    }

    /// Returns the workloads for one cluster, except `meaning` if there is no embedding model.
    private static func availableWorkloads(_ common: CommonOptions) -> [String] {
        Workloads.all.filter { $0.shardCount == 1 }.map(\.name).filter { $0 != "meaning" || common.model != nil }
    }
}

struct PowerCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "power",
        abstract: "Repeatedly cut the power of all nodes at once, and check that no acknowledged write is lost.")

    @OptionGroup var common: CommonOptions
    @Option(help: "Number of power cuts that must discard unsynced data; at most twice as many are tried.")
    var cycles = 100
    @Option(help: "Workload to run during the power cuts.")
    var workload = "set"

    func run() async throws {
        let seed = common.freshSeed()
        var options = try common.runOptions(
            workload: workload, faults: ["blackout"], seed: seed, name: "power-\(workload)-\(seed)")
        options.goal = FaultGoal(proven: cycles)
        options.quietMilliseconds = 700
        let console = Console()
        let result = try await Runner.run(options, console: console)
        if let cuts = result.faults["blackout"] {
            console.line(
                """
                power was cut \(cuts.injected) times for all nodes at once; \(cuts.proven) of the cuts discarded \
                unsynced data
                """
            )
        }
        try Runner.conclude(result, console: console)
    }
}
