import Client
import ClusterTools
import Posix
import Synchronization

/// Kills the leader with SIGKILL under load, restarts it, and checks that every acknowledged write was applied exactly
/// once.
///
/// All repetitions use the same three-node cluster, so that logs grow, leadership moves and recovery runs on a
/// realistic history. Any violation fails the drill. It always cleans up its processes and directories.
public struct KillLeaderDrill: Sendable {
    let killCount: Int
    let options: DrillOptions
    private let console = Console()

    public init(killCount: Int, options: DrillOptions) {
        self.killCount = killCount
        self.options = options
    }

    /// Runs the drill, prints its report and returns the exit code.
    public func run() async -> Int32 {
        await DrillCluster.run("mneme-drill", keeps: options.keepsDirectory) { directory in
            let layout = try ClusterLayout(nodes: 3, directory: directory, clusterID: "mneme-drill", basePort: nil)
            return LocalCluster(layout: layout, executable: SystemText.ownExecutable(), embeds: false)
        } drill: {
            await repetitions($0)
        } report: { outcome in
            console.line(options.printsJSON ? outcome.report.json.text : "\n" + outcome.report.summary)
            if let failure = outcome.failure { Console.error(block: "Error: \(failure)") }
            return outcome.failure == nil && outcome.report.passed ? 0 : 1
        }
    }

    private struct Outcome: Sendable {
        var report = DrillReport()
        /// The error that ended the drill early, if any.
        var failure: String?
    }

    private func repetitions(_ cluster: LocalCluster) async -> Outcome {
        var outcome = Outcome()
        var everything: [AcknowledgedMemory] = []
        var unknownTitles: Set<String> = []
        do throws(ToolError) {
            try cluster.startAll()
            if !options.printsJSON { console.line(DrillReport.header) }
            for number in 1...killCount {
                let ledger = WriteLedger()
                let repetition = try await repetition(number, cluster, ledger)
                everything += ledger.acknowledged
                unknownTitles.formUnion(ledger.unacknowledgedTitles)
                outcome.report.acknowledged = everything.count
                outcome.report.repetitions.append(repetition)
                if !options.printsJSON { console.line(DrillReport.line(repetition)) }
                for violation in repetition.violations.prefix(20) { Console.error(block: "  \(violation)") }
            }
            let last = await ClusterVerifier(cluster.endpoints).verify(
                acknowledged: everything, unacknowledgedTitles: unknownTitles)
            outcome.report.finalViolations = last.violations.map(\.description)
        } catch {
            outcome.failure = error.description
        }
        return outcome
    }

    private func repetition(
        _ number: Int, _ cluster: LocalCluster, _ ledger: WriteLedger
    ) async throws(ToolError) -> DrillReport.Repetition {
        let kill = LeaderKill(cluster: cluster)
        let leader = try await kill.waitForLeader()
        let load = WriteLoad(endpoints: cluster.endpoints, writers: options.writers, ledger: ledger)
        let times = try await killAndRestart(number, load, kill, leader)
        let replayed = await replay(ledger.acknowledged, around: times.acknowledgedAtKill, cluster)
        var report = await ClusterVerifier(cluster.endpoints).verify(
            acknowledged: ledger.acknowledged, unacknowledgedTitles: ledger.unacknowledgedTitles)
        report.violations += replayed.violations
        return DrillReport.Repetition(
            number: number, killedNode: leader.nodeID, acknowledgedBeforeKill: times.acknowledgedAtKill,
            acknowledgedAfterKill: ledger.count - times.acknowledgedAtKill,
            nextAcknowledgementMilliseconds: ledger.timeToNextAcknowledgement?.milliseconds ?? -1,
            catchUpMilliseconds: times.catchUp.milliseconds, replays: replayed.count, lost: report.lost,
            doubled: report.doubled, digestsAgree: report.digestsAgree,
            violations: report.violations.map(\.description) + ledger.uncheckable)
    }

    private struct Times: Sendable {
        var acknowledgedAtKill: Int
        var catchUp: Duration
    }

    /// Kills and restarts the leader while the writers run continuously.
    private func killAndRestart(
        _ number: Int, _ load: WriteLoad, _ kill: LeaderKill, _ leader: LeaderKill.Leader
    ) async throws(ToolError) -> Times {
        let ledger = load.ledger
        let counter = SharedCounter()
        let stop = StopFlag()
        async let writing: Void = load.run {
            stop.isSet ? nil : KillLeaderDrill.request(repetition: number, write: counter.next())
        }
        try await waitForWrites(options.writesPerStep, ledger)
        try await kill.kill(leader, ledger: ledger)
        let acknowledgedAtKill = ledger.count
        try await waitForWrites(acknowledgedAtKill + options.writesPerStep, ledger)
        let catchUp = try await kill.restart(leader)
        try await waitForWrites(ledger.count + options.writesPerStep / 4 + 1, ledger)
        stop.set()
        await writing
        return Times(acknowledgedAtKill: acknowledgedAtKill, catchUp: catchUp)
    }

    private func waitForWrites(_ count: Int, _ ledger: WriteLedger) async throws(ToolError) {
        guard await ledger.waitForCount(count) else {
            throw ToolError(
                "the writers stopped after \(ledger.count) acknowledgements:\n"
                    + ledger.failures.prefix(5).joined(separator: "\n"))
        }
    }

    /// Each write has a unique title, so that a lost or duplicated write can be identified.
    private static func request(repetition: Int, write: Int) -> StoreRequest {
        StoreRequest(
            title: "drill \(repetition) write \(write)",
            content: "Write number \(write) of repetition \(repetition); it must be on every node, once.",
            namespace: "drill-\(repetition)", source: "chaos")
    }
}

/// A shared flag that signals the load tasks to stop.
final class StopFlag: Sendable {
    private let value = Atomic<Bool>(false)
    var isSet: Bool { value.load(ordering: .relaxed) }
    func set() { value.store(true, ordering: .relaxed) }
}
