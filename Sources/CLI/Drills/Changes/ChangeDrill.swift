import Client
import ClusterTools
import Foundation
import Posix

/// Changes a cluster's membership or version step by step while it is under load.
///
/// The drill runs real processes and always cleans up the processes and their directories. It fails if a read failed or
/// returned a wrong value, or if an acknowledged write was lost or duplicated.
public struct ChangeDrill: Sendable {
    /// The cluster size, executable and steps of one particular drill.
    struct Plan: Sendable {
        /// Used in the names of the directory, the cluster and the memories.
        var name: String
        var initialMembers: Int
        /// The number of extra nodes that steps can start later.
        var joiners: Int
        /// The executable that the initial members start with.
        var executable: String
        var play:
            @Sendable (ChangeDrillContext, _ ended: (ChangeDrillReport.Step) -> Void) async throws(ToolError) -> Void
    }

    let plan: Plan
    let options: DrillOptions
    private let console = Console()

    /// Two nodes join, two are removed (including the leader), and one is replaced.
    public static func membership(_ options: DrillOptions) -> ChangeDrill {
        let plan = Plan(name: "membership", initialMembers: 5, joiners: 3, executable: SystemText.ownExecutable()) {
            (context, ended) async throws(ToolError) in try await MembershipScenario(context: context).play(ended)
        }
        return ChangeDrill(plan: plan, options: options)
    }

    /// Three nodes are upgraded to this build one by one, so that two builds temporarily run in one cluster.
    public static func upgrade(from before: String, _ options: DrillOptions) throws(ToolError) -> ChangeDrill {
        let after = SystemText.ownExecutable()
        guard FileManager.default.isExecutableFile(atPath: before) else {
            throw ToolError("\(before) is not an executable file")
        }
        guard !FileManager.default.contentsEqual(atPath: before, andPath: after) else {
            throw ToolError("\(before) is the same build as \(after); the drill needs two different builds")
        }
        let plan = Plan(name: "upgrade", initialMembers: 3, joiners: 0, executable: before) {
            (context, ended) async throws(ToolError) in
            try await UpgradeScenario(context: context, before: before, after: after).play(ended)
        }
        return ChangeDrill(plan: plan, options: options)
    }

    /// Runs the drill, prints its report and returns the exit code.
    public func run() async -> Int32 {
        await DrillCluster.run("mneme-\(plan.name)", keeps: options.keepsDirectory) { directory in
            let layout = try ClusterLayout(
                nodes: plan.initialMembers, joiners: plan.joiners, directory: directory,
                clusterID: "\(plan.name) drill", basePort: nil)
            return LocalCluster(layout: layout, executable: plan.executable, embeds: false)
        } drill: {
            await drill($0)
        } report: { outcome in
            console.line(options.printsJSON ? outcome.report.json.text : "\n" + outcome.report.summary)
            if let failure = outcome.failure { Console.error(block: "Error: \(failure)") }
            return outcome.failure == nil && outcome.report.passed ? 0 : 1
        }
    }

    private struct Outcome: Sendable {
        var report = ChangeDrillReport()
        /// The error that ended the drill early, if any.
        var failure: String?
    }

    /// Starts the cluster, runs the plan's steps under continuous load, and then verifies the writes.
    private func drill(_ cluster: LocalCluster) async -> Outcome {
        var outcome = Outcome()
        let nodes = NodeRotation(Array(cluster.layout.initialMembers.indices))
        let register = RegisterMonitor(endpoints: cluster.endpoints, nodes: nodes)
        let ledger = WriteLedger()
        do throws(ToolError) {
            try cluster.startAll()
            let poller = ClusterPoller(endpoints: cluster.layout.initialMembers.map(\.endpoint))
            _ = try await poller.wait(
                for: "all initial members up with a leader", within: .seconds(30),
                abort: { cluster.unexpectedExits().first },
                until: ClusterPoller.isHealthy)
        } catch {
            outcome.failure = error.description
            return outcome
        }
        let context = ChangeDrillContext(
            cluster: cluster, nodes: nodes, ledger: ledger, register: register, writesPerStep: options.writesPerStep)
        let stop = StopFlag()
        async let load: Void = run(cluster, nodes, ledger, register, stop)
        do throws(ToolError) {
            try await plan.play(context) { step in
                outcome.report.steps.append(step)
                guard !options.printsJSON else { return }
                if outcome.report.steps.count == 1 { console.line(ChangeDrillReport.header) }
                console.line(ChangeDrillReport.line(step))
            }
        } catch {
            outcome.failure = error.description
        }
        stop.set()
        await load
        outcome.report.acknowledged = ledger.count
        outcome.report.reads = register.reads
        outcome.report.violations = register.violations + ledger.failures.map { "WRITE FAILED: \($0)" }
        if outcome.failure == nil { outcome.report.violations += await verify(cluster, nodes, ledger) }
        return outcome
    }

    private func run(
        _ cluster: LocalCluster, _ nodes: NodeRotation, _ ledger: WriteLedger, _ register: RegisterMonitor,
        _ stop: StopFlag
    ) async {
        let counter = SharedCounter()
        let writes = WriteLoad(
            endpoints: cluster.endpoints, writers: options.writers, ledger: ledger, choose: { nodes.index(forTurn: $0) }
        )
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await writes.run { stop.isSet ? nil : request(counter.next()) } }
            group.addTask { await register.write(until: stop) }
            for number in 0..<options.readers { group.addTask { await register.read(number, until: stop) } }
        }
    }

    /// Checks that every acknowledged write was applied exactly once on each remaining node.
    private func verify(_ cluster: LocalCluster, _ nodes: NodeRotation, _ ledger: WriteLedger) async -> [String] {
        let endpoints = nodes.current.map { cluster.layout.members[$0].endpoint }
        let report = await ClusterVerifier(endpoints).verify(
            acknowledged: ledger.acknowledged, unacknowledgedTitles: ledger.unacknowledgedTitles)
        return report.violations.map(\.description) + ledger.uncheckable
    }

    private func request(_ number: Int) -> StoreRequest {
        StoreRequest(
            title: "\(plan.name) write \(number)",
            content: "Write number \(number), made while the cluster changed; it must be on every node, once.",
            namespace: "drill-\(plan.name)", source: "chaos")
    }
}
