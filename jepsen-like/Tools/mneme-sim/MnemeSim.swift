import ArgumentParser
import Simulator

/// `mneme-sim`: deterministic simulation of complete nodes on virtual time, with one run per seed.
@main
struct MnemeSim: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mneme-sim",
        abstract: "Simulate whole clusters on virtual time, inject faults, and check the results.",
        discussion: """
            mneme-sim run --seeds 1..1000
            mneme-sim run --seeds 1..1000 --profile member --jobs 2
            mneme-sim --seed 17 --profile swarm --trace
            mneme-sim shrink --seed 17 --profile swarm

            Each seed is one run. The same seed, profile and build give the same event hash.
            Exit codes: 0 clean, 3 unrecoverable by design, 127 crash, 128 liveness, 129 correctness.
            """,
        subcommands: [
            ReplayCommand.self, RunCommand.self, WorkCommand.self, ShrinkCommand.self, DeterminismCommand.self,
            BenchCommand.self, LedgerCommand.self, StoreCommand.self, PromisesCommand.self, ExploreCommand.self,
            ScenarioCommand.self, GossipCommand.self, MeshCommand.self, FleetSimCommand.self, FuzzCommand.self,
            CombinationsCommand.self, MutantsCommand.self,
        ] + MutantsCommand.workers,
        defaultSubcommand: ReplayCommand.self)
}

/// An inclusive range of seeds, written `a..b`.
struct SeedRange: ExpressibleByArgument {
    var first: UInt64
    var last: UInt64
    var count: UInt64 { last - first + 1 }

    init?(argument: String) {
        let parts = argument.split(separator: ".", omittingEmptySubsequences: true)
        guard let first = parts.first.flatMap({ UInt64($0) }), let last = parts.last.flatMap({ UInt64($0) }),
            parts.count <= 2, first <= last
        else { return nil }
        self.first = first
        self.last = last
    }
    init(first: UInt64, last: UInt64) {
        self.first = first
        self.last = last
    }
}

extension Profile: ExpressibleByArgument {}

struct PlanFlags: ParsableArguments {
    @Option(help: "tiny, swarm, member, storage, liveness, long or idle. By default, each seed picks one.")
    var profile: Profile?
    @Option(help: "Comma-separated kinds of fault to leave out.")
    var without: String?
    @Flag(help: "Do not crash nodes after protocol events.")
    var withoutTriggers = false
    @Flag(help: "Use the default size limits and feature switches instead of random ones.")
    var withoutKnobs = false
    @Flag(help: "Start every node with the current build.")
    var withoutOlderBuilds = false
    @Flag(help: "Use a fast network that loses messages only through injected faults.")
    var withoutNetworkTrouble = false
    @Option(help: "The number of initial members.")
    var nodes: Int?
    @Option(help: "The number of clients.")
    var clients: Int?
    @Option(help: "The total number of requests over all clients.")
    var requests: Int?
    @Option(help: "Inject no faults after this many simulated milliseconds.")
    var faultsEnd: UInt64?
    @Option(help: "Comma-separated numbers of the planned faults to leave out.")
    var drop: String?
    @Option(help: "Comma-separated numbers of the triggered crashes to leave out.")
    var dropTriggers: String?

    func changes() throws -> PlanChanges {
        var changes = PlanChanges()
        for word in (without ?? "").split(separator: ",") {
            guard let kind = FaultKind(rawValue: String(word)) else {
                throw ValidationError("--without: there is no fault \(word)")
            }
            changes.withoutFaults.append(kind)
        }
        changes.withoutTriggers = withoutTriggers
        changes.withoutKnobs = withoutKnobs
        changes.withoutOlderBuilds = withoutOlderBuilds
        changes.withoutNetworkTrouble = withoutNetworkTrouble
        if let nodes, !(1...9).contains(nodes) { throw ValidationError("--nodes must be 1 to 9 (got \(nodes))") }
        if let clients, !(1...64).contains(clients) {
            throw ValidationError("--clients must be 1 to 64 (got \(clients))")
        }
        changes.nodes = nodes
        changes.clients = clients
        changes.requests = requests
        changes.faultsEndMilliseconds = faultsEnd
        changes.droppedFaults = try numbers(drop, "--drop")
        changes.droppedTriggers = try numbers(dropTriggers, "--drop-triggers")
        return changes
    }

    private func numbers(_ text: String?, _ name: String) throws -> [Int] {
        try (text ?? "").split(separator: ",").map { word in
            guard let number = Int(word) else { throw ValidationError("\(name): \(word) is no number") }
            return number
        }
    }

    func plan(seed: UInt64) throws -> Plan {
        var plan = Plan.drawn(seed: seed, profile: profile ?? Profile.mixed(seed: seed))
        try changes().apply(to: &plan)
        return plan
    }
}
