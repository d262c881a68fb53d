// `mneme-jepsen chaos`, `matrix` and `power`: many runs at once.

import ArgumentParser
import ClusterTools
import Harness

struct ChaosCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "chaos", abstract: "Five minutes of everything: other workloads and faults in each run.")

    @OptionGroup var common: CommonOptions
    @Option(help: "Seconds with faults in each of the eight runs.")
    var seconds = 25

    func run() async throws {
        let mixes = Dictionary(uniqueKeysWithValues: FaultMix.all.map { ($0.name, $0) })
        let pairs = [
            ("register", "processes"), ("list-append", "network"), ("bank", "disks"), ("memories", "members"),
            ("set", "copies"), ("counter", "late"), ("watch", "processes"), ("governance", "decay"),
        ]
        let cells = pairs.compactMap { workload, mix in mixes[mix].map { Campaign.Cell(workload: workload, mix: $0) } }
        try await CampaignRunner(common: common, seconds: seconds, title: "Chaos").run(
            cells.map { Self.possible($0, common) })
    }

    /// In namespaces there is no proxy, and webhooks do not reach this process.
    private static func possible(_ cell: Campaign.Cell, _ common: CommonOptions) -> Campaign.Cell {
        guard common.namespaces else { return cell }
        var cell = cell
        cell.mix.faults.removeAll(where: Nemeses.needsProxy)
        // Some mixes are the proxy's altogether; a run without any fault would be none of chaos.
        if cell.mix.faults.isEmpty, let disks = FaultMix.all.first(where: { $0.name == "disks" }) { cell.mix = disks }
        if cell.workload == "watch" { cell.workload = "sessions" }
        return cell
    }
}

struct MatrixCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "matrix", abstract: "Every workload under every mix of faults.")

    @OptionGroup var common: CommonOptions
    @Option(help: "Seconds with faults in each run.")
    var seconds = 40
    @Option(help: "Workloads, separated by commas. (default: all)")
    var workloads: String?
    @Option(help: "Mixes of faults, separated by commas. (default: all)")
    var mixes: String?

    func run() async throws {
        let names = try Selection.of(workloads, from: Workloads.all.map(\.name), flag: "--workloads")
        let chosen = try Selection.of(mixes, from: FaultMix.all.map(\.name), flag: "--mixes")
        try await CampaignRunner(common: common, seconds: seconds, title: "Matrix").run(
            Campaign.cells(
                workloads: names ?? Self.possible(common),
                mixes: FaultMix.all.filter { chosen?.contains($0.name) ?? true }))
    }

    /// Without a model nothing can be asked by meaning alone.
    private static func possible(_ common: CommonOptions) -> [String] {
        Workloads.all.map(\.name).filter { $0 != "meaning" || common.model != nil }
    }
}

struct PowerCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "power",
        abstract: "Cut the power of all nodes at once, again and again, and look for every acknowledged write.")

    @OptionGroup var common: CommonOptions
    @Option(help: "Cuts that have to take away something that was not synced; at most twice as many are tried.")
    var cycles = 100
    @Option(help: "What clients do meanwhile.")
    var workload = "set"

    func run() async throws {
        let seed = common.freshSeed()
        var options = try common.runOptions(
            workload: workload, faults: ["blackout"], seed: seed, name: "power-\(workload)-\(seed)")
        options.goal = StrikeGoal(proven: cycles)
        options.quietMilliseconds = 700
        let console = Console()
        let result = try await Runner.run(options, console: console)
        if let cuts = result.faults["blackout"] {
            console.line(
                "power was cut \(cuts.strikes) times for all nodes at once; "
                    + "\(cuts.proven) times something was lost that had not been synced")
        }
        Runner.tell(result, console: console)
        if result.verdict == .invalid { throw ExitCode.broken }
        if result.verdict == .unknown { throw ExitCode.undecided }
    }
}
